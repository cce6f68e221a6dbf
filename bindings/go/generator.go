package idgen

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"idgen.invalid/idgen/internal/clock"
)

// Integer is a type that can hold a 64-bit id: [ID], [AnyID], int64, uint64, or your own.
type Integer interface{ ~int64 | ~uint64 }

// Generator generates 64-bit ids. Get one from [OpenFixed] or [Open], and share it among all
// goroutines.
type Generator[T Integer] struct {
	layout Layout
	*front // a copy of the generator must share the run
}

// source makes the ids that the run cannot: a lease, a fixed node id, or the counter of a generator for tests.
type source interface {
	next(context.Context) (uint64, error)
	health() Health
	close() error
}

// Health is the state of a generator.
type Health struct {
	// Left is how long generation can continue if the lender never responds again. If it is 0, calls
	// wait or fail. Without a lender, it is the maximum Duration.
	Left time.Duration
	// Node is the node id in use. It has no meaning if Left is 0.
	Node uint64
	// Err is nil if the generator is healthy. Otherwise it explains why there is no window, or why the
	// lender does not grant the next one. If it wraps [ErrRefused], an operator must act.
	Err error
}

// Open borrows a node id from the lender in IDGEN_STORE, in a namespace that has the [Snowflake]
// layout, such as "snowflake". For other layouts, use [OpenAs]. Without a lender, use [OpenFixed].
//
// It waits until ids can be generated, or until the context is done. If the context has no
// deadline, it waits for 30 s, or 60 s if the lender is busy, and one window longer after a store
// failover. The context has no effect after Open has returned.
func Open(ctx context.Context, namespace string, options ...Option) (*Generator[ID], error) {
	return OpenAs[ID](ctx, namespace, options...)
}

// OpenAs is like [Open], for a namespace with any 64-bit layout and any id type:
//
//	ids, err := idgen.OpenAs[idgen.AnyID](ctx, "sonyflake")
func OpenAs[T Integer](ctx context.Context, namespace string, options ...Option) (*Generator[T], error) {
	s := newSettings(options)
	if s.layout == nil && isID[T]() {
		s.layout = &snowflake
	}
	if s.layout != nil {
		if err := checkLayout[T](*s.layout); err != nil {
			return nil, err
		}
	}
	if namespace == "" {
		return nil, fmt.Errorf("%w: the namespace is empty; the usual one is \"snowflake\"", ErrInvalid)
	}
	if !isVisibleASCII(s.holder) || len(s.holder) > 100 {
		return nil, fmt.Errorf("%w: invalid holder name %q; use 1 to 100 ASCII characters without spaces", ErrInvalid, s.holder)
	}
	if strings.TrimSpace(s.store) == "" {
		return nil, fmt.Errorf("%w: IDGEN_STORE is not set; to borrow a node id, set it to the replicas of idgen serve, "+
			"as in https://ids-1:7474,ids-2:7474; to generate ids without a server, call OpenFixed with a unique node id", ErrInvalid)
	}
	if strings.TrimSpace(s.store) == "this-machine" {
		return nil, fmt.Errorf("%w: the store is this-machine, but the Go package has no state folder; "+
			"set IDGEN_STORE to the replicas of idgen serve, as in https://ids-1:7474,ids-2:7474", ErrInvalid)
	}
	lenders, err := newReplicas(s)
	if err != nil {
		return nil, err
	}
	if lenders.token.get() == "" {
		return nil, fmt.Errorf("%w: a lender needs a token; set IDGEN_TOKEN or IDGEN_TOKEN_FILE", ErrInvalid)
	}

	g := newGenerator[T](Layout{})
	l := newLease(newBorrower(len(lenders.addresses), s.layout, clock.Now()), &g.run)
	g.source = l
	k := &keeper{
		lease:    l,
		replicas: lenders,
		path:     "/v1/leases/" + segment(namespace),
		holder:   s.holder,
		logger:   s.logger.With("namespace", namespace),
	}
	go k.run()

	waiting, cancel := limitWait(ctx, openWait)
	defer cancel()
	first, err := g.Generate(waiting)
	if wait := l.furtherWait(); errors.Is(err, ErrUnavailable) && ctx.Err() == nil && wait > 0 {
		waiting, cancel = limitWait(ctx, wait)
		defer cancel()
		first, err = g.Generate(waiting)
	}
	if err == nil {
		l.update(func(b *borrower, _ clock.Instant) {
			g.layout = *b.layout
			// The caller's first id may be from the same tick.
			if l.spread, err = newSpread(s, g.layout); l.spread != nil {
				l.usedUpTo(l.spread.apply(uint64(first)))
			}
		})
	}
	recordOpen(namespace, err)
	if err != nil {
		l.stop()
		// The program may exit next, so let the keeper release its ticket first.
		select {
		case <-l.done:
		case <-waiting.Done():
		}
		return nil, err
	}
	return exported(g, namespace), nil
}

// Generate returns the next id. If the layout starts with the timestamp, the id is greater than all
// earlier ones from this generator.
//
// It waits only if the current tick's ids are used up, or if the lender has been unreachable for
// longer than the window lasts. If the context is done during that wait, the error wraps
// [ErrUnavailable] and the context's error. If the context has no deadline, the wait times out
// after 10 s.
func (g *Generator[T]) Generate(ctx context.Context) (T, error) {
	id, err := g.next(ctx)
	return T(id), err
}

// Layout returns the layout of the generator's ids.
func (g *Generator[T]) Layout() Layout { return g.layout }

// Time returns the timestamp of an id that has this generator's layout.
func (g *Generator[T]) Time(id T) time.Time { return g.layout.Time(AnyID(id)) }

// Health returns the state of the generator, without contacting the lender.
func (g *Generator[T]) Health() Health { return g.source.health() }

// Close stops the generator and releases its node id. Waiting and later calls return [ErrClosed].
//
// With a lender, it waits up to 2 s for a request in flight, and up to 2 s for each replica. An
// error means only that the node id stays reserved until it expires.
func (g *Generator[T]) Close() error {
	if g.endMetrics != nil {
		g.endMetrics()
	}
	return g.source.close()
}

// newGenerator returns a generator that still lacks its source.
func newGenerator[T Integer](layout Layout) *Generator[T] {
	// One allocation puts both into the same page of memory.
	both := new(struct {
		generator Generator[T]
		front     front
	})
	g := &both.generator
	*g = Generator[T]{layout: layout, front: &both.front}
	g.run.close()
	if ^T(0) < 0 {
		g.signBit = 1 << 63
	}
	return g
}

func isID[T Integer]() bool {
	_, ok := any(T(0)).(ID)
	return ok
}

// checkLayout keeps ID.Time from ever reading an id of another layout.
func checkLayout[T Integer](layout Layout) error {
	if !layout.isValid() {
		return fmt.Errorf("%w: a layout must have a tick, and its masks must not overlap: %v", ErrInvalid, layout)
	}
	if isID[T]() && !layout.Equal(snowflake) {
		return fmt.Errorf("%w: the ID type is only for the Snowflake layout; use AnyID", ErrInvalid)
	}
	return nil
}
