package idgen

import (
	"bytes"
	"context"
	"database/sql"
	"database/sql/driver"
	"encoding/json"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"idgen.invalid/idgen/internal/clock"
)

// checkForms sends an id through JSON, as a value and as a key, and through database/sql.
func checkForms[T interface {
	comparable
	driver.Valuer
	String() string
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
	equal(t, decode[map[T]bool](t, encode(map[T]bool{id: true}))[id], true)
}

func TestPropEachFormReadsBack(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	for range 500 {
		checkForms(t, ID(random.Int64()))
		checkForms(t, AnyID(random.Uint64()))
		checkForms(t, UUID(fromWords(random.Uint64(), random.Uint64())))
		checkForms(t, ULID(fromWords(random.Uint64(), random.Uint64())))
	}
}

func TestJSONMayHaveANumberOrNull(t *testing.T) {
	id := decode[ID](t, []byte("794354201395228673"))
	equal(t, json.Unmarshal([]byte("null"), &id), nil)
	for _, text := range []string{`-1`, `1.5`, `1e3`, `""`, `"+1"`, `"null"`, `true`, `[1]`, `9223372036854775808`} {
		wraps(t, json.Unmarshal([]byte(text), &id), ErrInvalid)
	}
	equal(t, id, 794354201395228673)
}

func TestScanRefusesWhatIsNoID(t *testing.T) {
	for _, target := range []sql.Scanner{new(ID), new(AnyID), new(UUID), new(ULID)} {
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

func TestWrongTextsOf128BitsAreRefused(t *testing.T) {
	for _, text := range []string{"017f22e2-79b0-7cc3-98c4-dc0c0c07398", "017f22e2-79b0-7cc3-98c4+dc0c0c07398f", "017f22e2-79b0-7cc3-98c4-dc0c0c07398g"} {
		_, err := ParseUUID(text)
		wraps(t, err, ErrInvalid)
	}
	for _, text := range []string{"01ARZ3NDEKTSV4RRFFQ69G5FA", "01ARZ3NDEKTSV4RRFFQ69G5FAU", "01ARZ3NDEKTSV4RRFFQ69G5Fü"} {
		_, err := ParseULID(text)
		wraps(t, err, ErrInvalid)
	}
	equal(t, must(ParseULID("Oi0000000000000000000000lo")).String(), "01000000000000000000000010")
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
