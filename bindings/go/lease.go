package idgen

import (
	"time"

	"idgen.invalid/idgen/internal/clock"
)

// lease shares a borrower between the callers and the keeper goroutine.
type lease struct {
	line
	borrower *borrower // guarded by the line's mutex

	wake       chan struct{} // tells the keeper to look at the borrower
	done       chan struct{} // closed when the keeper has ended
	releaseErr error         // written before done is closed
}

func newLease(b *borrower, run *run) *lease {
	l := &lease{borrower: b, wake: make(chan struct{}, 1), done: make(chan struct{})}
	b.onRestore = l.wakeKeeper
	l.start(b, run)
	return l
}

// update lets a function change the borrower, and then serves the waiters.
func (l *lease) update(change func(*borrower, clock.Instant)) {
	l.change(func(now clock.Instant) { change(l.borrower, now) })
}

func (l *lease) wakeKeeper() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

func (l *lease) furtherWait() (wait time.Duration) {
	l.update(func(b *borrower, _ clock.Instant) { wait = b.furtherWait() })
	return wait
}

// stop ends the ids. The keeper then releases the ticket.
func (l *lease) stop() {
	l.update(func(b *borrower, _ clock.Instant) { b.stop(ErrClosed) })
	l.timer.Stop()
	l.wakeKeeper()
}

func (l *lease) close() error {
	l.stop()
	<-l.done
	return l.releaseErr
}
