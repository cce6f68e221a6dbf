package idgen

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"math/rand/v2"
	"testing"
	"time"
)

// vectors are those of the Rust library and the other packages.
type vectors struct {
	Repeatable []struct {
		Scheme string
		Seed   uint64
		IDs    []struct{ Number, Text string }
	}
	Inspect []struct {
		Scheme, Text, Node, Sequence string
		Millis                       *int64 `json:"unix_ms"`
	}
	Invalid []struct{ Scheme, Text string }
}

var layouts = map[string]Layout{
	"snowflake":    Snowflake,
	"twitter":      Twitter,
	"sonyflake":    Sonyflake,
	"sonyflake-v2": SonyflakeV2,
	"discord":      {Epoch: time.UnixMilli(1420070400000), Tick: time.Millisecond, TickMask: 1<<64 - 1<<22, NodeMask: 0x3ff000, SequenceMask: 0xfff},
}

func equal[T comparable](t *testing.T, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func wraps(t *testing.T, err error, targets ...error) {
	t.Helper()
	for _, target := range targets {
		if !errors.Is(err, target) {
			t.Errorf("got the error %v, want %v", err, target)
		}
	}
}

func TestReferenceGeneratorsForTests(t *testing.T) {
	checked := 0
	for _, vector := range readJSON[vectors](t, "../vectors.json").Repeatable {
		if layout, ok := layouts[vector.Scheme]; ok {
			checked++
			ids := ForTestAs[AnyID](layout, vector.Seed)
			for _, want := range vector.IDs {
				equal(t, must(ids.Generate(context.Background())).String(), want.Text)
			}
		}
	}
	equal(t, checked, len(layouts))
}

func TestReferenceTextsOf128Bits(t *testing.T) {
	checked := 0
	for _, vector := range readJSON[vectors](t, "../vectors.json").Repeatable {
		for _, want := range vector.IDs {
			var bytes [16]byte
			number, _ := new(big.Int).SetString(want.Number, 10)
			number.FillBytes(bytes[:])
			switch vector.Scheme {
			case "ulid":
				equal(t, ULID(bytes).String(), want.Text)
				equal(t, must(ParseULID(want.Text)), bytes)
			case "uuid-v1", "uuid-v4", "uuid-v6", "uuid-v7":
				equal(t, UUID(bytes).String(), want.Text)
				equal(t, must(ParseUUID(want.Text)), bytes)
				equal(t, fmt.Sprint("uuid-v", UUID(bytes).Version()), vector.Scheme)
			default:
				continue
			}
			checked++
		}
	}
	equal(t, checked >= 15, true)
}

func TestReferenceParts(t *testing.T) {
	checked := 0
	for _, want := range readJSON[vectors](t, "../vectors.json").Inspect {
		switch layout, ok := layouts[want.Scheme]; {
		case ok:
			id := must(ParseAnyID(want.Text))
			equal(t, layout.Time(id).UnixMilli(), *want.Millis)
			equal(t, fmt.Sprint(layout.Node(id)), want.Node)
			equal(t, fmt.Sprint(layout.Sequence(id)), want.Sequence)
		case want.Scheme == "ulid":
			equal(t, must(ParseULID(want.Text)).Time().UnixMilli(), *want.Millis)
		case want.Scheme == "uuid-v7":
			made, _ := must(ParseUUID(want.Text)).Time()
			equal(t, made.UnixMilli(), *want.Millis)
		case want.Scheme == "uuid-v1" || want.Scheme == "uuid-v4":
			_, hasTime := must(ParseUUID(want.Text)).Time()
			equal(t, hasTime, false)
		default:
			continue
		}
		checked++
	}
	equal(t, checked >= 7, true)
}

func TestReferenceInvalidTexts(t *testing.T) {
	checked := 0
	for _, vector := range readJSON[vectors](t, "../vectors.json").Invalid {
		var err error
		switch vector.Scheme {
		case "snowflake":
			_, err = ParseID(vector.Text)
		case "discord":
			_, err = ParseAnyID(vector.Text)
		case "ulid":
			_, err = ParseULID(vector.Text)
		default:
			continue
		}
		wraps(t, err, ErrInvalid)
		checked++
	}
	equal(t, checked >= 6, true)
}

func TestPropDepositAndExtractAgreeWithALoopOverBits(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	masks := []uint64{0, 1, 1 << 63, 1<<64 - 1}
	for range 5000 {
		masks = append(masks, random.Uint64(), random.Uint64()|random.Uint64()|random.Uint64())
	}
	for _, mask := range masks {
		value := random.Uint64() & greatest(mask)
		var want uint64
		rest := value
		for bit := range 64 {
			if mask>>bit&1 == 1 {
				want |= rest & 1 << bit
				rest >>= 1
			}
		}
		equal(t, deposit(value, mask), want)
		equal(t, extract(want|^mask, mask), value)
	}
}

func TestALayoutMayLastLongerThanADuration(t *testing.T) {
	equal(t, tiny.Time(1<<63-1).UnixMilli(), 1<<51-1)
}
