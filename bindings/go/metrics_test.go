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
	"time"
)

// scrape returns the value of a series, or "" if it is absent.
func scrape(series string) string {
	_, rest, _ := strings.Cut(Metrics(), "\n"+series+" ")
	value, _, _ := strings.Cut(rest, "\n")
	return value
}

func TestOnlyMeasuredGeneratorsCountCallsAndCloseFreesTheLabel(t *testing.T) {
	open := func(node uint64, setting string) *Generator[int64] {
		t.Setenv("IDGEN_METRICS", setting)
		g := must(OpenFixedAs[int64](SonyflakeV2, node))
		t.Cleanup(func() { _ = g.Close() })
		must(g.Generate(context.Background()))
		return g
	}
	first := open(901, "")
	open(902, "true")
	equal(t, scrape(`idgen_id_space_used_ratio{generator="sonyflake-v2"}`) != "", true)
	equal(t, scrape(`idgen_ids_total{generator="sonyflake-v2"}`), "")
	equal(t, scrape(`idgen_ids_total{generator="sonyflake-v2#2"}`), "1")
	equal(t, scrape(`idgen_generation_latency_seconds_bucket{generator="sonyflake-v2#2",le="+Inf"}`), "1")

	equal(t, first.Close(), nil)
	open(903, "1")
	equal(t, first.Close(), nil)
	equal(t, scrape(`idgen_ids_total{generator="sonyflake-v2"}`), "1")
}

func TestTheLowestFreeLabelIsFoundWithoutTryingAllOthers(t *testing.T) {
	var labels labelled[string]
	add := func() string { return labels.add("orders", func(label string) string { return label }) }
	for range 1000 {
		add()
	}

	labels.remove("orders#7")
	labels.remove("orders#500")
	equal(t, add(), "orders#7")
	labels.remove("orders")
	for _, expected := range []string{"orders", "orders#500", "orders#1001"} {
		equal(t, add(), expected)
	}

	// Each label that is tried allocates a string.
	equal(t, testing.AllocsPerRun(100, func() { add() }) < 100, true)
}

func TestTheRateCoversFiveFinishedSeconds(t *testing.T) {
	var c calls
	for tenth := range 200 {
		c.record(time.Duration(tenth)*time.Second/10, time.Microsecond)
	}
	equal(t, c.rate(19*time.Second), 10)
	equal(t, c.rate(24*time.Second), 2)
}

func TestPrometheusFormatNamesCountersWithTheirSuffix(t *testing.T) {
	t.Setenv("IDGEN_METRICS", "1")
	g := must(OpenFixedAs[int64](Twitter, 904))
	defer g.Close()
	for range 10_000 {
		must(g.Generate(background))
	}
	equal(t, scrape(`idgen_ids_total{generator="twitter"}`), "10000")

	text := PrometheusMetrics()
	equal(t, strings.Contains(text, "# HELP idgen_ids_total Ids issued.\n# TYPE idgen_ids_total counter\n"), true)
	equal(t, strings.Contains(text, "\n"+`idgen_ids_total{generator="twitter"} 10000`), true)
	equal(t, strings.Contains(text, "# EOF"), false)
	equal(t, strings.Contains(Metrics(), "# TYPE idgen_ids counter\n"), true)
}

func TestAFailedOpenIsAnUnhealthyLease(t *testing.T) {
	t.Setenv("IDGEN_TOKEN", "a-token")
	store := serve(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })
	quiet := WithLogger(slog.New(slog.NewTextHandler(io.Discard, nil)))
	const series = `idgen_lease_healthy{generator="unopened"}`
	defer recordOpen("unopened", nil)

	cancelled, cancel := context.WithCancel(background)
	cancel()
	_, err := Open(cancelled, "unopened", WithStore(store), quiet)
	wraps(t, err, context.Canceled)
	equal(t, scrape(series), "")

	// A namespace that the lender lacks is no outage.
	recordOpen("unopened", ErrRefused)
	equal(t, scrape(series), "")

	brief, cancel := context.WithTimeout(background, 100*time.Millisecond)
	defer cancel()
	_, err = Open(brief, "unopened", WithStore(store), quiet)
	wraps(t, err, ErrUnavailable)
	equal(t, scrape(series), "0")

	recordOpen("unopened", nil)
	equal(t, scrape(series), "")
}

func TestASequenceThatFailsToOpenIsNotReady(t *testing.T) {
	t.Setenv("IDGEN_TOKEN", "a-token")
	store := serve(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })
	defer failedSequences.forget("unopened")

	brief, cancel := context.WithTimeout(background, 100*time.Millisecond)
	defer cancel()
	_, err := OpenSequence(brief, "unopened", WithStore(store))
	wraps(t, err, ErrUnavailable)
	equal(t, scrape(`idgen_sequence_ready{sequence="unopened"}`), "0")
}

func TestAFirstFailedOpenLasts20SecondsAndAFurtherOneFiveMinutes(t *testing.T) {
	var failures openFailures
	isExported := func(second time.Duration) bool { return len(failures.labels(second*time.Second)) == 1 }

	failures.record("orders", 0)
	equal(t, isExported(19) && !isExported(20), true)
	failures.record("orders", 120*time.Second)
	equal(t, isExported(419) && !isExported(420), true)
	failures.record("orders", 420*time.Second)
	equal(t, isExported(439) && !isExported(440), true)
}

func TestAFailedPrefetchIsRetriedWithoutATake(t *testing.T) {
	var isDown atomic.Bool
	store := serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch count, _ := strconv.Atoi(r.URL.Query().Get("count")); {
		case r.Method == http.MethodGet:
			_, _ = io.WriteString(w, `{"kind": "plain"}`)
		case isDown.Load():
			w.WriteHeader(http.StatusServiceUnavailable)
		default:
			_, _ = io.WriteString(w, `{"values": [`+strings.Repeat(`"1", `, count-1)+`"1"]}`)
		}
	})
	quiet := WithLogger(slog.New(slog.NewTextHandler(io.Discard, nil)))
	sequence := must(OpenSequence(background, "prefetched", WithStore(store), quiet))
	defer sequence.Close()
	awaitReady := func(wanted string) {
		for deadline := time.Now().Add(time.Minute); scrape(`idgen_sequence_ready{sequence="prefetched"}`) != wanted; {
			if time.Now().After(deadline) {
				t.Fatal("idgen_sequence_ready has not become", wanted)
			}
			time.Sleep(10 * time.Millisecond)
		}
	}

	must(sequence.Take(background))
	isDown.Store(true)
	for range smallestBatch - 1 {
		must(sequence.Take(background))
	}
	awaitReady("0")

	isDown.Store(false)
	awaitReady("1")
}
