//go:build unix

// Bench compares the package with other libraries: scripts/test --thorough go.
//
// It needs a lender in IDGEN_STORE that also serves bindings/roomy.toml, and the sequence `calls`.
package main

import (
	"flag"
	"fmt"
	"log"
	"regexp"
	"slices"
	"syscall"
	"testing"
	"time"
)

var (
	rounds = flag.Int("rounds", 41, "rounds in which all cases take turns")
	only   = flag.String("only", "", "a regular expression for the names of the cases")
)

// contender makes some calls, and checks their results.
type contender func(count int)

// measure returns nanoseconds for a call.
type measure func(contender) float64

type comparison struct {
	name, peerName string
	measure        measure
	ours, peer     contender
}

func main() {
	flag.Parse()
	generators, closeAll := generatorComparisons()
	chosen := regexp.MustCompile(*only)
	compare(slices.DeleteFunc(append(generators, formComparisons()...), func(c comparison) bool {
		return !chosen.MatchString(c.name)
	}))
	closeAll()

	compareCalls(chosen)
}

func compare(comparisons []comparison) {
	ours := make([][]float64, len(comparisons))
	peers := make([][]float64, len(comparisons))
	for round := range *rounds {
		for i, c := range comparisons {
			// The second one finds warmer caches, so the two alternate.
			if round%2 == 0 {
				ours[i] = append(ours[i], c.measure(c.ours))
			}
			peers[i] = append(peers[i], c.measure(c.peer))
			if round%2 == 1 {
				ours[i] = append(ours[i], c.measure(c.ours))
			}
		}
	}
	fmt.Println("| call | peer | idgen | peer | speed | allocations |\n|---|---|---:|---:|---:|---:|")
	for i, c := range comparisons {
		fmt.Printf("| %s | %s | %.0f | %.0f | %.2f × | %.0f, %.0f |\n", c.name, c.peerName,
			median(ours[i]), median(peers[i]), median(peers[i])/median(ours[i]), allocations(c.ours), allocations(c.peer))
	}
}

func allocations(run contender) float64 { return testing.AllocsPerRun(100, func() { run(1) }) }

const (
	// A short loop is seldom interrupted on a busy machine.
	shortLoop = 1000
	// A long loop fills about 25 ticks of a snowflake.
	longLoop = 100_000
)

func elapsed(count int) measure {
	return func(run contender) float64 {
		run(1) // warms the caches
		start := time.Now()
		run(count)
		return float64(time.Since(start)) / float64(count)
	}
}

// processor counts all threads of the process, so also the work of waking a caller.
func processor(run contender) float64 {
	start := processorTime()
	run(longLoop)
	return float64(processorTime()-start) / longLoop
}

func processorTime() int64 {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		log.Fatal(err)
	}
	return usage.Utime.Nano() + usage.Stime.Nano()
}

// paced times single calls after a sleep.
func paced(run contender) float64 {
	times := make([]float64, 25)
	for i := range times {
		time.Sleep(time.Millisecond)
		start := time.Now()
		run(1)
		times[i] = float64(time.Since(start))
	}
	return median(times)
}

func median(values []float64) float64 {
	slices.Sort(values)
	return values[len(values)/2]
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
