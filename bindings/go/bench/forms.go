//go:build unix

package main

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"log"
	"math/rand/v2"

	"github.com/bwmarrin/snowflake"
	"github.com/google/uuid"
	"github.com/oklog/ulid/v2"
	"idgen.invalid/idgen"
)

// The calls take turns with this many ids, so that the processor cannot learn one text.
const samples = 256

// forms has the calls that read and write one type of id in SQL and JSON. A type may lack the scans.
type forms struct{ scanText, scanBytes, marshal, unmarshal contender }

func formComparisons() (comparisons []comparison) {
	var numbers, uuids, ulids [samples]string
	for i := range samples {
		numbers[i] = idgen.ID(1<<59 + rand.Int64N(1<<58)).String()
		uuids[i] = idgen.NewUUIDv4().String()
		ulids[i] = idgen.ULID(idgen.NewUUIDv4()).String()
	}
	add := func(name, peerName string, ours, peer forms) {
		for _, c := range []comparison{
			{name: "`%s.Scan` of text", ours: ours.scanText, peer: peer.scanText},
			{name: "`%s.Scan` of 16 bytes", ours: ours.scanBytes, peer: peer.scanBytes},
			{name: "`%s` to JSON", ours: ours.marshal, peer: peer.marshal},
			{name: "`%s` from JSON", ours: ours.unmarshal, peer: peer.unmarshal},
		} {
			if c.peer != nil {
				comparisons = append(comparisons, comparison{fmt.Sprintf(c.name, name), peerName, elapsed(shortLoop), c.ours, c.peer})
			}
		}
	}
	add("ID", bwmarrin, formsOf(&numbers, idgen.ParseID), formsOf(&numbers, snowflake.ParseString))
	add("UUID", google, formsOf(&uuids, idgen.ParseUUID), formsOf(&uuids, uuid.Parse))
	add("ULID", oklog, formsOf(&ulids, idgen.ParseULID), formsOf(&ulids, ulid.ParseStrict))
	return comparisons
}

func formsOf[T interface {
	comparable
	fmt.Stringer
}](texts *[samples]string, parse func(string) (T, error)) forms {
	var ids [samples]T
	var documents [samples][]byte
	var textColumns, byteColumns [samples]any
	for i, text := range texts {
		ids[i] = must(parse(text))
		documents[i] = []byte(`"` + text + `"`)
		textColumns[i] = text
		if wide, err := idgen.ParseULID(text); err == nil {
			byteColumns[i] = wide[:]
		}
	}
	target := new(T)
	all := forms{
		marshal:   each(func(i int) bool { return string(must(json.Marshal(&ids[i]))) == string(documents[i]) }),
		unmarshal: each(func(i int) bool { return json.Unmarshal(documents[i], target) == nil && *target == ids[i] }),
	}
	if scanner, ok := any(target).(sql.Scanner); ok {
		all.scanText = each(func(i int) bool { return scanner.Scan(textColumns[i]) == nil && *target == ids[i] })
		all.scanBytes = each(func(i int) bool { return scanner.Scan(byteColumns[i]) == nil && *target == ids[i] })
	}
	return all
}

func each(isRight func(sample int) bool) contender {
	return func(count int) {
		for i := range count {
			if !isRight(i % samples) {
				log.Fatalf("sample %d gives a wrong result", i%samples)
			}
		}
	}
}
