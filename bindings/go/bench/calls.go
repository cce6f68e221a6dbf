//go:build unix

package main

import (
	"cmp"
	"context"
	"encoding"
	"encoding/json/v2"
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"time"
	standard "uuid"

	"github.com/bwmarrin/snowflake"
	"github.com/google/uuid"
	"github.com/oklog/ulid/v2"
	"idgen.invalid/idgen"
)

const (
	turn = 10 * time.Millisecond
	keys = "000102030405060708090a0b0c0d0e0f"
)

// row is one of the calls in bindings/calls.json, on one kind of input.
type row struct {
	call, input string
	ours        contender
	peers       peers
}

type peers map[string]contender

// inputs has the same ids in each type that a call takes.
type inputs struct {
	times                            [samples]time.Time
	ids                              [samples]idgen.ID
	uuids                            [samples]idgen.UUID
	idTexts, uuidTexts, ulidTexts    [samples]string
	badIDs, badUUIDs, badULIDs       [samples]string
	prefixed, typeIDs, publicStrings [samples]string
	documents                        [samples][]byte
}

// compareCalls prints the CPU time of every call whose name matches, beside that of its best peer.
func compareCalls(chosen *regexp.Regexp) {
	ctx := context.Background()
	ids := must(idgen.OpenAs[int64](ctx, "roomy"))
	numbers := must(idgen.OpenSequence(ctx, "calls"))
	public := must(idgen.NewPublicIDs[idgen.ID]("order", keys))
	in := newInputs(public)

	fmt.Println("\n| call | input | idgen | best peer | its time | share of the limit |\n|---|---|--:|---|--:|--:|")
	printRows(chosen, slices.Concat(generatorRows(ctx, ids, in), textRows(in), fieldRows(in), prefixedRows(public, in), sequenceRows(ctx, numbers)))

	// This call ends every lease, so it cannot take turns with the others.
	_, _ = ids.Close(), numbers.Close()
	printRows(chosen, []row{{"after_restore", "", kept(func(int) bool { idgen.AfterRestore(); return true }), nil}})
}

func newInputs(public *idgen.PublicIDs[idgen.ID]) *inputs {
	spoiled := func(text string) string { return text[:len(text)-1] + "!" }
	in := new(inputs)
	for i := range samples {
		in.times[i] = time.UnixMilli(1_700_000_000_000 + int64(i)*987_654_321)
		in.ids[i] = idgen.ID(1_541_815_603_606_036_480 + int64(i)*987_654_321_987)
		in.uuids[i] = must(idgen.NewUUIDv7At(in.times[i]))

		in.idTexts[i] = in.ids[i].String()
		in.uuidTexts[i] = in.uuids[i].String()
		in.ulidTexts[i] = idgen.ULID(in.uuids[i]).String()
		in.badIDs[i] = spoiled(in.idTexts[i])
		in.badUUIDs[i] = spoiled(in.uuidTexts[i])
		in.badULIDs[i] = spoiled(in.ulidTexts[i])

		in.prefixed[i] = must(idgen.FormatPrefixed("order", in.ids[i]))
		in.typeIDs[i] = must(idgen.FormatPrefixed("user", in.uuids[i]))
		in.publicStrings[i] = must(public.Encode(in.ids[i]))
		in.documents[i] = []byte(`"` + in.idTexts[i] + `"`)
	}
	return in
}

func generatorRows(ctx context.Context, ids *idgen.Generator[int64], in *inputs) []row {
	open := func() *idgen.Generator[idgen.ID] { return must(idgen.OpenFixed(7)) }
	return []row{
		{"open", "a fixed node id, with close", kept(func(int) error { return open().Close() }), nil},
		{"close", "a test generator", kept(func(int) error { return idgen.ForTest(0).Close() }), nil},
		{"for_test", "", kept(func(int) any { return idgen.ForTest(0) }), nil},
		{"generate", "snowflake", kept(func(int) int64 { return must(ids.Generate(ctx)) }), nil},
		{"health", "", kept(func(int) idgen.Health { return ids.Health() }), nil},
		{"scheme", "", kept(func(int) idgen.Layout { return ids.Layout() }), nil},
		{"metrics", "", kept(func(int) string { return idgen.Metrics() }), nil},
		{"prometheus_metrics", "", kept(func(int) string { return idgen.PrometheusMetrics() }), nil},
		{"uuid4", "", kept(func(int) idgen.UUID { return idgen.NewUUIDv4() }), peers{
			"uuid": kept(func(int) standard.UUID { return standard.NewV4() }),
			google: kept(func(int) uuid.UUID { return uuid.New() }),
		}},
		{"uuid7", "", kept(func(int) idgen.UUID { return idgen.NewUUIDv7() }), peers{
			"uuid": kept(func(int) standard.UUID { return standard.NewV7() }),
			google: kept(func(int) uuid.UUID { return must(uuid.NewV7()) }),
		}},
		{"ulid", "", kept(func(int) idgen.ULID { return idgen.NewULID() }), peers{
			oklog: kept(func(int) ulid.ULID { return ulid.Make() }),
		}},
		{"at", "ULID", kept(func(i int) idgen.ULID { return must(idgen.NewULIDAt(in.times[i])) }), peers{
			oklog: kept(func(i int) ulid.ULID { return ulid.MustNewDefault(in.times[i]) }),
		}},
		{"uuid_of_name", "", kept(func(i int) idgen.UUID { return idgen.NewUUIDv5(idgen.NamespaceDNS, in.ulidTexts[i]) }), peers{
			google: kept(func(i int) uuid.UUID { return uuid.NewSHA1(uuid.NameSpaceDNS, []byte(in.ulidTexts[i])) }),
		}},
	}
}

