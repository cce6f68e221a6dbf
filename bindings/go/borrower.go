package idgen

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"

	"idgen.invalid/idgen/internal/clock"
)

// forever is a wait that only an event can end.
const forever = time.Duration(1<<63 - 1)

// borrower is the protocol of fleet/client/PROTOCOL.md, without sockets, goroutines or clocks. The
// rules in the comments are those of that page.
type borrower struct {
	watch     restoreWatch
	restored  int // how many restores the watch has noticed
	onRestore func()

	// The request. It keeps its nonce until it is answered.
	ticket   string
	nonce    string
	dueAt    time.Duration // monotonic
	sentAt   time.Duration // monotonic
	inFlight bool

	// The round of replicas.
	replicas int
	replica  int
	round    failures
	pause    time.Duration

	layout     *Layout // expected by the program, or from the first answer
	hasStarted bool
	windows    []window
	storeLead  time.Duration // the store's time minus monotonic time
	hasTime    bool

	last      position
	node      uint64
	hasIssued bool

	problem  error // why the last round has failed
	replaced error // fails the calls until the next answer
	stopped  error // fails the calls for good
}

type request struct {
	replica int
	ticket  string
	nonce   string
}

func newBorrower(replicas int, layout *Layout, now clock.Instant) *borrower {
	return &borrower{watch: newRestoreWatch(now), dueAt: now.Monotonic, replicas: replicas, layout: layout, onRestore: func() {}}
}

// observe applies rule 6. Each method that gets the time calls it first.
func (b *borrower) observe(now clock.Instant) {
	if b.watch.notices(now) {
		b.restored++
		b.windows = nil
		b.hasTime = false
		b.askAfresh(now)
		b.onRestore()
	}
}

func (b *borrower) askAfresh(now clock.Instant) {
	b.ticket = ""
	b.endRequest()
	b.dueAt = now.Monotonic
}

func (b *borrower) endRequest() {
	b.nonce = ""
	b.round = nil
	b.pause = 0
}

// request returns the request that is due. If none is, it returns how long to wait.
func (b *borrower) request(now clock.Instant) (request, time.Duration) {
	b.observe(now)
	switch {
	case b.inFlight || b.stopped != nil:
		return request{}, forever
	case now.Monotonic < b.dueAt:
		return request{}, b.dueAt - now.Monotonic
	case b.nonce == "":
		random, _ := entropy.words()
		b.nonce = fmt.Sprintf("%016x-%016x", random, uint64(now.Wall))
	}
	b.inFlight = true
	b.sentAt = now.Monotonic
	return request{replica: b.replica, ticket: b.ticket, nonce: b.nonce}, 0
}

// receive takes the outcome of the request: the answer, unless there is a failure.
func (b *borrower) receive(now clock.Instant, answer grant, failed *failure) {
	b.observe(now)
	b.inFlight = false
	switch {
	case b.nonce == "":
		// A restore has dropped the request, and other copies may get the same answer.
	case answer.nonce != "" && answer.nonce != b.nonce: // a refusal has no nonce
		b.retry(now, &failure{address: "the lender", status: http.StatusOK, cause: errOtherNonce})
	case failed == nil:
		b.accept(now, answer)
	case errors.Is(failed, errWideLayout):
		b.ticket = answer.ticket
		b.stop(fmt.Errorf("%w: %w", ErrRefused, errWideLayout))
	case failed.code == "ticket_refused" && b.ticket != "":
		b.askAfresh(now)
	default:
		b.retry(now, failed)
	}
}

func (b *borrower) accept(now clock.Instant, answer grant) {
	b.ticket = answer.ticket
	b.endRequest()
	if b.layout == nil {
		b.layout = &answer.layout
	}
	if !b.layout.Equal(answer.layout) {
		advice := "check the namespace, or use OpenAs without a layout"
		if b.hasStarted {
			advice = "the fleet has voted for another layout, so deploy a program that expects it"
		}
		b.stop(fmt.Errorf("%w: the lender's layout has %v, but this generator's has %v; %s", ErrRefused, answer.layout, b.layout, advice))
		return
	}
	b.hasStarted = true
	b.windows = answer.windows
	b.dueAt = now.Monotonic + max(answer.again, firstPause)
	b.problem = nil
	b.replaced = nil
	b.watch.forgetDrift(now)

	// Rule 3. The answer has aged by up to the time that the request took. If the old estimate lies
	// within that range, keep it. Otherwise a slow answer would set the time back, and stall the ids.
	lead := answer.now - now.Monotonic
	if b.hasTime {
		lead = min(max(b.storeLead, lead), answer.now-b.sentAt)
	}
	b.storeLead = lead
	b.hasTime = true
}

// retry repeats the request at the next replica, after a pause if all have failed.
func (b *borrower) retry(now clock.Instant, failed *failure) {
	if failed.code == "replaced" {
		b.replaced = fmt.Errorf("%w: %w", ErrRefused, failed)
	}
	b.replica = (b.replica + 1) % b.replicas
	b.round = append(b.round, failed)
	if len(b.round) < b.replicas {
		return
	}
	b.problem = b.round
	if b.round.every(isWrongRequest) {
		b.problem = fmt.Errorf("%w: %w", ErrRefused, b.round)
		if !b.hasStarted {
			b.stop(b.problem)
		}
	}
	b.pause = nextPause(b.pause)
	b.dueAt = now.Monotonic + b.pauseAfter(b.round.retryAfter())
	b.round = nil
}

