package idgen

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

const (
	requestTimeout = 2 * time.Second
	longestAnswer  = 16 << 20 // bytes

	// The pause after a round in which all replicas have failed doubles between these.
	firstPause   = 50 * time.Millisecond
	longestPause = time.Second

	// A longer Retry-After counts as this one.
	longestRetryAfter = 5 * time.Second
)

func nextPause(last time.Duration) time.Duration { return min(max(2*last, firstPause), longestPause) }

// replicas sends requests to the replicas of a server.
type replicas struct {
	*connections
	addresses []string
	token     *token
	preferred atomic.Int64 // the replica at which a round begins
}

func newReplicas(s settings) (*replicas, error) {
	store, err := parseAddress(s.store)
	if err != nil {
		return nil, err
	}
	r := &replicas{addresses: store.replicas}
	// All processes have the same list, and must not all begin at the same replica.
	rand.Shuffle(len(r.addresses), func(i, j int) { r.addresses[i], r.addresses[j] = r.addresses[j], r.addresses[i] })
	if r.token, err = newToken(s.token, store.tokenFile); err != nil {
		return nil, err
	}
	if r.connections, err = newConnections(store, s); err != nil {
		return nil, err
	}
	return r, nil
}

// segment escapes a name for a path.
func segment(name string) string {
	if name == "." || name == ".." {
		return strings.Repeat("%2E", len(name))
	}
	return url.PathEscape(name)
}

// failure says why a replica has not given what was asked. It has a code only if the replica itself
// has refused.
type failure struct {
	address string
	status  int
	code    string
	kind    string
	cause   error
	// The pause that the answer asks for, or 0.
	retryAfter time.Duration
	// The store's window, if the replica says that a first window can take about that long, or 0.
	window time.Duration
}

var (
	errUntrusted = errors.New("the lender's certificate is not trusted")
	errNoAnswer  = errors.New("no answer in time")
)

// response is what a replica, or a proxy before it, has answered.
type response struct {
	status     int
	body       []byte
	retryAfter time.Duration
}

func (f *failure) Error() string { return f.address + ": " + f.cause.Error() }
func (f *failure) Unwrap() error { return f.cause }

// reader reads the body of an answer with status 200.
type reader func(body []byte) error

// send asks one replica. The body may be nil.
func (r *replicas) send(ctx context.Context, replica int, method, path string, body any, read reader) *failure {
	address := r.addresses[replica]
	token := r.token.get()
	client := r.client()
	answer, err := r.exchange(ctx, method, address+path, token, body)
	// If the handshake has failed, the request was not sent.
	if err != nil && r.reread(client) && errors.Is(err, errUntrusted) {
		answer, err = r.exchange(ctx, method, address+path, token, body)
	}
	// An operator may have replaced the token.
	if answer.status == http.StatusUnauthorized && r.token.reload() == nil && r.token.get() != token {
		token = r.token.get()
		answer, err = r.exchange(ctx, method, address+path, token, body)
	}
	failed := &failure{cause: err}
	if err == nil {
		if failed = interpret(answer.status, answer.body, read); failed == nil {
			return nil
		}
	}
	failed.address = address
	failed.retryAfter = answer.retryAfter
	// A proxy may quote the request in its complaint.
	if text := failed.cause.Error(); token != "" && strings.Contains(text, token) {
		failed.cause = errors.New(strings.ReplaceAll(text, token, "[token]"))
	}
	return failed
}

