package idgen

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"idgen.invalid/idgen/internal/clock"
)

// keeper is the goroutine that sends a lease's requests. Another goroutine writes its log, because a
// log handler may itself make ids, and so wait for the keeper's next request.
type keeper struct {
	lease    *lease
	replicas *replicas
	path     string
	holder   string
	logger   *slog.Logger

	logged   report      // what the log has said so far
	messages chan func() // each writes one message
}

// If a log handler is this many messages behind, the keeper drops further ones.
const mostMessages = 64

// report is the state of a borrower, as far as the log tells it.
type report struct {
	node     uint64
	hasNode  bool
	restored int
	problem  error
	stopped  error
}

func (k *keeper) run() {
	defer close(k.lease.done)
	defer k.replicas.close()
	flush := k.startLog()
	defer flush()
	for {
		var due request
		var wait time.Duration
		var state report
		k.lease.update(func(b *borrower, now clock.Instant) {
			due, wait = b.request(now)
			state = reportOf(b)
		})
		k.log(state)
		switch {
		case state.stopped != nil:
			k.lease.releaseErr = k.release()
			return
		case wait > 0:
			k.sleep(wait)
		default:
			k.send(due)
		}
	}
}

func (k *keeper) sleep(wait time.Duration) {
	timer := time.NewTimer(wait)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-k.lease.wake:
	}
}

// send is not cancelled by Close, because only the answer has the ticket that can be released.
func (k *keeper) send(due request) {
	body := map[string]string{"holder": k.holder, "nonce": due.nonce}
	if due.ticket != "" {
		body["ticket"] = due.ticket
	}
	var answer grant
	failed := k.replicas.send(context.Background(), due.replica, http.MethodPost, k.path, body,
		func(body []byte) error { return json.Unmarshal(body, &answer) })
	k.lease.update(func(b *borrower, now clock.Instant) { b.receive(now, answer, failed) })
}

func (k *keeper) release() error {
	var ticket string
	k.lease.update(func(b *borrower, now clock.Instant) {
		ticket = b.release(now)
		k.replicas.preferred.Store(int64(b.replica))
	})
	if ticket == "" {
		return nil
	}
	all := k.replicas.round(context.Background(), http.MethodPost, k.path+"/release",
		map[string]string{"ticket": ticket}, func([]byte) error { return nil })
	for _, failed := range all {
		if failed.code == "ticket_refused" {
			return nil // the ticket no longer stands for a node id
		}
	}
	if all != nil {
		return fmt.Errorf("%w: cannot release the node id, so it will expire: %w", ErrUnavailable, all)
	}
	return nil
}

func reportOf(b *borrower) report {
	state := report{restored: b.restored, problem: b.problem, stopped: b.stopped}
	if count := len(b.windows); count > 0 {
		state.node = b.windows[count-1].node
		state.hasNode = true
	}
	return state
}

// startLog starts the goroutine that writes the messages. The result ends it, after the last message.
func (k *keeper) startLog() (flush func()) {
	k.messages = make(chan func(), mostMessages)
	written := make(chan struct{})
	go func() {
		defer close(written)
		for write := range k.messages {
			write()
		}
	}()
	return func() {
		close(k.messages)
		<-written
	}
}

func (k *keeper) say(level slog.Level, message string, attributes ...any) {
	select {
	case k.messages <- func() { k.logger.Log(context.Background(), level, message, attributes...) }:
	default:
	}
}

func (k *keeper) log(state report) {
	before := k.logged
	k.logged = state
	if state.stopped != nil {
		// If the generator has never had a node id, Open returns the error.
		if state.stopped != ErrClosed && before.hasNode {
			k.say(slog.LevelError, "idgen: the generator has stopped", "error", state.stopped)
		}
		return
	}
	if state.restored != before.restored {
		k.say(slog.LevelWarn, "idgen: the process may be a restored copy, so it borrows another node id")
	}
	if state.problem != nil && before.problem == nil {
		k.say(slog.LevelWarn, "idgen: no replica grants a window; retrying", "error", state.problem)
	}
	if state.problem == nil && before.problem != nil {
		k.say(slog.LevelInfo, "idgen: the lender is reachable again")
	}
	if state.hasNode && (!before.hasNode || state.node != before.node) {
		k.say(slog.LevelInfo, "idgen: borrowed a node id", "node", state.node)
	}
}
