package idgen

import (
	"fmt"
	"log/slog"
	"sync"
	"time"

	"idgen.invalid/idgen/internal/clock"
)

// OpenFixed returns a generator for the [Snowflake] layout that needs no server. The node id must
// be from 0 to 1023, and you must ensure that no other process uses it at the same time.
//
// The generator never repeats an id within the process, whatever the clock does. It starts at the
// tick after the call, and never runs ahead of the clock unless the clock steps back. A restart is
// therefore safe if the clock was not set back, and the old process exited before the new one
// opens. [Open] needs neither condition.
//
// The error wraps [ErrRefused] if this process already has an open generator with the same layout
// and node id, or if the current time is outside the layout's lifetime. After [Generator.Close], a
// new generator continues after the old one's last id. Only the options [WithSpread] and
// [WithLogger] have an effect.
func OpenFixed(node uint64, options ...Option) (*Generator[ID], error) {
	return OpenFixedAs[ID](snowflake, node, options...)
}

// OpenFixedAs is like [OpenFixed], for any 64-bit layout and any id type:
//
//	ids, err := idgen.OpenFixedAs[int64](idgen.Twitter, node)
func OpenFixedAs[T Integer](layout Layout, node uint64, options ...Option) (*Generator[T], error) {
	if err := checkLayout[T](layout); err != nil {
		return nil, err
	}
	if !time.Unix(0, layout.Epoch.UnixNano()).Equal(layout.Epoch) {
		return nil, fmt.Errorf("%w: the epoch %v is outside the years 1678 to 2261", ErrInvalid, layout.Epoch)
	}
	if most := greatest(layout.NodeMask); node > most {
		return nil, fmt.Errorf("%w: node id %d is too large for this layout; choose one from 0 to %d", ErrInvalid, node, most)
	}
	s := newSettings(options)
	if s.layout != nil && !s.layout.Equal(layout) {
		return nil, fmt.Errorf("%w: WithLayout specifies a different layout; pass your layout to OpenFixedAs instead", ErrInvalid)
	}
	spread, err := newSpread(s, layout)
	if err != nil {
		return nil, err
	}
	issuer, err := fixedNodes.open(layout, node, s.logger)
	if err != nil {
		return nil, err
	}
	g := newGenerator[T](layout)
	f := &fixedLine{line: line{spread: spread}, node: issuer}
	f.start(issuer, &g.run)
	g.source = f
	return exported(g, schemeName(layout)), nil
}

// fixedLine shares a fixed node id among the callers.
type fixedLine struct {
	line
	node *fixedNode // guarded by the line's mutex
}

func (f *fixedLine) close() error {
	f.change(func(clock.Instant) {
		if !f.node.isClosed {
			f.node.isClosed = true
			fixedNodes.close(f.node)
		}
	})
	f.timer.Stop()
	return nil
}

// fixedNodes has each fixed node id that the process has ever opened.
var fixedNodes = registry{entries: map[fixedKey]fixedEntry{}}

type registry struct {
	mutex   sync.Mutex
	entries map[fixedKey]fixedEntry
}

type fixedKey struct {
	layout Layout
	node   uint64
}

type fixedEntry struct {
	isOpen bool
	last   position // of the last generator that was closed
}

func keyOf(layout Layout, node uint64) fixedKey {
	// Equal times differ for == by their zone, and by a monotonic reading.
	layout.Epoch = layout.Epoch.Round(0).UTC()
	return fixedKey{layout: layout, node: node}
}

func (r *registry) open(layout Layout, node uint64, logger *slog.Logger) (*fixedNode, error) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	key := keyOf(layout, node)
	entry := r.entries[key]
	if entry.isOpen {
		return nil, fmt.Errorf("%w: this process already has an open generator with the node id %d and this layout; share that one",
			ErrRefused, node)
	}
	issuer, err := newFixedNode(layout, node, entry.last, clock.Now())
	if err != nil {
		return nil, err
	}
	// The line's mutex is held at a jump, and a log handler may itself make ids.
	issuer.onJump = func() {
		go logger.Warn("idgen: the clock has jumped ahead; if the process is a restored copy, its fixed node id can repeat ids", "node", node)
	}
	r.entries[key] = fixedEntry{isOpen: true}
	return issuer, nil
}

func (r *registry) close(issuer *fixedNode) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.entries[keyOf(issuer.layout, issuer.node)] = fixedEntry{last: issuer.last}
}
