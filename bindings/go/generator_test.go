package idgen

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"idgen.invalid/idgen/internal/clock"
)

var background = context.Background()

var quiet = WithLogger(slog.New(slog.NewTextHandler(io.Discard, nil)))

// puppet is a lender whose faults a test controls. The tests with the tag `checkout` use real ones.
// Each first request gets a new node id, which is also its ticket.
type puppet struct {
	*httptest.Server
	layout    Layout
	again     time.Duration
	isAway    atomic.Bool
	isRevoked atomic.Bool
	nodes     atomic.Uint64
	released  atomic.Value // the last ticket
}

func newPuppet(t *testing.T, layout Layout, again time.Duration) *puppet {
	p := &puppet{layout: layout, again: again}
	p.Server = httptest.NewServer(p)
	t.Cleanup(p.Close)
	return p
}

func (p *puppet) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var asked struct{ Ticket, Nonce string }
	if json.NewDecoder(r.Body).Decode(&asked) != nil || p.isAway.Load() {
		w.WriteHeader(http.StatusServiceUnavailable)
		_, _ = w.Write(refusalBody("unavailable", "unavailable", "the store is away"))
		return
	}
	if p.isRevoked.Load() {
		w.WriteHeader(http.StatusUnauthorized)
		_, _ = w.Write(refusalBody("unauthorized", "invalid", "the token is unknown"))
		return
	}
	if strings.HasSuffix(r.URL.Path, "/release") {
		p.released.Store(asked.Ticket)
		return
	}
	if asked.Ticket == "" {
		asked.Ticket = fmt.Sprint(p.nodes.Add(1))
	}
	l := p.layout
	fmt.Fprintf(w, `{"ticket": %q, "now": "%d", "again_ms": %d, "windows": [{"node": %[1]q, "from": "0", "until": "%[4]d"}],
		"layout": {"bits": 64, "epoch_unix_nanos": "%d", "tick_nanos": %d, "tick_mask": "%x", "node_mask": "%x", "sequence_mask": "%x", "constant": "0"},
		"nonce": %q}`,
		asked.Ticket, time.Now().UnixNano(), p.again.Milliseconds(), greatest(l.TickMask),
		l.Epoch.UnixNano(), l.Tick, l.TickMask, l.NodeMask, l.SequenceMask, asked.Nonce)
}

func (p *puppet) options() []Option { return []Option{WithStore(p.URL), WithToken("secret"), quiet} }

func (p *puppet) open(t *testing.T, options ...Option) *Generator[AnyID] {
	ids := must(OpenAs[AnyID](background, "orders", append(p.options(), options...)...))
	t.Cleanup(func() { _ = ids.Close() })
	return ids
}

// endless never fills a tick, and never reaches the next one.
var endless = Layout{Epoch: time.Unix(0, 0), Tick: 200 * 365 * 24 * time.Hour, TickMask: 1 << 62, NodeMask: 0xff, SequenceMask: 1<<62 - 1<<8}

func eventually(t *testing.T, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !holds(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the condition did not come true")
		}
	}
}

func waiters(ids *Generator[AnyID]) (count int) {
	l := ids.source.(*lease)
	l.update(func(*borrower, clock.Instant) { count = l.waiters.Len() })
	return count
}

// checkUnique makes ids in 8 goroutines of each generator, and checks that each goroutine's ids rise.
func checkUnique[T Integer](t *testing.T, each int, generators ...*Generator[T]) {
	var seen sync.Map
	var turn atomic.Int64
	inParallel(8*len(generators), func() {
		ids := generators[int(turn.Add(1))%len(generators)]
		made := make([]T, each)
		for i := range made {
			var err error
			if made[i], err = ids.Generate(background); err != nil || i > 0 && made[i] <= made[i-1] {
				t.Errorf("id %d is %v, with the error %v", i, made[i], err)
				return
			}
		}
		for _, id := range made {
			if _, isRepeated := seen.LoadOrStore(id, true); isRepeated {
				t.Errorf("%v came twice", id)
				return
			}
		}
	})
}

