//go:build checkout

// This test reads a file of the repository that a downloaded module lacks: scripts/test go.

package idgen

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"idgen.invalid/idgen/internal/clock"
)

type exchanges struct {
	Wall    int64 `json:"wall_unix_nanos,string"`
	Layouts map[string]json.RawMessage
	Scripts []struct {
		Name     string
		Replicas int
		Steps    []map[string]json.RawMessage
	}
}

func TestReferenceExchanges(t *testing.T) {
	file := readJSON[exchanges](t, "../../fleet/client/tests/exchanges.json")
	if len(file.Scripts) == 0 {
		t.Fatal("the file has no script")
	}
	for _, script := range file.Scripts {
		t.Run(script.Name, func(t *testing.T) {
			p := player{t: t, layouts: file.Layouts, now: clock.Instant{Wall: time.Duration(file.Wall)}, nonces: map[string]bool{}}
			p.borrower = newBorrower(max(script.Replicas, 1), nil, p.now)
			for i, step := range script.Steps {
				for name, value := range step {
					if !p.play(name, value) {
						t.Fatalf("step %d, %s %s, does not hold: %+v", i+1, name, value, p.seen)
					}
				}
			}
		})
	}
}

type player struct {
	t        *testing.T
	layouts  map[string]json.RawMessage
	borrower *borrower
	now      clock.Instant
	nonces   map[string]bool
	last     request
	message  string // of the last refusal
	seen     any    // what the borrower did in the last step
}

// play reports whether the borrower behaves as the step says.
func (p *player) play(name string, value json.RawMessage) bool {
	switch name {
	case "request":
		return p.expectRequest(value)
	case "no_request":
		due, wait := p.borrower.request(p.now)
		p.seen = due
		return wait > 0
	case "answer":
		body := decode[map[string]json.RawMessage](p.t, value)
		if body["layout"][0] == '"' {
			body["layout"] = p.layouts[decode[string](p.t, body["layout"])]
		}
		if string(body["nonce"]) == `"$same"` {
			body["nonce"] = encode(p.last.nonce)
		}
		reply(p.borrower, p.now, 200, 0, encode(body))
	case "refuse":
		refusal := decode[struct {
			Status        int
			Code, Message string
			RetryAfter    time.Duration `json:"retry_after"`
		}](p.t, value)
		p.message = refusal.Message
		reply(p.borrower, p.now, refusal.Status, refusal.RetryAfter*time.Second, refusalBody(refusal.Code, "", refusal.Message))
	case "reply":
		other := decode[struct {
			Status     int
			Text       string
			RetryAfter time.Duration `json:"retry_after"`
		}](p.t, value)
		reply(p.borrower, p.now, other.Status, other.RetryAfter*time.Second, []byte(other.Text))
	case "silence":
		p.borrower.receive(p.now, grant{}, &failure{cause: errors.New("no answer")})
	case "advance":
		by := decode[map[string]time.Duration](p.t, value)
		p.now.Monotonic += by["monotonic_ms"] * time.Millisecond
		p.now.Wall += by["wall_ms"] * time.Millisecond
	case "restore":
		AfterRestore()
	case "id":
		result := p.borrower.next(p.now)
		p.seen = result
		return result.isMade && AnyID(result.id) == decode[struct{ Value AnyID }](p.t, value).Value
	case "no_id":
		return p.expectNoID(decode[string](p.t, value))
	case "close":
		p.borrower.stop(ErrClosed)
	case "release":
		p.seen = p.borrower.release(p.now)
		return p.seen == decode[string](p.t, value)
	default:
		return false
	}
	return true
}

func (p *player) expectRequest(value json.RawMessage) bool {
	want := decode[struct {
		Ticket, Nonce string
		Replica       *int
	}](p.t, value)
	due, wait := p.borrower.request(p.now)
	p.seen = due
	isRightNonce := map[string]bool{"same": due.nonce == p.last.nonce, "fresh": !p.nonces[due.nonce]}[want.Nonce]
	p.nonces[due.nonce] = true
	p.last = due
	return wait == 0 && due.ticket == want.Ticket && isRightNonce && (want.Replica == nil || *want.Replica == due.replica)
}

func (p *player) expectNoID(why string) bool {
	result := p.borrower.next(p.now)
	p.seen = result
	switch why {
	case "waits":
		return !result.isMade && result.err == nil && result.wait > 0
	case "refused":
		return errors.Is(result.err, ErrRefused) && strings.Contains(result.err.Error(), p.message)
	case "layout":
		return errors.Is(result.err, ErrRefused) && strings.Contains(result.err.Error(), "another layout")
	}
	return why == "closed" && errors.Is(result.err, ErrClosed)
}
