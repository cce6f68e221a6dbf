package idgen

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"idgen.invalid/idgen/internal/clock"
)

// A batch is sized to last about a second, within these limits.
const (
	smallestBatch = 16
	largestBatch  = 10_000
)

// buffer holds numbers of a plain sequence, and fetches the next batch while half of one is left.
type buffer struct {
	sequence *Sequence
	logger   *slog.Logger
	problem  atomic.Pointer[failures] // why the last request has failed

	// turn is the lock for the fields below. Unlike a mutex, a channel serves its callers in order, and
	// lets them give up.
	turn      chan struct{}
	watch     restoreWatch
	numbers   []int64
	pending   chan batch // nil unless a batch is on its way or not yet collected
	size      int
	ceiling   int
	orderedAt time.Duration // monotonic
}

type batch struct {
	count    int
	numbers  []int64
	failures failures
}

func newBuffer(sequence *Sequence, logger *slog.Logger) *buffer {
	now := clock.Now()
	return &buffer{
		sequence:  sequence,
		logger:    logger,
		turn:      make(chan struct{}, 1),
		watch:     newRestoreWatch(now),
		size:      smallestBatch,
		ceiling:   largestBatch,
		orderedAt: now.Monotonic - time.Second, // so that the first batch keeps this size
	}
}

func (b *buffer) take(ctx context.Context) (int64, error) {
	if b.sequence.life.Err() != nil {
		return 0, ErrClosed
	}
	select {
	case b.turn <- struct{}{}:
		number, ok := b.pop()
		<-b.turn
		if ok {
			return number, nil
		}
	default:
	}
	return b.wait(ctx)
}

// pop returns a number if one is in memory, and orders a batch if one is due.
func (b *buffer) pop() (int64, bool) {
	select {
	case arrived := <-b.pending:
		b.collect(arrived)
	default:
	}
	now := clock.Now()
	if b.watch.notices(now) {
		// Other copies of the process have the same numbers, and may get the same answer.
		b.numbers = nil
		b.sequence.meter.buffered.Store(0)
		b.pending = nil
	}
	b.watch.forgetDrift(now)
	if len(b.numbers) == 0 {
		return 0, false
	}
	number := b.numbers[0]
	b.numbers = b.numbers[1:]
	b.sequence.meter.issued(1)
	b.sequence.meter.buffered.Store(int64(len(b.numbers)))
	if b.pending == nil && len(b.numbers) <= b.size/2 {
		b.order(now)
	}
	return number, true
}

func (b *buffer) wait(ctx context.Context) (int64, error) {
	ctx, cancel := b.sequence.bound(ctx, callWait)
	defer cancel()
	select {
	case b.turn <- struct{}{}:
		defer func() { <-b.turn }()
	case <-ctx.Done():
		return 0, b.gaveUp(ctx)
	}
	for {
		if number, ok := b.pop(); ok {
			return number, nil
		}
		// A refusal of an earlier order may be out of date.
		isOwnOrder := b.pending == nil
		if isOwnOrder {
			b.order(clock.Now())
		}
		select {
		case arrived := <-b.pending:
			b.collect(arrived)
			if isOwnOrder && arrived.count == 1 && arrived.isRefused() {
				return 0, fmt.Errorf("%w: %w", ErrRefused, arrived.failures)
			}
		case <-ctx.Done():
			return 0, b.gaveUp(ctx)
		}
	}
}

// order fetches a batch in the background.
func (b *buffer) order(now clock.Instant) {
	if b.problem.Load() == nil {
		switch lasted := now.Monotonic - b.orderedAt; {
		case lasted < time.Second/2:
			b.size = min(2*b.size, b.ceiling)
		case lasted > 2*time.Second:
			b.size = min(max(b.size/2, smallestBatch), b.ceiling)
		}
	}
	b.orderedAt = now.Monotonic
	b.pending = make(chan batch, 1)
	go b.deliver(b.pending, b.size)
}

// deliver repeats the request until it succeeds, all replicas refuse, or the sequence is closed. If
// it left the retry to the next Take, an idle sequence would be reported as failing until then.
func (b *buffer) deliver(pending chan<- batch, count int) {
	life := b.sequence.life
	for pause := firstPause; ; pause = nextPause(pause) {
		numbers, all := fetch(life, b.sequence, count, parseNumber)
		arrived := batch{count: count, numbers: numbers, failures: all}
		isNewProblem := false
		if all == nil {
			b.problem.Store(nil)
		} else {
			isNewProblem = b.problem.Swap(&all) == nil
		}

		if all == nil || arrived.isRefused() || life.Err() != nil {
			pending <- arrived
			return
		}
		if isNewProblem {
			// A log handler may itself take a number, and wait for this batch.
			go b.logger.Warn("idgen: cannot get numbers from any replica; retrying", "error", all)
		}
		sleep(life, pause)
	}
}

func (b *buffer) collect(arrived batch) {
	b.pending = nil
	switch {
	case arrived.failures == nil:
		b.numbers = append(b.numbers, arrived.numbers...)
	case arrived.isRefused():
		// The batch may exceed a limit of the server, or the rest of the sequence.
		b.size = max(arrived.count/4, 1)
		if arrived.failures[0].code == "too_many_ids" {
			b.ceiling = b.size
		}
	}
}

func (a batch) isRefused() bool { return a.failures != nil && a.failures.every(isFinal) }

func (b *buffer) gaveUp(ctx context.Context) error {
	if problem := b.problem.Load(); problem != nil {
		return b.sequence.gaveUp(ctx, *problem)
	}
	return b.sequence.gaveUp(ctx, nil)
}
