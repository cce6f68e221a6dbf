package idgen

import (
	"context"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"idgen.invalid/idgen/internal/clock"
)

// rateSeconds is the number of finished seconds over which the rate is averaged.
const rateSeconds = 5

// The buckets are those of the other languages, so that Prometheus can add them up. So are the
// spellings of their bounds, which Prometheus 2 compares as strings.
var (
	latencyBounds = [...]time.Duration{3, 10, 30, 100, 300, 1e3, 3e3, 1e4, 3e4, 1e5, 3e5, 1e6, 3e6, 1e7, 3e7, 1e8, 3e8, 1e9, 3e9, 1e10}
	latencyLabels = strings.Fields(`3e-9 1e-8 3e-8 1e-7 3e-7 0.000001 0.000003 0.00001 0.00003 0.0001 0.0003
		0.001 0.003 0.01 0.03 0.1 0.3 1.0 3.0 10.0 +Inf`)
)

var generatorMeters labelled[*meter]

// meter exports one generator. If calls are measured, it is also the source of a second generator
// whose run never opens, so a generator without metrics pays nothing for them.
type meter struct {
	label      string
	layout     Layout
	inner      *front
	isMeasured bool

	mutex sync.Mutex
	calls calls
}

type calls struct {
	ids, errors, overflows uint64

	buckets [len(latencyBounds) + 1]uint64
	took    time.Duration
	seconds [rateSeconds + 1]struct{ second, ids int64 } // a ring, by monotonic time
}

// exported adds a generator to the metrics, and returns the generator that the program must use.
func exported[T Integer](g *Generator[T], name string) *Generator[T] {
	if clock.Now().IsInBubble {
		return g // a scrape from outside the bubble could not read it
	}
	setting := os.Getenv("IDGEN_METRICS")
	m := generatorMeters.add(name, func(label string) *meter {
		return &meter{label: label, layout: g.layout, inner: g.front, isMeasured: setting == "1" || strings.EqualFold(setting, "true")}
	})

	if m.isMeasured {
		g = newGenerator[T](g.layout)
		g.source = m
	}
	g.endMetrics = sync.OnceFunc(func() { generatorMeters.remove(m.label) })
	return g
}

// schemeName returns the label of a generator that has no namespace.
func schemeName(layout Layout) string {
	for name, known := range map[string]Layout{"snowflake": snowflake, "twitter": Twitter, "sonyflake": Sonyflake, "sonyflake-v2": SonyflakeV2} {
		if layout.Equal(known) {
			return name
		}
	}
	return "custom"
}

func (m *meter) health() Health { return m.inner.source.health() }
func (m *meter) close() error   { return m.inner.source.close() }

func (m *meter) next(ctx context.Context) (uint64, error) {
	start := clock.Monotonic()
	id, err := m.inner.next(ctx)
	end := clock.Monotonic()

	m.mutex.Lock()
	defer m.mutex.Unlock()
	if err != nil {
		m.calls.errors++
		return id, err
	}
	m.calls.record(end, end-start)
	if mask := m.layout.SequenceMask; mask != 0 && id&mask == mask {
		m.calls.overflows++
	}
	return id, nil
}

func (c *calls) record(now, took time.Duration) {
	bucket, _ := slices.BinarySearch(latencyBounds[:], took)
	c.buckets[bucket]++
	c.took += took
	c.ids++

	second := int64(max(now, 0) / time.Second)
	slot := &c.seconds[second%int64(len(c.seconds))]
	if slot.second < second {
		slot.second = second
		slot.ids = 0
	}
	slot.ids++
}

func (c *calls) rate(now time.Duration) float64 {
	var ids int64
	for _, slot := range c.seconds {
		if age := int64(now/time.Second) - slot.second; 0 < age && age <= rateSeconds {
			ids += slot.ids
		}
	}
	return float64(ids) / rateSeconds
}

func (m *meter) export(out *exposition) {
	labels := labelPair("generator", m.label)
	tick, _, _ := m.layout.tickAt(clock.Wall())
	used := min(float64(tick)/(float64(greatest(m.layout.TickMask))+1), 1)
	out.gauge("idgen_id_space_used_ratio", labels, used, "Share of the layout's ticks that have passed.")
	end := m.layout.Time(AnyID(m.layout.TickMask))
	out.gauge("idgen_layout_end_timestamp_seconds", labels, float64(end.Unix()), "Unix time of the layout's last tick.")

	if m.hasLease() {
		health := m.health()
		out.gauge("idgen_lease_remaining_seconds", labels, health.Left.Seconds(), "How long ids can be issued without another renewal.")
		exportLeaseHealth(out, m.label, health.Err == nil)
	}

	if m.isMeasured {
		m.mutex.Lock()
		calls := m.calls
		m.mutex.Unlock()
		calls.export(out, labels)
	}
}

func (m *meter) hasLease() bool {
	_, hasLease := m.inner.source.(*lease)
	return hasLease
}

func exportLeaseHealth(out *exposition, label string, isHealthy bool) {
	help := "0 if the last attempt to get or renew the lease failed or there is no window, otherwise 1."
	out.gauge("idgen_lease_healthy", labelPair("generator", label), oneIf(isHealthy), help)
}

func (c *calls) export(out *exposition, labels string) {
	out.counter("idgen_ids_total", labels, c.ids, "Ids issued.")
	out.gauge("idgen_generation_rate", labels, c.rate(clock.Monotonic()), "Ids per second, over the last five seconds.")
	out.counter("idgen_generation_errors_total", labels, c.errors, "Calls that returned no id.")
	out.counter("idgen_sequence_overflows_total", labels, c.overflows, "Ticks whose sequence was used up.")

	latency := out.family("idgen_generation_latency_seconds", "histogram", "Duration of each call that returned an id.")
	var count uint64
	for i, bound := range latencyLabels {
		count += c.buckets[i]
		latency.sample("_bucket", labels+","+labelPair("le", bound), float64(count))
	}
	latency.sample("_count", labels, float64(count))
	latency.sample("_sum", labels, c.took.Seconds())
}