func TestIDsAreUniqueWhileAnswersAndRestoresInterrupt(t *testing.T) {
	scattered := tiny
	scattered.SequenceMask = 0b1100_0011_0101
	scattered.NodeMask = 0xfff &^ scattered.SequenceMask
	for each, layout := range map[int]Layout{100: tiny, 1000: scattered, 1001: Sonyflake, 10_000: Snowflake} {
		ids := newPuppet(t, layout, 0).open(t)
		ctx, end := context.WithCancel(background)
		var interrupter sync.WaitGroup
		interrupter.Add(1)
		go func() {
			defer interrupter.Done()
			for i := 0; ctx.Err() == nil; i++ {
				if i < 200 && i%20 == 0 {
					AfterRestore()
				}
				ids.Health()
				time.Sleep(50 * time.Microsecond)
			}
		}()
		checkUnique(t, each, ids)
		end()
		interrupter.Wait()
	}
}

func TestTheVeryNextIDNoticesARestore(t *testing.T) {
	defer clock.Shift(-10 * time.Second)
	ids := newPuppet(t, endless, time.Hour).open(t)
	for _, restore := range []func(){AfterRestore, func() { clock.Shift(time.Second) }} {
		for range 10 {
			before := must(ids.Generate(background))
			restore()
			equal(t, endless.Node(must(ids.Generate(background))) > endless.Node(before), true)
		}
	}
}

func TestARunEndsWithItsTick(t *testing.T) {
	b := startedBorrower(window{7, 0, 10})
	l := newLease(b, new(run))
	now := at(9)
	now.Wall += 400 * time.Microsecond
	now.Monotonic = now.Wall
	first := l.try(now).id
	id, _ := l.run.take(now.Wall + 598*time.Microsecond)
	equal(t, id, first+1)
	for _, wall := range []time.Duration{at(10).Wall, at(9).Wall} {
		_, ok := l.run.take(wall)
		equal(t, ok, false)
	}
}

func TestARunGoesThroughTheTicksOfItsWindow(t *testing.T) {
	b := startedBorrower(window{7, 0, 10}, window{8, 10, 20})
	l := newLease(b, new(run))
	l.try(at(5))
	for _, want := range []position{{5, 1}, {6, 0}, {6, 1}, {9, 0}} {
		id, _ := l.run.take(at(time.Duration(want.tick)).Wall)
		equal(t, id, tiny.build(want, 7))
	}
	// A caller that has read the clock earlier does not go back.
	id, _ := l.run.take(at(7).Wall)
	equal(t, id, tiny.build(position{9, 1}, 7))
	_, ok := l.run.take(at(10).Wall)
	equal(t, ok, false)

	l.closeRun()
	equal(t, l.try(at(9)).id, tiny.build(position{9, 2}, 7))
}

func TestARunEndsLongBeforeARestoreCouldHideInIt(t *testing.T) {
	l := newLease(startedBorrower(window{7, 0, 10_000}), new(run))
	l.try(at(5))
	_, ok := l.run.take(at(5).Wall + restoreGain/2)
	equal(t, ok, false)
}

// onWarning is a log handler that runs the function for each warning.
type onWarning func(context.Context)

func (h onWarning) Enabled(_ context.Context, level slog.Level) bool { return level == slog.LevelWarn }
func (h onWarning) WithAttrs([]slog.Attr) slog.Handler               { return h }
func (h onWarning) WithGroup(string) slog.Handler                    { return h }

func (h onWarning) Handle(ctx context.Context, _ slog.Record) error {
	h(ctx)
	return nil
}

func TestALogHandlerMayMakeIDsAfterARestore(t *testing.T) {
	var ids atomic.Pointer[Generator[AnyID]]
	logged := make(chan error, 100)
	handler := onWarning(func(ctx context.Context) {
		// On a crowded machine, the first request can fail and cause a warning.
		if ids := ids.Load(); ids != nil {
			_, err := ids.Generate(ctx)
			logged <- err
		}
	})
	ids.Store(newPuppet(t, Snowflake, time.Hour).open(t, WithLogger(slog.New(handler))))
	AfterRestore()
	ids.Load().Health()
	equal(t, <-logged, nil)
}

func TestARevokedTokenIsRefusedInCallsAndInHealth(t *testing.T) {
	lender := newPuppet(t, Snowflake, 0)
	ids := lender.open(t)
	lender.isRevoked.Store(true)
	eventually(t, func() bool { return errors.Is(ids.Health().Err, ErrRefused) })

	AfterRestore() // drops the window
	ctx, cancel := context.WithTimeout(background, 10*time.Millisecond)
	defer cancel()
	_, err := ids.Generate(ctx)
	wraps(t, err, ErrRefused)
	equal(t, errors.Is(err, ErrUnavailable), false)
}

