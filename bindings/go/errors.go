package idgen

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Every error from this package wraps exactly one of these. Test for them with [errors.Is].
var (
	// ErrInvalid means that an argument, a string or an environment variable is invalid.
	ErrInvalid = errors.New("idgen: invalid input")
	// ErrUnavailable means that the call timed out or was cancelled while it waited. A retry may help.
	ErrUnavailable = errors.New("idgen: unavailable")
	// ErrRefused means that an operator must act: the servers reject the token or the name, the layout
	// has changed, or the sequence is stopped.
	ErrRefused = errors.New("idgen: refused")
	// ErrClosed means that the generator or sequence was closed.
	ErrClosed = errors.New("idgen: closed")
)

// How long a call waits if its context has no deadline. A new store grants nothing for 12 s, so
// opening may take longer than other calls.
const (
	callWait = 10 * time.Second
	openWait = 30 * time.Second
)

// limitWait gives the context a deadline, unless it has one.
func limitWait(ctx context.Context, wait time.Duration) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, wait)
}

// gaveUp is the error of a call whose context has ended. The cause may be nil.
func gaveUp(ctx context.Context, cause error) error {
	if cause == nil {
		return unavailable(ctx.Err())
	}
	return unavailable(fmt.Errorf("%w: %w", ctx.Err(), cause))
}

// unavailable marks a problem as one that a retry may solve, unless an operator must act.
func unavailable(problem error) error {
	if errors.Is(problem, ErrRefused) {
		return problem
	}
	return fmt.Errorf("%w: %w", ErrUnavailable, problem)
}