func (r *replicas) exchange(ctx context.Context, method, address, token string, body any) (response, error) {
	client := r.client()
	ctx, cancel := context.WithTimeoutCause(ctx, requestTimeout, errNoAnswer)
	defer cancel()
	// The idle connections may lead to the same silent replica. If the program's own client uses
	// HTTP/2, the connection that has just failed becomes idle a moment later.
	defer func() {
		if errors.Is(context.Cause(ctx), errNoAnswer) {
			time.AfterFunc(firstPause/2, client.CloseIdleConnections)
		}
	}()
	var content bytes.Buffer
	if body != nil {
		if err := json.NewEncoder(&content).Encode(body); err != nil {
			return response{}, err
		}
	}
	request, err := http.NewRequestWithContext(ctx, method, address, &content)
	if err != nil {
		return response{}, err
	}
	if body != nil {
		request.Header.Set("Content-Type", "application/json")
	}
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	answer, err := client.Do(request)
	if err != nil {
		if ctx.Err() != nil {
			return response{}, errNoAnswer
		}
		return response{}, explained(errors.Unwrap(err)) // without the method and the address
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(io.LimitReader(answer.Body, longestAnswer))
	seconds, _ := strconv.ParseUint(answer.Header.Get("Retry-After"), 10, 32) // 0 if it is a date
	return response{status: answer.StatusCode, body: text, retryAfter: time.Duration(seconds) * time.Second}, err
}

// explained marks an error about the replica's certificate, which no retry cures.
func explained(err error) error {
	switch {
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return fmt.Errorf("%w: %w; if your own certificate authority signed it, add ?ssl-ca=FILE to the address", errUntrusted, err)
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return fmt.Errorf("%w: %w", errUntrusted, err)
	}
	return err
}

// interpret returns nil if the status is 200 and the reader accepts the body.
func interpret(status int, body []byte, read reader) *failure {
	if status == http.StatusOK {
		if err := read(body); err != nil {
			return &failure{status: status, cause: fmt.Errorf("cannot read the answer: %w", err)}
		}
		return nil
	}
	var refusal struct {
		Error struct {
			Code, Kind, Message string
			WindowMS            uint32 `json:"window_ms"`
		}
	}
	if json.Unmarshal(body, &refusal) != nil || refusal.Error.Code == "" {
		return &failure{status: status, cause: fmt.Errorf("status %d with a body that is not an idgen error", status)}
	}
	return &failure{
		status: status,
		code:   refusal.Error.Code,
		kind:   refusal.Error.Kind,
		cause:  errors.New(refusal.Error.Message),
		window: time.Duration(refusal.Error.WindowMS) * time.Millisecond,
	}
}

// round asks each replica once, until one answers. It returns nil or their failures.
func (r *replicas) round(ctx context.Context, method, path string, body any, read reader) failures {
	var all failures
	first := int(r.preferred.Load())
	for i := range r.addresses {
		replica := (first + i) % len(r.addresses)
		failed := r.send(ctx, replica, method, path, body, read)
		if failed == nil {
			r.preferred.Store(int64(replica))
			return nil
		}
		all = append(all, failed)
		if ctx.Err() != nil {
			// Callers with short deadlines must not all wait for the same hanging replica.
			r.preferred.Store(int64((replica + 1) % len(r.addresses)))
			break
		}
	}
	return all
}

// failures has one failure for each replica that was asked in a round.
type failures []*failure

// Error gives a cause only once if several replicas in a row have it.
func (all failures) Error() string {
	var text strings.Builder
	for i, failed := range all {
		switch {
		case i == len(all)-1:
			text.WriteString(failed.Error())
		case failed.cause.Error() == all[i+1].cause.Error():
			text.WriteString(failed.address + ", ")
		default:
			text.WriteString(failed.Error() + "; ")
		}
	}
	return text.String()
}

func (all failures) Unwrap() []error {
	errs := make([]error, len(all))
	for i, failed := range all {
		errs[i] = failed
	}
	return errs
}

// retryAfter returns the least pause that the replicas have asked for.
func (all failures) retryAfter() time.Duration {
	least := forever
	for _, failed := range all {
		least = min(least, failed.retryAfter)
	}
	return least
}

func (all failures) every(holds func(*failure) bool) bool {
	for _, failed := range all {
		if !holds(failed) {
			return false
		}
	}
	return true
}