func TestOpenWithoutAStoreNamesBothWays(t *testing.T) {
	t.Setenv("IDGEN_STORE", "")
	_, err := Open(background, "snowflake")
	wraps(t, err, ErrInvalid)
	equal(t, strings.Contains(err.Error(), "idgen serve") && strings.Contains(err.Error(), "OpenFixed"), true)
}

func TestWaitersGetTheirIDsInTheOrderOfArrival(t *testing.T) {
	lender := newPuppet(t, tiny, time.Hour)
	ids := lender.open(t)
	lender.isAway.Store(true)
	AfterRestore()
	ctx, cancel := context.WithTimeout(background, time.Minute)
	defer cancel()
	results := make([]chan AnyID, 30)
	for i := range results {
		results[i] = make(chan AnyID, 1)
		go func() { results[i] <- must(ids.Generate(ctx)) }()
		eventually(t, func() bool { return waiters(ids) == i+1 })
	}
	lender.isAway.Store(false)
	eventually(t, func() bool { return waiters(ids) < len(results) })
	// A newcomer does not overtake the waiters.
	newcomer := must(ids.Generate(ctx))
	var last AnyID
	for _, result := range results {
		id := <-result
		equal(t, id > last, true)
		last = id
	}
	equal(t, newcomer > last, true)
}

func TestAnOutageShowsInHealthAndInErrors(t *testing.T) {
	lender := newPuppet(t, Snowflake, 0)
	ids := lender.open(t)
	lender.isAway.Store(true)
	eventually(t, func() bool { return ids.Health().Err != nil })
	equal(t, ids.Health().Left > 0, true)
	must(ids.Generate(background))

	AfterRestore()
	ctx, cancel := context.WithTimeout(background, 10*time.Millisecond)
	defer cancel()
	_, err := ids.Generate(ctx)
	wraps(t, err, ErrUnavailable, context.DeadlineExceeded)
	equal(t, strings.Contains(err.Error(), "the store is away"), true)
	equal(t, waiters(ids), 0)

	lender.isAway.Store(false)
	eventually(t, func() bool { return ids.Health().Err == nil })
}

func TestCloseEndsWaitingCalls(t *testing.T) {
	single := endless
	single.SequenceMask = 0
	lender := newPuppet(t, single, time.Hour)
	ids := lender.open(t)
	failed := make(chan error)
	go func() {
		_, err := ids.Generate(background)
		failed <- err
	}()
	eventually(t, func() bool { return waiters(ids) == 1 })
	equal(t, ids.Close(), nil)
	wraps(t, <-failed, ErrClosed)
	equal(t, lender.released.Load(), "1")
}

func TestNoIDComesAfterClose(t *testing.T) {
	ids := newPuppet(t, endless, time.Hour).open(t)
	must(ids.Generate(background))
	equal(t, ids.Close(), nil)
	_, err := ids.Generate(background)
	wraps(t, err, ErrClosed)
	equal(t, ids.Close(), nil)
}

func TestTheTypeIDIsOnlyForSnowflakes(t *testing.T) {
	lender := newPuppet(t, Twitter, time.Hour)
	_, err := Open(background, "twitter", lender.options()...)
	wraps(t, err, ErrRefused)
	equal(t, lender.released.Load(), "1")
	_, err = Open(background, "twitter", append(lender.options(), WithLayout(Twitter))...)
	wraps(t, err, ErrInvalid)
	_, err = OpenAs[int64](background, "twitter", append(lender.options(), WithLayout(Sonyflake))...)
	wraps(t, err, ErrRefused)
}

func TestMakingAnIDAllocatesNothing(t *testing.T) {
	ids := newPuppet(t, endless, time.Hour).open(t)
	equal(t, testing.AllocsPerRun(100, func() {
		ids.Health() // closes the run, so that the next id takes the mutex
		must(ids.Generate(background))
		must(ids.Generate(background))
		NewUUIDv7()
		NewUUIDv4()
		NewULID()
	}), 0)
}
