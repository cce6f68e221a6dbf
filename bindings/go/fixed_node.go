package idgen

import (
	"fmt"
	"time"

	"idgen.invalid/idgen/internal/clock"
)

// fixedNode is the issuer for a node id that the program has chosen. Its position only rises.
//
// It follows the wall clock, because a restarted process knows no other. If that clock steps back, the
// ids stay in their tick until it is full, so that the clock can catch up.
type fixedNode struct {
	layout Layout
	node   uint64
	last   position

	// While the wall clock is behind, a new tick begins no sooner than this monotonic time.
	nextTickAt time.Duration

	restores uint64 // the count when the generator was opened
	watch    restoreWatch
	onJump   func()
	isClosed bool
}

var errRestored = fmt.Errorf("%w: the process was restored from a snapshot, and other copies have the same fixed node id; "+
	"close the generator, and open one with a unique node id", ErrRefused)

// newFixedNode begins after the given position, and after the present tick, which an earlier process
// may have used.
func newFixedNode(layout Layout, node uint64, last position, now clock.Instant) (*fixedNode, error) {
	tick, _, ok := layout.tickAt(now.Wall)
	switch {
	case !ok && now.IsInBubble:
		return nil, fmt.Errorf("%w: the clock of testing/synctest is before the layout's epoch; use ForTest in a bubble", ErrRefused)
	case !ok:
		return nil, fmt.Errorf("%w: the clock shows %s, which is before the layout's epoch %s",
			ErrRefused, time.Unix(0, int64(now.Wall)).UTC().Format(time.RFC3339), layout.Epoch.UTC().Format(time.RFC3339))
	case tick >= greatest(layout.TickMask):
		return nil, layoutEnded(layout)
	case tick >= last.tick:
		last = position{tick: tick, sequence: greatest(layout.SequenceMask)}
	}
	watch := newRestoreWatch(now)
	return &fixedNode{
		layout:     layout,
		node:       node,
		last:       last,
		nextTickAt: now.Monotonic + layout.span(1),
		restores:   watch.restores,
		watch:      watch,
		onJump:     func() {},
	}, nil
}

func (f *fixedNode) next(now clock.Instant) attempt {
	if err := f.refusal(now); err != nil {
		return attempt{err: err}
	}
	// A jump is no proof of a copy: a laptop's sleep looks the same.
	if f.watch.notices(now) {
		f.onJump()
	}
	f.watch.forgetDrift(now)

	tick, left, ok := f.layout.tickAt(now.Wall)
	lastTick := greatest(f.layout.TickMask)
	switch {
	case tick > f.last.tick:
		f.last = position{tick: tick}
	case f.last.sequence < greatest(f.layout.SequenceMask):
		f.last.sequence++
	case f.last.tick == lastTick:
		return attempt{err: layoutEnded(f.layout)}
	case ok && tick == f.last.tick:
		return attempt{wait: left}
	case now.Monotonic < f.nextTickAt:
		return attempt{wait: f.nextTickAt - now.Monotonic}
	default:
		f.last = position{tick: f.last.tick + 1}
		f.nextTickAt = now.Monotonic + f.layout.span(1)
	}
	made := attempt{id: f.layout.build(f.last, f.node), isMade: true, wait: left, layout: &f.layout}
	if ok && tick == f.last.tick {
		made.furtherTicks = lastTick - tick
	}
	return made
}

func (f *fixedNode) usedUpTo(id uint64) { f.last = f.layout.position(id) }

func (f *fixedNode) hindrance(clock.Instant) error { return nil }

func (f *fixedNode) health(now clock.Instant) Health {
	if err := f.refusal(now); err != nil {
		return Health{Err: err}
	}
	return Health{Left: forever, Node: f.node}
}

func (f *fixedNode) refusal(now clock.Instant) error {
	switch tick, _, _ := f.layout.tickAt(now.Wall); {
	case f.isClosed:
		return ErrClosed
	case f.restores != restores.Load():
		return errRestored
	case tick > greatest(f.layout.TickMask):
		return layoutEnded(f.layout)
	}
	return nil
}

func layoutEnded(layout Layout) error {
	end := layout.Time(AnyID(layout.TickMask))
	return fmt.Errorf("%w: the layout has expired: it has no tick after %s", ErrRefused, end.Format(time.RFC3339))
}