func textRows(in *inputs) []row {
	var ourID idgen.TextOrNumber[idgen.ID]
	var theirID snowflake.ID
	return []row{
		parseRow("UUID", &in.uuidTexts, idgen.ParseUUID, uuidParsers),
		parseRow("bad UUID", &in.badUUIDs, idgen.ParseUUID, uuidParsers),
		parseRow("ULID", &in.ulidTexts, idgen.ParseULID, ulidParsers),
		parseRow("bad ULID", &in.badULIDs, idgen.ParseULID, ulidParsers),
		parseRow("snowflake", &in.idTexts, idgen.ParseID, snowflakeParsers),
		parseRow("bad snowflake", &in.badIDs, idgen.ParseID, snowflakeParsers),
		{"parse", "`TextOrNumber` in json/v2", kept(func(i int) error { return json.Unmarshal(in.documents[i], &ourID) }), peers{
			bwmarrin: kept(func(i int) error { return json.Unmarshal(in.documents[i], &theirID) }),
		}},
		{"format", "UUID", kept(func(i int) string { return in.uuids[i].String() }), peers{
			"uuid": kept(func(i int) string { return standard.UUID(in.uuids[i]).String() }),
			google: kept(func(i int) string { return uuid.UUID(in.uuids[i]).String() }),
		}},
		{"format", "ULID", kept(func(i int) string { return idgen.ULID(in.uuids[i]).String() }), peers{
			oklog: kept(func(i int) string { return ulid.ULID(in.uuids[i]).String() }),
		}},
		{"format", "snowflake", kept(func(i int) string { return in.ids[i].String() }), peers{
			"strconv": kept(func(i int) string { return strconv.FormatInt(int64(in.ids[i]), 10) }),
		}},
		{"to_bytes", "UUID", kept(func(i int) []byte { return must(idgen.BinaryUUID(in.uuids[i]).MarshalBinary()) }), peers{
			google: kept(func(i int) []byte { return must(uuid.UUID(in.uuids[i]).MarshalBinary()) }),
		}},
		{"from_bytes", "UUID", unmarshalling(new(idgen.BinaryUUID), in), peers{google: unmarshalling(new(uuid.UUID), in)}},
	}
}

func fieldRows(in *inputs) []row {
	type fields struct {
		time           time.Time
		node, sequence uint64
	}
	theirTime := func(i int) time.Time { return time.UnixMilli(snowflake.ID(in.ids[i]).Time()).UTC() }
	return []row{
		{"time_of", "UUIDv7", kept(func(i int) time.Time { made, _ := in.uuids[i].Time(); return made }), peers{
			google: kept(func(i int) time.Time { return time.Unix(uuid.UUID(in.uuids[i]).Time().UnixTime()).UTC() }),
		}},
		{"time_of", "ULID", kept(func(i int) time.Time { return idgen.ULID(in.uuids[i]).Time() }), peers{
			oklog: kept(func(i int) time.Time { return ulid.ULID(in.uuids[i]).Timestamp().UTC() }),
		}},
		{"time_of", "snowflake", kept(func(i int) time.Time { return in.ids[i].Time() }), peers{bwmarrin: kept(theirTime)}},
		{"inspect", "any layout", kept(func(i int) fields {
			id := idgen.AnyID(in.ids[i])
			return fields{idgen.Twitter.Time(id), idgen.Twitter.Node(id), idgen.Twitter.Sequence(id)}
		}), peers{bwmarrin: kept(func(i int) fields {
			id := snowflake.ID(in.ids[i])
			return fields{time.UnixMilli(id.Time()).UTC(), uint64(id.Node()), uint64(id.Step())}
		})}},
		{"between", "snowflake", kept(func(i int) idgen.ID { _, last, _ := idgen.IDRange(in.times[0], in.times[i]); return last }), nil},
	}
}

