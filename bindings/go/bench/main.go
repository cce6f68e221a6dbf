//go:build unix

// Bench prints the figures of docs/guides/go.md: scripts/test --thorough go.
//
// It needs a lender in IDGEN_STORE that also serves bindings/roomy.toml.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"slices"
	"syscall"
	"time"

	"github.com/bwmarrin/snowflake"
	"github.com/google/uuid"
	"idgen.invalid/idgen"
)

var rounds = flag.Int("rounds", 21, "rounds in which all cases take turns")

// contender makes some ids, and checks them.
type contender func(count int)

// measure returns nanoseconds for an id.
type measure func(contender) float64

type comparison struct {
	name, peerName string
	measure        measure
	ours, peer     contender
}

func main() {
	flag.Parse()
	ctx := context.Background()
	usual := must(idgen.Open(ctx, "snowflake"))
	defer usual.Close()
	roomy := must(idgen.OpenAs[int64](ctx, "roomy"))
	defer roomy.Close()
	usualPeer := must(snowflake.NewNode(1))
	snowflake.NodeBits = 4
	snowflake.StepBits = 18
	roomyPeer := must(snowflake.NewNode(1))

	oursRoomy := rising(func() int64 { return must(roomy.Generate(ctx)) })
	peerRoomy := rising(func() int64 { return int64(roomyPeer.Generate()) })
	oursUsual := rising(func() int64 { return int64(must(usual.Generate(ctx))) })
	peerUsual := rising(func() int64 { return int64(usualPeer.Generate()) })
	oursV7 := distinct(func() [16]byte { return idgen.NewUUIDv7() })
	peerV7 := distinct(func() [16]byte { return must(uuid.NewV7()) })
	oursV4 := distinct(func() [16]byte { return idgen.NewUUIDv4() })
	peerV4 := distinct(func() [16]byte { return uuid.New() })
	compare([]comparison{
		{"snowflake, tight loop", "bwmarrin/snowflake", elapsed, oursRoomy, peerRoomy},
		{"snowflake, 1,000 a second", "bwmarrin/snowflake", paced, oursRoomy, peerRoomy},
		{"snowflake, full layout", "bwmarrin/snowflake", elapsed, oursUsual, peerUsual},
		{"snowflake, full layout, processor time", "bwmarrin/snowflake", processor, oursUsual, peerUsual},
		{"UUID version 7, tight loop", "google/uuid", elapsed, oursV7, peerV7},
		{"UUID version 7, 1,000 a second", "google/uuid", paced, oursV7, peerV7},
		{"UUID version 4, tight loop", "google/uuid", elapsed, oursV4, peerV4},
	})
}

func compare(comparisons []comparison) {
	ours := make([][]float64, len(comparisons))
	peers := make([][]float64, len(comparisons))
	for range *rounds {
		for i, c := range comparisons {
			ours[i] = append(ours[i], c.measure(c.ours))
			peers[i] = append(peers[i], c.measure(c.peer))
		}
	}
	fmt.Println("| id | peer | idgen | peer | speed |\n|---|---|---:|---:|---:|")
	for i, c := range comparisons {
		fmt.Printf("| %s | %s | %.0f | %.0f | %.2f × |\n",
			c.name, c.peerName, median(ours[i]), median(peers[i]), median(peers[i])/median(ours[i]))
	}
}

const loopIDs = 200_000

func elapsed(run contender) float64 {
	start := time.Now()
	run(loopIDs)
	return float64(time.Since(start)) / loopIDs
}

// processor counts all threads of the process, so also the work of waking a caller.
func processor(run contender) float64 {
	start := processorTime()
	run(loopIDs)
	return float64(processorTime()-start) / loopIDs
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
	times := make([]float64, 50)
	for i := range times {
		time.Sleep(time.Millisecond)
		start := time.Now()
		run(1)
		times[i] = float64(time.Since(start))
	}
	return median(times)
}

func rising(generate func() int64) contender {
	var last int64
	return func(count int) {
		for range count {
			id := generate()
			if id <= last {
				log.Fatalf("%d follows %d", id, last)
			}
			last = id
		}
	}
}

func distinct(generate func() [16]byte) contender {
	var last [16]byte
	return func(count int) {
		for range count {
			id := generate()
			if id == last {
				log.Fatalf("%x came twice", id)
			}
			last = id
		}
	}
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
