package idgen

import (
	"encoding/json"
	"errors"
	"os"
	"testing"
	"time"

	"idgen.invalid/idgen/internal/clock"
)

var layouts = map[string]Layout{
	"snowflake":    Snowflake,
	"twitter":      Twitter,
	"sonyflake":    Sonyflake,
	"sonyflake-v2": SonyflakeV2,
	"discord":      {Epoch: time.UnixMilli(1420070400000), Tick: time.Millisecond, TickMask: 1<<64 - 1<<22, NodeMask: 0x3ff000, SequenceMask: 0xfff},
}

func equal[T comparable](t *testing.T, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func wraps(t *testing.T, err error, targets ...error) {
	t.Helper()
	for _, target := range targets {
		if !errors.Is(err, target) {
			t.Errorf("got the error %v, want %v", err, target)
		}
	}
}

func decode[T any](t *testing.T, data []byte) (value T) {
	t.Helper()
	if err := json.Unmarshal(data, &value); err != nil {
		t.Fatal(err)
	}
	return value
}

func encode(value any) []byte {
	data, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return data
}

func readJSON[T any](t *testing.T, path string) T {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return decode[T](t, data)
}

// reply gives the borrower a response to its request.
func reply(b *borrower, now clock.Instant, status int, retryAfter time.Duration, body []byte) {
	var answer grant
	failed := interpret(status, body, func(body []byte) error { return json.Unmarshal(body, &answer) })
	if failed != nil {
		failed.retryAfter = retryAfter
	}
	b.receive(now, answer, failed)
}

func refusalBody(code, kind, message string) []byte {
	return encode(map[string]any{"error": map[string]string{"code": code, "kind": kind, "message": message}})
}
