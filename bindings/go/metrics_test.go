package idgen

import (
	"context"
	"strings"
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
