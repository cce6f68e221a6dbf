package idgen

import (
	"bytes"
	"context"
	"database/sql"
	"database/sql/driver"
	"encoding"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"
	"uuid"

	"idgen.invalid/idgen/internal/clock"
)

// checkForms sends an id through JSON, as a value and as a key, and through database/sql.
func checkForms[T interface {
	comparable
	driver.Valuer
	String() string
	IsZero() bool
	Compare(T) int
}](t *testing.T, id T) {
	t.Helper()
	equal(t, string(encode(id)), `"`+id.String()+`"`)
	equal(t, decode[T](t, encode(id)), id)

	value := must(id.Value())
	equal(t, driver.IsValue(value), true)
	for _, source := range []any{value, id.String(), []byte(id.String())} {
		var column sql.Null[T]
		equal(t, column.Scan(source), nil)
		equal(t, column.V, id)
	}
	var flagged T
	equal(t, any(&flagged).(flag.Value).Set(id.String()), nil)
	equal(t, flagged, id)
	equal(t, id.IsZero(), false)
	var zero T
	equal(t, zero.IsZero(), true)
	equal(t, [3]int{zero.Compare(id), id.Compare(id), id.Compare(zero)}, [3]int{-1, 0, 1})
	equal(t, decode[map[T]bool](t, encode(map[T]bool{id: true}))[id], true)
}

func TestPropEachFormReadsBack(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	for range 500 {
		checkForms(t, ID(random.Int64()))
		checkForms(t, AnyID(random.Uint64()))
		checkForms(t, UUID(fromWords(random.Uint64(), random.Uint64())))
		checkForms(t, ULID(fromWords(random.Uint64(), random.Uint64())))
		checkForms(t, BinaryUUID(fromWords(random.Uint64(), random.Uint64())))
		checkForms(t, BinaryULID(fromWords(random.Uint64(), random.Uint64())))
	}
}

func TestJSONMayHaveASmallNumberOrNull(t *testing.T) {
	id := decode[ID](t, []byte("9007199254740991"))
	equal(t, json.Unmarshal([]byte("null"), &id), nil)
	for _, text := range []string{`-1`, `1.5`, `1e3`, `""`, `"+1"`, `"null"`, `true`, `[1]`, `9223372036854775808`} {
		wraps(t, json.Unmarshal([]byte(text), &id), ErrInvalid)
	}
	equal(t, id, 9007199254740991)
}

func TestJSONRefusesANumberThatMayBeRounded(t *testing.T) {
	for _, target := range []any{new(ID), new(AnyID)} {
		for _, text := range []string{`9007199254740992`, `925803180261056500`} {
			wraps(t, json.Unmarshal([]byte(text), target), ErrInvalid)
		}
	}
}

func TestTextOrNumberReadsExactNumbers(t *testing.T) {
	for _, text := range []string{`794354201395228673`, `"794354201395228673"`} {
		stored := decode[TextOrNumber[ID]](t, []byte(text))
		equal(t, json.Unmarshal([]byte("null"), &stored), nil)
		equal(t, string(encode(stored)), `"794354201395228673"`)
	}
	equal(t, decode[TextOrNumber[AnyID]](t, []byte(`18446744073709551615`)).ID, 1<<64-1)

	for _, text := range []string{`-1`, `1.5`, `9.25e17`, `9223372036854775808`} {
		wraps(t, json.Unmarshal([]byte(text), new(TextOrNumber[ID])), ErrInvalid)
	}
}

func TestScanRefusesWhatIsNoID(t *testing.T) {
	for _, target := range []sql.Scanner{new(ID), new(AnyID), new(UUID), new(ULID), new(BinaryUUID), new(BinaryULID)} {
		for _, source := range []any{nil, int64(-1), 1.0, "", []byte("x"), time.Time{}} {
			wraps(t, target.Scan(source), ErrInvalid)
		}
	}
	wraps(t, new(ID).Scan(uint64(1<<63)), ErrInvalid)
}

func TestAULIDScansFromBinaryAndUUIDColumns(t *testing.T) {
	id := NewULID()
	for _, source := range []any{id[:], UUID(id).String(), strings.ToLower(id.String())} {
		var got ULID
		equal(t, got.Scan(source), nil)
		equal(t, got, id)
	}
}

func TestEach128BitTypeScansAStandardUUID(t *testing.T) {
	standard := uuid.NewV7()
	var id UUID
	var binaryID BinaryUUID
	var ulid ULID
	var binaryULID BinaryULID
	for _, target := range []sql.Scanner{&id, &binaryID, &ulid, &binaryULID} {
		equal(t, target.Scan(standard), nil)
	}
	equal(t, [4][16]byte{id, binaryID, ulid, binaryULID}, [4][16]byte{standard, standard, standard, standard})
}

func TestEachTypeAppendsItsString(t *testing.T) {
	for _, id := range []any{ID(5), AnyID(1 << 63), NewUUIDv7(), NewULID(), BinaryUUID(NewUUIDv7()), BinaryULID(NewULID())} {
		text := must(id.(encoding.TextAppender).AppendText([]byte("id=")))
		equal(t, string(text), fmt.Sprint("id=", id))
	}
}

