package idgen

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"idgen.invalid/idgen/internal/clock"
)

// mostSequences limits how many sequences have series of their own.
const mostSequences = 1000

// sequenceGroups has a group for each open sequence. Its mutex also guards the groups.
var sequenceGroups = struct {
	sync.Mutex
	byKey   map[sequenceKey]*sequenceGroup
	byLabel labelled[*sequenceGroup]
}{byKey: map[sequenceKey]*sequenceGroup{}}

type sequenceKey struct{ servers, name string }

// sequenceGroup merges the handles of one sequence.
type sequenceGroup struct {
	key     sequenceKey
	label   string
	issued  atomic.Uint64
	handles map[*handleState]struct{}
}

type handleState struct {
	buffered  atomic.Int64
	isFailing atomic.Bool
}

// sequenceMeter exports one handle, until that is closed or garbage collected.
type sequenceMeter struct {
	group *sequenceGroup
	*handleState
}

func newSequenceMeter(servers []string, name string) *sequenceMeter {
	servers = slices.Clone(servers)
	slices.Sort(servers)
	key := sequenceKey{servers: strings.Join(servers, ","), name: name}

	sequenceGroups.Lock()
	defer sequenceGroups.Unlock()
	if sequenceGroups.byKey[key] == nil {
		sequenceGroups.byKey[key] = sequenceGroups.byLabel.add(name, func(label string) *sequenceGroup {
			return &sequenceGroup{key: key, label: label, handles: map[*handleState]struct{}{}}
		})
	}

	m := &sequenceMeter{group: sequenceGroups.byKey[key], handleState: new(handleState)}
	m.group.handles[m.handleState] = struct{}{}
	runtime.SetFinalizer(m, (*sequenceMeter).close)
	return m
}

func (m *sequenceMeter) close() {
	sequenceGroups.Lock()
	defer sequenceGroups.Unlock()
	delete(m.group.handles, m.handleState)
	if len(m.group.handles) == 0 && sequenceGroups.byKey[m.group.key] == m.group {
		delete(sequenceGroups.byKey, m.group.key)
		sequenceGroups.byLabel.remove(m.group.label)
	}
}

func (m *sequenceMeter) issued(count int) { m.group.issued.Add(uint64(count)) }

// fetched records the outcome of a request, unless the caller has caused its failure.
func (m *sequenceMeter) fetched(ctx context.Context, all failures) {
	isTooLarge := func(failed *failure) bool { return failed.code == "too_many_ids" }
	if all != nil && (errors.Is(ctx.Err(), context.Canceled) || all.every(isTooLarge)) {
		return
	}
	m.isFailing.Store(all != nil)
}

type sequenceSample struct {
	label    string
	issued   uint64
	buffered int64
	ready    float64
}

func sampleSequences() (samples []sequenceSample) {
	sequenceGroups.Lock()
	defer sequenceGroups.Unlock()
	for _, group := range sequenceGroups.byLabel.sorted() {
		sample := sequenceSample{label: group.label, issued: group.issued.Load(), ready: 1}
		for handle := range group.handles {
			sample.buffered += handle.buffered.Load()
			if handle.isFailing.Load() {
				sample.ready = 0
			}
		}
		samples = append(samples, sample)
	}
	return samples
}

func exportSequences(out *exposition) {
	samples := sampleSequences()
	out.gauge("idgen_sequences_open", "", float64(len(samples)), "Open sequences. At most 1,000 have series of their own.")

	// Keep those that fail, and then the busiest.
	slices.SortStableFunc(samples, func(a, b sequenceSample) int {
		return cmp.Or(cmp.Compare(a.ready, b.ready), cmp.Compare(b.issued, a.issued))
	})
	for _, sample := range samples[:min(len(samples), mostSequences)] {
		labels := labelPair("sequence", sample.label)
		out.counter("idgen_sequence_numbers_total", labels, sample.issued, "Numbers issued.")
		exportReadiness(out, sample.label, sample.ready)
		out.gauge("idgen_sequence_buffered_numbers", labels, float64(sample.buffered), "Numbers that this process can issue without the server.")
	}

	// An open handle reports its own state.
	failed := failedSequences.labels(clock.Now().Monotonic)
	for _, name := range failed[:min(len(failed), mostSequences)] {
		if !slices.ContainsFunc(samples, func(open sequenceSample) bool { return open.label == name }) {
			exportReadiness(out, name, 0)
		}
	}
}

func exportReadiness(out *exposition, label string, ready float64) {
	help := "0 if the last request for numbers failed, otherwise 1."
	out.gauge("idgen_sequence_ready", labelPair("sequence", label), ready, help)
}