func prefixedRows(public *idgen.PublicIDs[idgen.ID], in *inputs) []row {
	return []row{
		{"format_prefixed", "", kept(func(i int) string { return must(idgen.FormatPrefixed("order", in.ids[i])) }), nil},
		{"parse_prefixed", "", kept(func(i int) idgen.ID { return must(idgen.ParsePrefixed[idgen.ID](in.prefixed[i], "order")) }), nil},
		{"parse_prefixed", "bad", kept(func(i int) error { _, err := idgen.ParsePrefixed[idgen.ID](in.prefixed[i], "user"); return err }), nil},
		{"typeid", "", kept(func(i int) string { return must(idgen.FormatPrefixed("user", in.uuids[i])) }), nil},
		{"parse_typeid", "", kept(func(i int) idgen.UUID { _, id, _ := idgen.ParseTypeID(in.typeIDs[i]); return id }), nil},
		{"public_open", "", kept(func(int) any { return must(idgen.NewPublicIDs[idgen.ID]("order", keys)) }), nil},
		{"public_encode", "", kept(func(i int) string { return must(public.Encode(in.ids[i])) }), nil},
		{"public_decode", "", parsing(&in.publicStrings, public.Decode), nil},
		{"public_decode", "bad", parsing(&in.prefixed, public.Decode), nil},
	}
}

func sequenceRows(ctx context.Context, numbers *idgen.Sequence) []row {
	open := func() *idgen.Sequence { return must(idgen.OpenSequence(ctx, "calls")) }
	return []row{
		{"sequence_open", "with close", kept(func(int) error { return open().Close() }), nil},
		{"sequence_close", "with open and a number", kept(func(int) error {
			other := open()
			must(other.Take(ctx))
			return other.Close()
		}), nil},
		{"sequence_next", "", kept(func(int) int64 { return must(numbers.Take(ctx)) }), nil},
		{"sequence_take", "1,000 numbers", kept(func(int) []int64 { return must(numbers.TakeBatch(ctx, 1000)) }), nil},
		{"sequence_take_text", "", kept(func(int) string { return must(numbers.TakeText(ctx)) }), nil},
	}
}

func parseRow[T any](input string, texts *[samples]string, parse func(string) (T, error), others func(*[samples]string) peers) row {
	return row{"parse", input, parsing(texts, parse), others(texts)}
}

func uuidParsers(texts *[samples]string) peers {
	return peers{"uuid": parsing(texts, standard.Parse), google: parsing(texts, uuid.Parse)}
}

func ulidParsers(texts *[samples]string) peers { return peers{oklog: parsing(texts, ulid.ParseStrict)} }

func snowflakeParsers(texts *[samples]string) peers {
	return peers{bwmarrin: parsing(texts, snowflake.ParseString)}
}

func parsing[T any](texts *[samples]string, parse func(string) (T, error)) contender {
	return kept(func(i int) error { _, err := parse(texts[i]); return err })
}

func unmarshalling(target encoding.BinaryUnmarshaler, in *inputs) contender {
	return kept(func(i int) error { return target.UnmarshalBinary(in.uuids[i][:]) })
}

// kept repeats a call, and stores each result so that the compiler must compute it.
func kept[T any](call func(sample int) T) contender {
	results := new([samples]T)
	return func(count int) {
		for i := range count {
			results[i%samples] = call(i % samples)
		}
	}
}

// timings has the nanoseconds per call of one contender, in each round so far.
type timings struct {
	name  string
	run   contender
	count int
	nanos []float64
}

// newTimings finds how many calls fill a turn.
func newTimings(name string, run contender) *timings {
	t := &timings{name: name, run: run, count: 1}
	for t.cpuTime() < turn {
		t.count *= 2
	}
	return t
}

// cpuTime runs one turn. It counts all threads, and so the garbage collector too.
func (t *timings) cpuTime() time.Duration {
	runtime.GC() // so that a turn pays only for its own garbage
	start := processorTime()
	t.run(t.count)
	return time.Duration(processorTime() - start)
}

// printRows measures the rows whose calls match. All contenders take turns in each round.
func printRows(chosen *regexp.Regexp, rows []row) {
	rows = slices.DeleteFunc(rows, func(r row) bool { return !chosen.MatchString(r.call) })
	all := make([][]*timings, len(rows))
	for i, r := range rows {
		all[i] = []*timings{newTimings("idgen", r.ours)}
		for name, run := range r.peers {
			all[i] = append(all[i], newTimings(name, run))
		}
	}

	for range *rounds {
		for _, t := range slices.Concat(all...) {
			t.nanos = append(t.nanos, float64(t.cpuTime())/float64(t.count))
		}
	}

	for i, r := range rows {
		ours := median(all[i][0].nanos)
		beside := " | |"
		if others := all[i][1:]; len(others) > 0 {
			best := slices.MinFunc(others, func(a, b *timings) int { return cmp.Compare(median(a.nanos), median(b.nanos)) })
			beside = fmt.Sprintf("%s | %.1f | %.2f", best.name, median(best.nanos), ours/median(best.nanos))
		}
		fmt.Printf("| `%s` | %s | %.1f | %s |\n", r.call, r.input, ours, beside)
	}
}
