//go:build unix

package main

import (
	"context"
	"log"
	standard "uuid"

	"github.com/bwmarrin/snowflake"
	"github.com/google/uuid"
	"github.com/oklog/ulid/v2"
	"idgen.invalid/idgen"
)

const (
	bwmarrin = "bwmarrin/snowflake"
	google   = "google/uuid"
	oklog    = "oklog/ulid"
)

func generatorComparisons() (comparisons []comparison, closeAll func()) {
	ctx := context.Background()
	borrowed := must(idgen.OpenAs[int64](ctx, "roomy"))
	fixed := must(idgen.OpenFixedAs[int64](borrowed.Layout(), 1))
	full := must(idgen.OpenFixedAs[int64](idgen.Snowflake, 1))
	fullPeer := must(snowflake.NewNode(1))
	snowflake.NodeBits = 4
	snowflake.StepBits = 18
	roomyPeer := must(snowflake.NewNode(1))

	oursBorrowed := rising(func() int64 { return must(borrowed.Generate(ctx)) })
	oursFixed := rising(func() int64 { return must(fixed.Generate(ctx)) })
	oursFull := rising(func() int64 { return must(full.Generate(ctx)) })
	peerRoomy := rising(func() int64 { return int64(roomyPeer.Generate()) })
	peerFull := rising(func() int64 { return int64(fullPeer.Generate()) })
	oursV7 := distinct(func() [16]byte { return idgen.NewUUIDv7() })
	peerV7 := distinct(func() [16]byte { return must(uuid.NewV7()) })
	standardV7 := distinct(func() [16]byte { return standard.NewV7() })
	oursV4 := distinct(func() [16]byte { return idgen.NewUUIDv4() })
	peerV4 := distinct(func() [16]byte { return uuid.New() })
	oursULID := distinct(func() [16]byte { return idgen.NewULID() })
	peerULID := distinct(func() [16]byte { return ulid.Make() })
	tight := elapsed(shortLoop)
	comparisons = []comparison{
		{"snowflake, fixed, tight loop", bwmarrin, tight, oursFixed, peerRoomy},
		{"snowflake, borrowed, tight loop", bwmarrin, tight, oursBorrowed, peerRoomy},
		{"snowflake, fixed, 1,000 a second", bwmarrin, paced, oursFixed, peerRoomy},
		{"snowflake, borrowed, 1,000 a second", bwmarrin, paced, oursBorrowed, peerRoomy},
		{"snowflake, full layout", bwmarrin, elapsed(longLoop), oursFull, peerFull},
		{"snowflake, full layout, processor time", bwmarrin, processor, oursFull, peerFull},
		{"`NewUUIDv7`, tight loop", google, tight, oursV7, peerV7},
		{"`NewUUIDv7`, 1,000 a second", google, paced, oursV7, peerV7},
		{"`NewUUIDv7`, tight loop", "the standard library", tight, oursV7, standardV7},
		{"`NewUUIDv7`, 1,000 a second", "the standard library", paced, oursV7, standardV7},
		{"`NewUUIDv4`, tight loop", google, tight, oursV4, peerV4},
		{"`NewULID`, tight loop", oklog, tight, oursULID, peerULID},
	}
	return comparisons, func() {
		for _, ids := range []*idgen.Generator[int64]{borrowed, fixed, full} {
			_ = ids.Close()
		}
	}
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