func TestAGeneratorForTestsAdvancesWhenATickIsFull(t *testing.T) {
	ids := ForTest(1024 + 7)
	var id ID
	for range 4097 {
		id = must(ids.Generate(context.Background()))
	}
	equal(t, id.Time(), time.Date(2026, 1, 1, 0, 0, 0, 1e6, time.UTC))
	equal(t, id.Node(), 7)
	equal(t, ids.Close(), nil)
	_, err := ids.Generate(context.Background())
	wraps(t, err, ErrClosed)
}

func TestASignedTypeNeverGetsANegativeID(t *testing.T) {
	layout := Snowflake
	layout.Constant = 1 << 63
	_, err := ForTestAs[int64](layout, 0).Generate(context.Background())
	wraps(t, err, ErrRefused)
}

func TestNewIDsHaveTheirVersionAndTime(t *testing.T) {
	entropy.millis = 0 // other tests have moved the clock
	before := clock.Wall().Milliseconds()
	v7, _ := NewUUIDv7().Time()
	ulid := NewULID().Time()
	equal(t, before <= v7.UnixMilli() && !ulid.Before(v7) && ulid.UnixMilli() <= clock.Wall().Milliseconds(), true)

	// All other bits vary.
	var ones, zeros UUID
	for range 200 {
		for i, b := range NewUUIDv4() {
			ones[i] |= b
			zeros[i] |= ^b
		}
	}
	equal(t, ones.String(), "ffffffff-ffff-4fff-bfff-ffffffffffff")
	equal(t, zeros.String(), "ffffffff-ffff-bfff-7fff-ffffffffffff")
}

func TestIDsForAGivenTimeHaveItAndDiffer(t *testing.T) {
	for _, at := range []time.Time{time.UnixMilli(0), time.UnixMilli(1645557742123), time.UnixMilli(1<<48 - 1)} {
		uuid := must(NewUUIDv7At(at.Add(999 * time.Microsecond)))
		made, _ := uuid.Timestamp()
		equal(t, made, at.UTC())
		equal(t, uuid != must(NewUUIDv7At(at)), true)
		first, last, _ := UUIDv7Range(at, at.Add(1))
		equal(t, first.Compare(uuid) <= 0 && uuid.Compare(last) <= 0, true)

		ulid := must(NewULIDAt(at))
		equal(t, ulid.Time(), at.UTC())
		equal(t, ulid != must(NewULIDAt(at)), true)
	}
	for _, at := range []time.Time{{}, time.Unix(0, -1), time.UnixMilli(1 << 48)} {
		_, err := NewUUIDv7At(at)
		wraps(t, err, ErrInvalid)
		_, err = NewULIDAt(at)
		wraps(t, err, ErrInvalid)
	}
}

// RFC 9562, appendices A.1, A.5 and A.6.
func TestReferenceTimesOfUUIDs(t *testing.T) {
	for _, text := range []string{"C232AB00-9414-11EC-B3C8-9F6BDECED846", "1EC9414C-232A-6B00-B3C8-9F6BDECED846", "017F22E2-79B0-7CC3-98C4-DC0C0C07398F"} {
		made, _ := MustParseUUID(text).Timestamp()
		equal(t, made, time.Date(2022, 2, 22, 19, 22, 22, 0, time.UTC))
	}
	_, ok := NewUUIDv4().Timestamp()
	equal(t, ok, false)
}

func TestUUIDsAndULIDsRiseOverAllGoroutinesWhileTheClockGoesBack(t *testing.T) {
	defer clock.Shift(4 * time.Hour)
	for _, generate := range []func() [16]byte{func() [16]byte { return NewUUIDv7() }, func() [16]byte { return NewULID() }} {
		var seen sync.Map
		inParallel(2, func() {
			var last [16]byte
			for i := range 20_000 {
				if i == 10_000 {
					clock.Shift(-time.Hour)
				}
				id := generate()
				if _, isRepeated := seen.LoadOrStore(id, true); isRepeated || bytes.Compare(id[:], last[:]) <= 0 {
					t.Errorf("%x follows %x", id, last)
					return
				}
				last = id
			}
		})
	}
}

func TestAFullCounterCarriesIntoTheTime(t *testing.T) {
	source := randomSource{millis: 1 << 47, counter: 1<<counterBits - 1}
	millis, counter, _ := source.rising()
	equal(t, millis, 1<<47+1)
	equal(t, counter < 1<<(counterBits-1), true)
}

func TestACopyOfTheProcessGetsItsOwnRandomBits(t *testing.T) {
	// isShared copies a source, and reports whether both then give the same bits.
	isShared := func(later time.Duration, hook func()) bool {
		var original randomSource
		original.refresh(time.Hour)
		clone := randomSource{stream: original.stream, seededAt: original.seededAt, isSeeded: true, restores: original.restores}
		hook()
		original.refresh(time.Hour + later)
		clone.refresh(time.Hour + later)
		return original.stream.Uint64() == clone.stream.Uint64()
	}
	equal(t, isShared(0, func() {}), true)
	equal(t, isShared(0, AfterRestore), false)
	equal(t, isShared(seedLife, func() {}), false)
	equal(t, isShared(-seedLife, func() {}), false)
}

func inParallel(goroutines int, work func()) {
	var group sync.WaitGroup
	for range goroutines {
		group.Add(1)
		go func() {
			defer group.Done()
			work()
		}()
	}
	group.Wait()
}
