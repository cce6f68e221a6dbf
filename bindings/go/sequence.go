package idgen

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// Sequence takes numbers from a named sequence on the server. Open it once, and share it among all
// goroutines.
//
// A plain sequence prefetches batches, and its unused numbers become a gap when the program exits.
// Buffering would break the guarantees of ordered, cyclic and dated sequences, so each call on
// those makes a request.
//
// A call waits until its context is done, or for 10 s if the context has no deadline.
type Sequence struct {
	replicas *replicas
	name     string
	isDated  bool
	buffer   *buffer // nil unless the sequence is plain
	meter    *sequenceMeter

	life context.Context // ends with Close
	end  context.CancelFunc
}

// OpenSequence opens an existing sequence. To create one, run `idgen sequence create NAME`.
func OpenSequence(ctx context.Context, name string, options ...Option) (*Sequence, error) {
	if name == "" {
		return nil, fmt.Errorf("%w: the name of the sequence is empty", ErrInvalid)
	}
	settings := newSettings(options)
	servers, err := newReplicas(settings)
	if err != nil {
		return nil, err
	}
	s := &Sequence{replicas: servers, name: name, meter: newSequenceMeter(servers.addresses, name)}
	s.life, s.end = context.WithCancel(context.Background())

	var state struct{ Kind string }
	err = s.persist(ctx, openWait, func(ctx context.Context) failures {
		return servers.round(ctx, http.MethodGet, s.path(), nil, func(body []byte) error { return json.Unmarshal(body, &state) })
	})
	failedSequences.recordOutcome(name, err)
	if err != nil {
		_ = s.Close()
		return nil, err
	}
	// The first word is the kind, and the rest are its settings.
	kind, _, _ := strings.Cut(state.Kind, " ")
	s.isDated = kind == "dated"
	if kind == "plain" {
		s.buffer = newBuffer(s, settings.logger.With("sequence", name))
	}
	return s, nil
}

// Take returns the next number. For a dated sequence, use [Sequence.TakeText] instead.
func (s *Sequence) Take(ctx context.Context) (int64, error) {
	if s.buffer != nil {
		return s.buffer.take(ctx)
	}
	numbers, err := s.TakeBatch(ctx, 1)
	if err != nil {
		return 0, err
	}
	return numbers[0], nil
}

// TakeBatch returns several numbers from one request. It does not use the buffer, so Take may return
// lower numbers afterwards. By default, the server allows 100,000 numbers in a request.
func (s *Sequence) TakeBatch(ctx context.Context, count int) (numbers []int64, err error) {
	if s.isDated {
		return nil, fmt.Errorf("%w: the numbers of the dated sequence %q repeat; use TakeText", ErrInvalid, s.name)
	}
	if count < 1 {
		return nil, fmt.Errorf("%w: the count must be at least 1, but is %d", ErrInvalid, count)
	}
	err = s.persist(ctx, callWait, func(ctx context.Context) (all failures) {
		numbers, all = fetch(ctx, s, count, parseNumber)
		return all
	})
	s.meter.issued(len(numbers))
	return numbers, err
}

// TakeText returns the next value of a dated sequence, such as INV-20261231-00001. For other kinds,
// it returns the next number in decimal.
func (s *Sequence) TakeText(ctx context.Context) (string, error) {
	if !s.isDated {
		number, err := s.Take(ctx)
		if err != nil {
			return "", err
		}
		return strconv.FormatInt(number, 10), nil
	}
	var texts []string
	err := s.persist(ctx, callWait, func(ctx context.Context) (all failures) {
		texts, all = fetch(ctx, s, 1, func(text string) (string, error) { return text, nil })
		return all
	})
	if err != nil {
		return "", err
	}
	s.meter.issued(1)
	return texts[0], nil
}

// Close cancels any requests. Waiting and later calls return [ErrClosed]. The error is always nil.
func (s *Sequence) Close() error {
	s.end()
	s.meter.close()
	s.replicas.close()
	return nil
}

func (s *Sequence) path() string { return "/v1/sequences/" + segment(s.name) }

// fetch takes values in one round. It uses the route `next`, because `numbers` would create a lost
// sequence again, and begin at 1.
func fetch[T any](ctx context.Context, s *Sequence, count int, parse func(string) (T, error)) (values []T, all failures) {
	path := s.path() + "/next?count=" + strconv.Itoa(count)
	all = s.replicas.round(ctx, http.MethodPost, path, nil, func(body []byte) (err error) {
		var answer struct{ Values []string }
		if err := json.Unmarshal(body, &answer); err != nil {
			return err
		}
		if len(answer.Values) != count {
			return fmt.Errorf("it has %d values instead of %d", len(answer.Values), count)
		}
		parsed := make([]T, count)
		for i, text := range answer.Values {
			if parsed[i], err = parse(text); err != nil {
				return err
			}
		}
		values = parsed
		return nil
	})
	s.meter.fetched(ctx, all)
	return values, all
}

func parseNumber(text string) (int64, error) { return strconv.ParseInt(text, 10, 64) }

// persist repeats a round until it succeeds, all replicas refuse, or the wait is over.
func (s *Sequence) persist(ctx context.Context, wait time.Duration, round func(context.Context) failures) error {
	ctx, cancel := s.bound(ctx, wait)
	defer cancel()
	var problem error
	for pause := firstPause; ctx.Err() == nil && s.life.Err() == nil; pause = nextPause(pause) {
		all := round(ctx)
		if all == nil {
			return nil
		}
		if all.every(isFinal) {
			return fmt.Errorf("%w: %w", ErrRefused, all)
		}
		// A round that the context has cut short says less than the one before it.
		if problem == nil || ctx.Err() == nil {
			problem = all
		}
		sleep(ctx, max(pause, min(all.retryAfter(), longestPause)))
	}
	return s.gaveUp(ctx, problem)
}

// bound returns a context that has a deadline, and also ends with Close.
func (s *Sequence) bound(ctx context.Context, wait time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancelWait := limitWait(ctx, wait)
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(s.life, cancel)
	return ctx, func() {
		stop()
		cancel()
		cancelWait()
	}
}

func (s *Sequence) gaveUp(ctx context.Context, cause error) error {
	if s.life.Err() != nil {
		return ErrClosed
	}
	return gaveUp(ctx, cause)
}

// isFinal reports whether the server says that a retry will not help.
func isFinal(failed *failure) bool {
	return failed.kind == "invalid" || failed.kind == "refused" || errors.Is(failed, errUntrusted)
}

func sleep(ctx context.Context, pause time.Duration) {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}