// pauseAfter returns the pause after a failed round, in which all replicas have asked for this one or
// a longer one. A running borrower must not sleep through its window. Starting ones spread out.
func (b *borrower) pauseAfter(asked time.Duration) time.Duration {
	switch {
	case asked == 0:
		return b.pause
	case b.ticket != "":
		return longestPause
	}
	asked = min(asked, longestRetryAfter)
	return asked + rand.N(asked)
}

// furtherWait returns how much longer a start should wait after the last round, or 0. If a large fleet
// starts at once, a borrower's turn can come later. After a failover, a store waits for a window and 2 s.
func (b *borrower) furtherWait() (wait time.Duration) {
	var round failures
	errors.As(b.problem, &round)
	for _, failed := range round {
		if failed.code == "busy" {
			wait = max(wait, openWait)
		}
		if failed.window > 0 {
			wait = max(wait, failed.window+5*time.Second)
		}
	}
	return wait
}

// isWrongRequest reports whether the replica will refuse the request until an operator acts.
func isWrongRequest(failed *failure) bool {
	switch failed.status {
	case http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound,
		http.StatusConflict, http.StatusRequestEntityTooLarge:
		return failed.code != ""
	case http.StatusGone:
		return failed.code == "exhausted"
	}
	return errors.Is(failed, errUntrusted)
}

// next applies rule 4.
func (b *borrower) next(now clock.Instant) attempt {
	b.observe(now)
	if err := b.refusal(); err != nil {
		return attempt{err: err}
	}
	if len(b.windows) == 0 {
		return attempt{wait: forever}
	}
	tick, left, ok := b.layout.tickAt(now.Monotonic + b.storeLead)
	if !ok {
		return attempt{wait: left}
	}
	for _, w := range b.windows {
		at := b.firstUnused(max(tick, w.from), w.node)
		switch {
		case at.tick >= w.until:
			continue
		case at.tick > tick:
			return attempt{wait: left + b.layout.span(at.tick-tick-1)}
		}
		b.last = at
		b.node = w.node
		b.hasIssued = true
		return attempt{id: b.layout.build(at, w.node), isMade: true, wait: left, layout: b.layout, furtherTicks: w.until - 1 - at.tick}
	}
	return attempt{wait: forever}
}

// firstUnused returns the lowest position in this tick or a later one that follows the last id.
// A lower node id begins a new tick, so that the ids keep rising.
func (b *borrower) firstUnused(tick, node uint64) position {
	switch {
	case !b.hasIssued || tick > b.last.tick:
		return position{tick: tick}
	case node >= b.node && b.last.sequence < greatest(b.layout.SequenceMask):
		return position{tick: b.last.tick, sequence: b.last.sequence + 1}
	default:
		return position{tick: b.last.tick + 1}
	}
}

func (b *borrower) usedUpTo(id uint64) { b.last = b.layout.position(id) }

func (b *borrower) refusal() error {
	if b.stopped != nil {
		return b.stopped
	}
	return b.replaced
}

func (b *borrower) health(now clock.Instant) Health {
	b.observe(now)
	if err := b.refusal(); err != nil {
		return Health{Err: err}
	}
	var health Health
	if len(b.windows) > 0 {
		tick, left, ok := b.layout.tickAt(now.Monotonic + b.storeLead)
		// Ids go on from the current window through those that follow it without a gap.
		end := tick
		for _, w := range b.windows {
			if ok && w.from <= end && end < w.until {
				if end == tick {
					health.Node = w.node
				}
				end = w.until
				health.Left = left + b.layout.span(end-tick-1)
			}
		}
	}
	if b.problem != nil {
		health.Err = unavailable(b.problem)
	} else if health.Left == 0 {
		health.Err = unavailable(errNoWindow)
	}
	return health
}

var (
	errNoWindow   = errors.New("the lender has granted no window for the current time")
	errOtherNonce = errors.New("the response is for another request; check that no proxy caches responses")
)

// stop ends the ids and the requests. An answer that is on its way still replaces the ticket.
func (b *borrower) stop(cause error) {
	if b.stopped == nil {
		b.stopped = cause
	}
}

// release gives up the ticket, if the borrower has stopped (rule 5) and still has one.
func (b *borrower) release(now clock.Instant) (ticket string) {
	b.observe(now)
	if b.stopped != nil {
		ticket, b.ticket = b.ticket, ""
	}
	return ticket
}

func (b *borrower) hindrance(now clock.Instant) error {
	switch {
	case b.problem != nil:
		return b.problem
	case len(b.round) > 0:
		return b.round
	case !b.hasStarted:
		return errors.New("the lender has not answered yet")
	case b.health(now).Left == 0:
		return errNoWindow
	}
	return nil
}
