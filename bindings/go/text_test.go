package idgen

import (
	"database/sql"
	"encoding"
	"flag"
	"fmt"
	"strings"
	"testing"
)

// texts is testdata/texts.json, against which the Rust command is tested too.
type texts struct {
	Differences map[string]string
	Cases       []struct {
		Scheme, Text string
		Prints       string // empty if the text is refused
		OnlyCommand  string `json:"only_command"`
	}
}

type readable interface {
	flag.Value
	sql.Scanner
	encoding.TextUnmarshaler
}

func TestReferenceTexts(t *testing.T) {
	file := readJSON[texts](t, "testdata/texts.json")
	equal(t, len(file.Cases) > 80, true)
	for _, c := range file.Cases {
		want := c.Prints
		if c.OnlyCommand != "" {
			equal(t, file.Differences[c.OnlyCommand] != "", true)
			want = ""
		}
		for i, read := range []func(readable) error{
			func(id readable) error { return id.Set(c.Text) },
			func(id readable) error { return id.Scan(c.Text) },
			func(id readable) error { return id.UnmarshalText([]byte(c.Text)) },
		} {
			for _, id := range newIDs(c.Scheme) {
				zero := id.String()
				if err := read(id); want == "" {
					wraps(t, err, ErrInvalid)
					equal(t, id.String(), zero)
				} else if err != nil || id.String() != want {
					t.Errorf("reader %d of %T gives %v and the error %v for %q", i, id, id, err, c.Text)
				}
			}
		}
	}
}

func newIDs(scheme string) []readable {
	switch scheme {
	case "snowflake":
		return []readable{new(ID)}
	case "discord":
		return []readable{new(AnyID)}
	case "uuid":
		return []readable{new(UUID), new(BinaryUUID)}
	case "ulid":
		return []readable{new(ULID), new(BinaryULID)}
	}
	panic("no type for the scheme " + scheme)
}

func TestEachPlaceOfATextTakesOnlyItsCharacters(t *testing.T) {
	const hex = "0123456789abcdefABCDEF"
	for _, c := range []struct{ scheme, text, first, other string }{
		{"snowflake", "100000000000000000", "0123456789", "0123456789"},
		{"uuid", "00000000-0000-0000-0000-000000000000", hex, hex},
		{"uuid", "00000000000000000000000000000000", hex, hex},
		{"ulid", "00000000000000000000000000", "01234567ILOilo", "0123456789ABCDEFGHIJKLMNOPQRSTVWXYZabcdefghijklmnopqrstvwxyz"},
	} {
		id := newIDs(c.scheme)[0]
		for place := range c.text {
			allowed := c.other
			if place == 0 {
				allowed = c.first
			} else if c.text[place] == '-' {
				allowed = "-"
			}
			text := []byte(c.text)
			for character := range 256 {
				text[place] = byte(character)
				if isRead := id.UnmarshalText(text) == nil; isRead != (strings.IndexByte(allowed, text[place]) >= 0) {
					t.Errorf("%q is read as a %s: %v", text, c.scheme, isRead)
				}
			}
		}
	}
}

func TestReadingAnIDAllocatesNothing(t *testing.T) {
	for scheme, id := range map[string]fmt.Stringer{"snowflake": ID(1 << 62), "discord": AnyID(1<<64 - 1), "uuid": NewUUIDv7(), "ulid": NewULID()} {
		target := newIDs(scheme)[0]
		text := id.String()
		sources := []any{text, []byte(text)}
		equal(t, testing.AllocsPerRun(10, func() {
			equal(t, target.Set(text), nil)
			for _, source := range sources {
				equal(t, target.Scan(source), nil)
			}
		}), 0)
	}
}

func TestMustParsePanicsWithTheError(t *testing.T) {
	defer func() {
		err, _ := recover().(error)
		wraps(t, err, ErrInvalid)
	}()
	equal(t, MustParseAnyID("7").Uint64(), 7)
	MustParseID("-5")
}
