package idgen

import (
	"sync/atomic"
	"time"

	"idgen.invalid/idgen/internal/clock"
)

// restores counts the calls of AfterRestore.
var restores atomic.Uint64

// AfterRestore tells the package that the process was restored from a snapshot, and may be one of
// several copies. Generators then borrow a new node id, or stop if theirs is fixed. Sequences
// discard their buffered numbers, and UUIDs get a new seed. Call it from the platform's restore
// hook, before the program generates ids.
//
// Without this call, the package detects a restore if wall time jumps 0.5 s ahead of monotonic
// time. A generator with a fixed node id then only logs a warning.
func AfterRestore() { restores.Add(1) }

const restoreGain = 500 * time.Millisecond

// restoreWatch notices that the process may have been cloned.
type restoreWatch struct {
	restores uint64
	lead     time.Duration // the lowest lead of the wall clock since the last reset
}

func newRestoreWatch(now clock.Instant) restoreWatch {
	return restoreWatch{restores: restores.Load(), lead: now.Lead()}
}

// notices reports each restore once.
func (w *restoreWatch) notices(now clock.Instant) bool {
	if w.restores == restores.Load() && now.Lead()-w.lead < restoreGain {
		w.lead = min(w.lead, now.Lead())
		return false
	}
	*w = newRestoreWatch(now)
	return true
}

// forgetDrift drops a gain that was too small to count. On some systems the two clocks drift apart,
// which would look like a restore after some hours.
func (w *restoreWatch) forgetDrift(now clock.Instant) { w.lead = now.Lead() }
