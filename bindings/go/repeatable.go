package idgen

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"
)

// ForTest returns a deterministic generator that needs no server, and produces the same ids in
// every run. Its time starts on 1 January 2026, and advances only when a tick is full. The seed
// selects the node id. Never use it in production.
func ForTest(seed uint64) *Generator[ID] { return ForTestAs[ID](snowflake, seed) }

// ForTestAs is like [ForTest], for any layout and id type. It panics if the layout is invalid, or
// if T is [ID] and the layout is not [Snowflake].
func ForTestAs[T Integer](layout Layout, seed uint64) *Generator[T] {
	if err := checkLayout[T](layout); err != nil {
		panic(err)
	}
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	first, _, _ := layout.tickAt(time.Duration(start.UnixNano()))
	if first > greatest(layout.TickMask) {
		first = 0 // the layout has ended before 2026
	}
	g := newGenerator[T](layout)
	g.source = &repeatable{layout: layout, firstTick: first, node: seed & greatest(layout.NodeMask)}
	return g
}

type repeatable struct {
	layout    Layout
	firstTick uint64
	node      uint64
	count     atomic.Uint64
	isClosed  atomic.Bool
}

func (r *repeatable) next(context.Context) (uint64, error) {
	if r.isClosed.Load() {
		return 0, ErrClosed
	}
	index := r.count.Add(1) - 1
	perTick := greatest(r.layout.SequenceMask) + 1
	at := position{tick: r.firstTick + index/perTick, sequence: index % perTick}
	if at.tick > greatest(r.layout.TickMask) {
		return 0, fmt.Errorf("%w: the layout has ended", ErrRefused)
	}
	return r.layout.build(at, r.node), nil
}

func (r *repeatable) health() Health {
	if r.isClosed.Load() {
		return Health{Err: ErrClosed}
	}
	return Health{Left: forever, Node: r.node}
}

func (r *repeatable) close() error {
	r.isClosed.Store(true)
	return nil
}
