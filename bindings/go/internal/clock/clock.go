// Package clock reads the wall clock and the monotonic clock. Tests can shift the wall clock, which
// libfaketime cannot do for a Go program.
package clock

import (
	"sync/atomic"
	"time"
)

// Instant is a reading of both clocks.
type Instant struct {
	Wall      time.Duration // since 1970
	Monotonic time.Duration // since the start of the process
}

// Lead is wall time minus monotonic time. It grows if the machine is restored from a snapshot.
func (i Instant) Lead() time.Duration { return i.Wall - i.Monotonic }

var (
	start    = time.Now()
	shift    atomic.Int64
	lastLead atomic.Int64
)

// Now reads both clocks.
func Now() Instant {
	now := read()
	// If the process is paused between the two clocks, the reading looks like a step of the wall
	// clock. Only a real step shows in a second reading too.
	if (now.Lead() - time.Duration(lastLead.Load())).Abs() > time.Millisecond {
		now = read()
		lastLead.Store(int64(now.Lead()))
	}
	return now
}

func read() Instant {
	now := time.Now()
	return Instant{Wall: time.Duration(now.UnixNano() + shift.Load()), Monotonic: now.Sub(start)}
}

// Wall returns the time since 1970, rounded down to a microsecond. On some platforms it takes half
// as long as [Now].
func Wall() time.Duration { return time.Duration(unixMicro()*1000 + shift.Load()) }

// Shift moves the wall clock, as this package reports it.
func Shift(by time.Duration) { shift.Add(int64(by)) }
