package idgen

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
)

func TestALogHandlerMayTakeNumbers(t *testing.T) {
	var orders atomic.Int64
	store := serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch count, _ := strconv.Atoi(r.URL.Query().Get("count")); {
		case r.Method == http.MethodGet:
			_, _ = io.WriteString(w, `{"kind": "plain"}`)
		case orders.Add(1) == 1:
			w.WriteHeader(http.StatusServiceUnavailable)
		default:
			_, _ = io.WriteString(w, `{"values": [`+strings.Repeat(`"1", `, count-1)+`"1"]}`)
		}
	})
	var sequence *Sequence
	logged := make(chan error, 1)
	handler := onWarning(func(ctx context.Context) {
		_, err := sequence.Take(ctx)
		logged <- err
	})
	sequence = must(OpenSequence(background, "lines", WithStore(store), WithLogger(slog.New(handler))))
	defer sequence.Close()
	_, err := sequence.Take(background)
	equal(t, err, nil)
	equal(t, <-logged, nil)
}
