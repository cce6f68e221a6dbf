//go:build checkout

package idgen

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"idgen.invalid/idgen/internal/clock"
)

func (f *fleet) sequence(name string, options ...Option) *Sequence {
	f.t.Helper()
	sequence, err := OpenSequence(background, name, f.options(options...)...)
	if err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() { _ = sequence.Close() })
	return sequence
}

type requestCounter struct{ atomic.Int64 }

func (c *requestCounter) RoundTrip(request *http.Request) (*http.Response, error) {
	c.Add(1)
	return http.DefaultTransport.RoundTrip(request)
}

func TestPlainNumbersComeInBatchesAndOutliveAReplica(t *testing.T) {
	t.Parallel()
	const name = "shop/orders?x=%41"
	f := newFleet(t, 2, "", "")
	f.run("sequence", "create", name)
	var requests requestCounter
	sequences := []*Sequence{f.sequence(name, WithHTTPClient(&http.Client{Transport: &requests})), f.sequence(name)}
	var seen sync.Map
	for round := range 2 {
		inParallel(4, func() {
			for i := range 5000 {
				if _, isRepeated := seen.LoadOrStore(must(sequences[i%2].Take(background)), true); isRepeated {
					t.Error("a number came twice")
				}
			}
		})
		if round == 0 {
			equal(t, f.replicas[0].Process.Kill(), nil)
		}
	}
	equal(t, requests.Load() < 1000, true)
}

func TestAPlainSequenceGivesItsLastNumberDespiteSmallLimits(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 1, "", "[limits]\nmax-batch = 10\n")
	f.run("sequence", "create", "few", "--limit", "101")
	few := f.sequence("few")
	for want := range int64(101) {
		equal(t, must(few.Take(background)), want+1)
	}
	_, err := few.Take(background)
	wraps(t, err, ErrRefused)
}

func TestOtherKindsHaveNoBuffer(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 2, "", "")
	f.run("sequence", "create", "turns", "--ordered")
	f.run("sequence", "create", "codes", "--cycle", "1..9999", "--reuse-after", "1h")
	f.run("sequence", "create", "invoices", "--format", "INV-{date}-{n:05}", "--zone", "UTC")

	turns := []*Sequence{f.sequence("turns"), f.sequence("turns")}
	for i := range int64(10) {
		equal(t, must(turns[i%2].Take(background)), i+1)
	}
	equal(t, fmt.Sprint(must(turns[0].TakeBatch(background, 3))), "[11 12 13]")

	codes := f.sequence("codes")
	equal(t, codes.buffer, nil)
	equal(t, must(codes.TakeText(background)), "1")

	invoices := f.sequence("invoices")
	_, err := invoices.Take(background)
	wraps(t, err, ErrInvalid)
	equal(t, strings.HasSuffix(must(invoices.TakeText(background)), "-00001"), true)
}

func TestAnUnknownSequenceIsNotCreated(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 1, "", "")
	for range 2 {
		_, err := OpenSequence(background, "misspelt", f.options()...)
		wraps(t, err, ErrRefused)
	}
}

func TestARestoreDropsBufferedNumbers(t *testing.T) {
	defer clock.Shift(-time.Second)
	f := newFleet(t, 1, "", "")
	f.run("sequence", "create", "orders")
	orders := f.sequence("orders")
	for _, restore := range []func(){AfterRestore, func() { clock.Shift(time.Second) }} {
		before := must(orders.Take(background))
		restore()
		equal(t, must(orders.Take(background)) >= before+smallestBatch, true)
	}
}

func TestASequenceWithoutServersWaitsForItsContextOrClose(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 1, "", "")
	f.run("sequence", "create", "orders")
	f.run("sequence", "create", "turns", "--ordered")
	sequences := []*Sequence{f.sequence("orders"), f.sequence("turns")}
	equal(t, f.replicas[0].Process.Kill(), nil)
	_, _ = f.replicas[0].Process.Wait()
	for _, sequence := range sequences {
		ctx, cancel := context.WithTimeout(background, 100*time.Millisecond)
		_, err := sequence.Take(ctx)
		cancel()
		wraps(t, err, ErrUnavailable, context.DeadlineExceeded)

		time.AfterFunc(10*time.Millisecond, func() { _ = sequence.Close() })
		for range 2 {
			_, err = sequence.Take(background)
			wraps(t, err, ErrClosed)
		}
	}
}

func TestHandlesOfOneSequenceShareTheirSeries(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 1, "", "")
	f.run("sequence", "create", "scraped", "--ordered", "--limit", "3")
	first := f.sequence("scraped")
	second := f.sequence("scraped")
	must(first.Take(background))
	must(second.TakeBatch(background, 2))
	equal(t, first.Close(), nil)
	equal(t, scrape(`idgen_sequence_numbers_total{sequence="scraped"}`), "3")

	_, err := second.Take(background)
	wraps(t, err, ErrRefused)
	equal(t, scrape(`idgen_sequence_ready{sequence="scraped"}`), "0")

	equal(t, second.Close(), nil)
	equal(t, scrape(`idgen_sequence_ready{sequence="scraped"}`), "")
}
