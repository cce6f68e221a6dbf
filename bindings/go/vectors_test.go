//go:build checkout

// These tests read a file of the repository that a downloaded module lacks: scripts/test go.

package idgen

import (
	"context"
	"fmt"
	"math/big"
	"testing"
	"time"
	"uuid"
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
	Between []struct {
		Scheme      string
		From        int64 `json:"from_ms"`
		To          int64 `json:"to_ms"`
		First, Last *string
	}
	Names []struct {
		Version               int
		Namespace, Name, Text string
	}
	Invalid         []struct{ Scheme, Text string }
	Prefixed        []prefixedVector
	InvalidPrefixed []prefixedVector `json:"invalid_prefixed"`
	TypeIDs         []struct{ Prefix, UUID, Text string }
	Public          []prefixedVector
	InvalidPublic   []prefixedVector `json:"invalid_public"`
}

// prefixedVector is a prefixed id, which has a Number, or a public id, which has Keys and an ID.
type prefixedVector struct{ Scheme, Prefix, Text, Number, Keys, ID string }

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
			made, hasTime := must(ParseUUID(want.Text)).Timestamp()
			equal(t, hasTime, want.Millis != nil)
			equal(t, !hasTime || made.UnixMilli() == *want.Millis, true)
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

func TestReferenceRanges(t *testing.T) {
	all := readJSON[vectors](t, "../vectors.json").Between
	equal(t, len(all) >= 3, true)
	for _, want := range all {
		from, to := time.UnixMilli(want.From), time.UnixMilli(want.To)
		var first, last big.Int
		if want.Scheme == "ulid" {
			least, most, err := ULIDRange(from, to)
			equal(t, err, nil)
			first.SetBytes(least[:])
			last.SetBytes(most[:])
		} else {
			least, most, err := layouts[want.Scheme].Range(from, to)
			equal(t, err, nil)
			first.SetUint64(least.Uint64())
			last.SetUint64(most.Uint64())
		}
		if want.First == nil {
			equal(t, first.Cmp(&last), 1)
			continue
		}
		equal(t, first.String(), *want.First)
		equal(t, last.String(), *want.Last)
	}
}

func TestReferenceUUIDsOfNames(t *testing.T) {
	checked := 0
	for _, want := range readJSON[vectors](t, "../vectors.json").Names {
		if want.Version != 5 {
			continue
		}
		namespace := NamespaceDNS
		if want.Namespace != "dns" {
			namespace = MustParseUUID(want.Namespace)
		}
		equal(t, NewUUIDv5(namespace, want.Name).String(), want.Text)
		checked++
	}
	equal(t, checked >= 2, true)
}

// prefixedCalls has the calls for the type that holds a scheme's ids. Each reads a vector's text, and
// returns the id and the text that it writes for that id.
type prefixedCalls struct {
	prefixed func(prefixedVector) (number, text string, err error)
	public   func(prefixedVector) (id, text string, err error)
}

var prefixedCallsOf = map[string]prefixedCalls{
	"snowflake": prefixedCallsFor[ID](),
	"twitter":   prefixedCallsFor[int64](),
	"discord":   prefixedCallsFor[AnyID](),
	"number":    prefixedCallsFor[uint64](),
	"uuid-v7":   prefixedCallsFor[uuid.UUID](),
	"ulid":      prefixedCallsFor[ULID](),
}

func prefixedCallsFor[T Bits]() prefixedCalls {
	return prefixedCalls{
		prefixed: func(vector prefixedVector) (string, string, error) {
			id, err := ParsePrefixed[T](vector.Text, vector.Prefix)
			if err != nil {
				return "", "", err
			}
			number := must(widen(id))
			return new(big.Int).SetBytes(number[:]).String(), must(FormatPrefixed(vector.Prefix, id)), nil
		},
		public: func(vector prefixedVector) (string, string, error) {
			ids := must(NewPublicIDs[T](vector.Prefix, vector.Keys))
			id, err := ids.Decode(vector.Text)
			return fmt.Sprint(id), must(ids.Encode(id)), err
		},
	}
}

func TestReferencePrefixedIDs(t *testing.T) {
	all := readJSON[vectors](t, "../vectors.json")
	equal(t, len(all.Prefixed) > 0 && len(all.InvalidPrefixed) > 0, true)
	for _, want := range all.Prefixed {
		number, text, err := prefixedCallsOf[want.Scheme].prefixed(want)
		equal(t, err, nil)
		equal(t, number, want.Number)
		equal(t, text, want.Text)
	}
	for _, vector := range all.InvalidPrefixed {
		_, _, err := prefixedCallsOf[vector.Scheme].prefixed(vector)
		wraps(t, err, ErrInvalid)
	}
}

func TestReferenceTypeIDs(t *testing.T) {
	all := readJSON[vectors](t, "../vectors.json").TypeIDs
	equal(t, len(all) > 0, true)
	for _, want := range all {
		prefix, id, err := ParseTypeID(want.Text)
		equal(t, err, nil)
		equal(t, prefix, want.Prefix)
		equal(t, id.String(), want.UUID)
		equal(t, must(FormatPrefixed(prefix, id)), want.Text)
	}
}

func TestReferencePublicIDs(t *testing.T) {
	all := readJSON[vectors](t, "../vectors.json")
	equal(t, len(all.Public) > 0 && len(all.InvalidPublic) > 0, true)
	for _, want := range all.Public {
		id, text, err := prefixedCallsOf[want.Scheme].public(want)
		equal(t, err, nil)
		equal(t, id, want.ID)
		equal(t, text, want.Text)
	}
	for _, vector := range all.InvalidPublic {
		_, _, err := prefixedCallsOf[vector.Scheme].public(vector)
		equal(t, err, errPublicID)
	}
}
