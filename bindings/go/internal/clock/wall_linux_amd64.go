package clock

import "syscall"

// unixMicro reads one clock, where time.Now reads two. Only on this platform does Go's Gettimeofday
// avoid a system call.
func unixMicro() int64 {
	var now syscall.Timeval
	_ = syscall.Gettimeofday(&now) // fails only for an invalid pointer
	return now.Sec*1_000_000 + now.Usec
}
