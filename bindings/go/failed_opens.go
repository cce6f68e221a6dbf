package idgen

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"idgen.invalid/idgen/internal/clock"
)

// A process that starts during an outage has no lease, and so no series. The outage's alert would
// resolve although every request fails. So a failed Open is exported as an unhealthy lease, and a
// failed OpenSequence as a sequence that is not ready.
const (
	afterFirstFailure   = 20 * time.Second // too short for an alert to fire
	afterFurtherFailure = 5 * time.Minute  // also how long any failure is remembered
)

var failedOpens, failedSequences openFailures

// openFailures has the latest failure for each label.
type openFailures struct {
	mutex   sync.Mutex
	byLabel map[string]openFailure
}

type openFailure struct {
	at          time.Duration // monotonic
	exportedFor time.Duration
}

func recordOpen(label string, err error) { failedOpens.recordOutcome(label, err) }

// recordOutcome records the outcome of an open, unless the caller has caused its failure.
func (f *openFailures) recordOutcome(label string, err error) {
	now := clock.Now()
	switch {
	case now.IsInBubble:
	case err == nil:
		f.forget(label)
	case errors.Is(err, ErrUnavailable) && !errors.Is(err, context.Canceled):
		f.record(label, now.Monotonic)
	}
}

// exportFailedOpens omits the labels whose lease an open generator reports.
func exportFailedOpens(out *exposition, open []*meter) {
	for _, label := range failedOpens.labels(clock.Now().Monotonic) {
		if !slices.ContainsFunc(open, func(m *meter) bool { return m.label == label && m.hasLease() }) {
			exportLeaseHealth(out, label, false)
		}
	}
}

func (f *openFailures) record(label string, now time.Duration) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	if f.byLabel == nil {
		f.byLabel = map[string]openFailure{}
	}

	exportedFor := afterFirstFailure
	if earlier, ok := f.byLabel[label]; ok && now < earlier.at+afterFurtherFailure {
		exportedFor = afterFurtherFailure
	}
	f.byLabel[label] = openFailure{at: now, exportedFor: exportedFor}
}

func (f *openFailures) forget(label string) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	delete(f.byLabel, label)
}

// labels returns those whose failure is still exported, in order.
func (f *openFailures) labels(now time.Duration) (labels []string) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	for label, failure := range f.byLabel {
		if now < failure.at+failure.exportedFor {
			labels = append(labels, label)
		}
	}
	slices.Sort(labels)
	return labels
}
