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
	// Whether the time is that of a bubble of testing/synctest, which has no monotonic reading.
	IsInBubble bool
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
	return Instant{
		Wall:       WallOf(now),
		Monotonic:  now.Sub(start),
		IsInBubble: now == now.Round(0),
	}
}

// Monotonic returns the time since the start of the process.
func Monotonic() time.Duration { return time.Since(start) }

// Wall returns the time since 1970, rounded down to a microsecond. On some platforms it takes half
// as long as [Now], and ignores the bubbles of testing/synctest.
func Wall() time.Duration { return time.Duration(unixMicro()*1000 + shift.Load()) }

// WallOf returns the time since 1970 of a result of time.Now.
func WallOf(now time.Time) time.Duration { return time.Duration(now.UnixNano() + shift.Load()) }

// Shift moves the wall clock, as this package reports it.
func Shift(by time.Duration) { shift.Add(int64(by)) }
