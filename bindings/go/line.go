package idgen

import (
	"container/list"
	"context"
	"fmt"
	"sync"
	"time"

	"idgen.invalid/idgen/internal/clock"
)

// issuer decides which ids may be made: a borrower, or a fixed node id. It has no lock and reads no
// clock.
type issuer interface {
	next(clock.Instant) attempt
	// usedUpTo records that callers have gone on from the last id, as far as its attempt allowed.
	usedUpTo(id uint64)
	// hindrance says why a caller has got no id. It is nil if the caller has only waited for the clock.
	hindrance(clock.Instant) error
	health(clock.Instant) Health
}

// attempt is the result of asking for an id without waiting.
type attempt struct {
	id     uint64
	isMade bool
	// If the id is made, the time that is left of its tick. Otherwise, when to try again.
	wait time.Duration
	err  error

	// If the id is made: its layout, and how many ticks after its own the node id may use.
	layout       *Layout
	furtherTicks uint64
}

// line shares an issuer among the callers.
//
// The issuer makes an id under the mutex. That opens a run, in which callers go on without the mutex.
// Callers that must wait get their ids in the order of their arrival, and no run is open while one waits.
type line struct {
	run *run

	mutex     sync.Mutex
	issuer    issuer
	isRunOpen bool
	spread    *spread     // nil without WithSpread
	waiters   list.List   // of chan attempt
	timer     *time.Timer // serves the waiters when the first can get its id

	isInBubble bool // whether the line was opened in a bubble of testing/synctest
}

var errOtherClock = fmt.Errorf("%w: a bubble of testing/synctest has its own clock, "+
	"so it cannot share a generator with code outside; use ForTest in the bubble", ErrInvalid)

func (l *line) start(issuer issuer, run *run) {
	l.run = run
	l.issuer = issuer
	l.isInBubble = clock.Now().IsInBubble
	l.timer = time.AfterFunc(forever, func() { l.change(func(clock.Instant) {}) })
}

// next serves a caller that has got no id from the run.
func (l *line) next(ctx context.Context) (uint64, error) {
	l.mutex.Lock()
	// Another caller may have opened a run while this one waited for the mutex.
	if id, ok := l.run.take(clock.Wall()); ok {
		l.mutex.Unlock()
		return id, nil
	}
	// A reading from before the run's end could precede its last id, and look like a step back.
	l.closeRun()
	now := clock.Now()
	if now.IsInBubble != l.isInBubble {
		l.mutex.Unlock()
		return 0, errOtherClock
	}
	if l.waiters.Len() == 0 {
		if result := l.try(now); result.isMade || result.err != nil {
			l.mutex.Unlock()
			return result.id, result.err
		}
	}
	return l.wait(ctx)
}

// try makes an id for a caller that has no other before it, and opens a run.
func (l *line) try(now clock.Instant) attempt {
	restoreCount := restores.Load()
	result := l.ask(now)
	if result.isMade {
		l.run.open(result, now, restoreCount)
		l.isRunOpen = true
	}
	return result
}

// ask asks the issuer for an id. If the caller has to wait, it arranges for serve to run.
func (l *line) ask(now clock.Instant) attempt {
	result := l.issuer.next(now)
	switch {
	case result.isMade && l.spread != nil:
		result.id = l.spread.apply(result.id)
		result.furtherTicks = 0 // a run would begin them at sequence 0
		l.usedUpTo(result.id)
	case !result.isMade && result.err == nil && result.wait != forever:
		l.timer.Reset(result.wait)
	}
	return result
}

// wait queues the caller. It is called with the mutex, and unlocks it.
func (l *line) wait(ctx context.Context) (uint64, error) {
	turn := make(chan attempt, 1)
	place := l.waiters.PushBack(turn)
	l.mutex.Unlock()

	ctx, cancel := limitWait(ctx, callWait)
	defer cancel()
	select {
	case result := <-turn:
		return result.id, result.err
	case <-ctx.Done():
	}

	var cause error
	l.change(func(now clock.Instant) {
		l.waiters.Remove(place)
		cause = l.issuer.hindrance(now)
	})
	select {
	case result := <-turn:
		return result.id, result.err
	default:
		return 0, gaveUp(ctx, cause)
	}
}

// change lets a function use the issuer, and then serves the waiters.
func (l *line) change(use func(clock.Instant)) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.closeRun()
	now := clock.Now()
	use(now)
	l.serve(now)
}

func (l *line) serve(now clock.Instant) {
	for l.waiters.Len() > 0 {
		result := l.ask(now)
		if !result.isMade && result.err == nil {
			return
		}
		l.waiters.Remove(l.waiters.Front()).(chan attempt) <- result
	}
}

func (l *line) closeRun() {
	if l.isRunOpen {
		l.isRunOpen = false
		l.usedUpTo(l.run.close())
	}
}

func (l *line) usedUpTo(id uint64) {
	l.issuer.usedUpTo(id)
	if l.spread != nil {
		l.spread.last = id
	}
}

func (l *line) health() (health Health) {
	if clock.Now().IsInBubble != l.isInBubble {
		return Health{Err: errOtherClock}
	}
	l.change(func(now clock.Instant) { health = l.issuer.health(now) })
	return health
}
