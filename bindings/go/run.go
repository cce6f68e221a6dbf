package idgen

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"idgen.invalid/idgen/internal/clock"
)

const (
	// closedRun is the last id of every layout that can have it, so no id could follow it anyway.
	closedRun = ^uint64(0)
	// longestRun must be well below restoreGain, also if a tick lasts seconds.
	longestRun = 100 * time.Millisecond
)

// front is the part of a generator that a call meets first. If ids are rare, a call's time goes into
// cache misses. So the front holds the run itself, and its code stands beside the run's.
type front struct {
	run     run
	signBit uint64 // 0 if the generator's type is unsigned
	source  source

	endMetrics func() // nil if the generator is not exported
}

func (f *front) next(ctx context.Context) (id uint64, err error) {
	var wall time.Duration
	if f.run.isQuiet() {
		// time.Now is slower in a loop, but the program's other calls keep it in the caches.
		wall = clock.WallOf(time.Now())
	} else {
		wall = clock.Wall()
	}
	id, ok := f.run.take(wall)
	if !ok {
		id, err = f.source.next(ctx)
	}
	if id&f.signBit != 0 {
		return 0, negativeID(id)
	}
	return id, err
}

// run lets callers take the ids that follow a given one, with one clock reading and one atomic
// operation for each. It covers a short span of wall time, and the ticks that begin in that span.
//
// It reads the wall clock, because only that one shows a restore (rule 6). Any step of the wall clock
// that matters leaves the span, and the issuer then compares both clocks.
type run struct {
	// The last id, or closedRun. The other atomics change only while the run is closed, and each run
	// begins with a new id. So if the swap of an id succeeds, the values read before it were its run's.
	last atomic.Uint64

	from, until atomic.Int64 // the span, in wall time
	restores    atomic.Uint64

	start        atomic.Uint64 // the id with sequence 0 in the run's first tick
	secondTickAt atomic.Int64  // wall time
	tickLength   atomic.Int64
	tickShift    atomic.Uint32
	sequenceMask atomic.Uint64
}

// isQuiet reports whether the last id was the first of its tick.
func (r *run) isQuiet() bool { return r.last.Load()&r.sequenceMask.Load() == 0 }

func (r *run) take(wall time.Duration) (uint64, bool) {
	for {
		last := r.last.Load()
		if last == closedRun || int64(wall) < r.from.Load() || int64(wall) >= r.until.Load() ||
			r.restores.Load() != restores.Load() {
			return 0, false
		}
		start := r.start.Load()
		tickLength := r.tickLength.Load()
		tickShift := r.tickShift.Load() & 63
		mask := r.sequenceMask.Load()
		ticks := int64((last&^mask - start) >> tickShift) // from the first id to the last

		var id uint64
		switch late := int64(wall) - r.secondTickAt.Load(); {
		case late >= ticks*tickLength:
			id = start + uint64(late/tickLength+1)<<tickShift
		case last&mask == mask:
			return 0, false
		default:
			// The set bits outside the mask pass the carry on.
			id = last&^mask | ((last|^mask)+1)&mask
		}
		if r.last.CompareAndSwap(last, id) {
			return id, true
		}
	}
}

// open begins a run after an id that was just made. The run must be closed, and restoreCount must be
// from before the id was made.
func (r *run) open(first attempt, now clock.Instant, restoreCount uint64) {
	layout := first.layout
	length := min(first.wait, longestRun)
	// An addition gives the next tick only if the tick's bits are adjacent.
	adjacent, tickShift := lowestRun(layout.TickMask)
	if adjacent == layout.TickMask {
		length = min(length+layout.span(first.furtherTicks), longestRun)
	}
	// clock.Wall rounds down by up to a microsecond.
	r.from.Store(int64(now.Wall - time.Microsecond))
	r.until.Store(int64(now.Wall - time.Microsecond + length))
	r.restores.Store(restoreCount)
	r.start.Store(first.id &^ layout.SequenceMask)
	r.secondTickAt.Store(int64(now.Wall + min(first.wait, longestRun)))
	r.tickLength.Store(int64(layout.Tick))
	r.tickShift.Store(uint32(tickShift))
	r.sequenceMask.Store(layout.SequenceMask)
	r.last.Store(first.id)
}

// close ends the run, and returns its last id.
func (r *run) close() uint64 { return r.last.Swap(closedRun) }

func negativeID(id uint64) error {
	return fmt.Errorf("%w: the id %d would be negative in a signed type; use an unsigned one", ErrRefused, id)
}
