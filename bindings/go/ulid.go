package idgen

import (
	"bytes"
	"database/sql/driver"
	"time"
	"uuid"
)

// ULID is a 128-bit id whose 26-character string sorts by time. In SQL it is a string. For binary
// columns and encodings, such as those of oklog/ulid, use [BinaryULID].
type ULID [16]byte

// NewULID returns a ULID that is greater than all earlier ones from this process. It consists of
// the millisecond, a counter with a random start, and 54 random bits.
func NewULID() ULID {
	millis, counter, random := entropy.rising()
	return fromWords(millis<<16|counter>>10, counter<<54|random>>10)
}

// NewULIDAt returns a ULID with the given time, for example for an existing row. Its other 80 bits
// are random, so ULIDs within one millisecond are unordered. The time must be in the years 1970 to
// 10889.
func NewULIDAt(at time.Time) (ULID, error) {
	high, low, err := randomAt(at)
	return fromWords(high, low), err
}

// ParseULID parses a 26-character ULID, ignoring case. It reads O as 0, and I and L as 1. It also
// accepts every format that [ParseUUID] does.
func ParseULID(text string) (id ULID, err error) {
	err = id.UnmarshalText([]byte(text))
	return id, err
}

// MustParseULID is like [ParseULID], but panics if the string is invalid.
func MustParseULID(text string) ULID { return mustParse(ParseULID(text)) }

// Time returns the ULID's timestamp in UTC, with millisecond precision.
func (id ULID) Time() time.Time { return leadingMillis(id) }

// IsZero reports whether the ULID is the zero value.
func (id ULID) IsZero() bool { return id == ULID{} }

// Compare returns -1, 0 or +1 if the ULID is less than, equal to or greater than the other. The
// order matches that of their bytes and their strings.
func (id ULID) Compare(other ULID) int { return bytes.Compare(id[:], other[:]) }

// String returns the 26 characters, in upper case.
func (id ULID) String() string {
	var text [26]byte
	writeULID(&text, (*[16]byte)(&id))
	return string(text[:])
}

// Set parses a string like [ParseULID], so that *ULID is a [flag.Value].
func (id *ULID) Set(text string) error { return id.UnmarshalText([]byte(text)) }

// MarshalText returns the same text as String.
func (id ULID) MarshalText() ([]byte, error) {
	var text [26]byte
	writeULID(&text, (*[16]byte)(&id))
	return text[:], nil
}

// AppendText appends the same text as String.
func (id ULID) AppendText(buffer []byte) ([]byte, error) {
	var text [26]byte
	writeULID(&text, (*[16]byte)(&id))
	return append(buffer, text[:]...), nil
}

// UnmarshalText accepts the same formats as [ParseULID].
func (id *ULID) UnmarshalText(text []byte) error {
	if !readULID((*[16]byte)(id), text) {
		return invalidText(text, "a ULID")
	}
	return nil
}

// Value returns the ULID as a string, for database/sql. For a binary column use [BinaryULID], and
// for a uuid column use UUID(id).
func (id ULID) Value() (driver.Value, error) { return id.String(), nil }

// Scan reads a ULID string, a UUID string, 16 bytes or a [uuid.UUID]. For a nullable column, use
// *ULID.
func (id *ULID) Scan(source any) error {
	switch source := source.(type) {
	case string:
		return id.UnmarshalText([]byte(source))
	case []byte:
		if len(source) != len(id) {
			return id.UnmarshalText(source)
		}
		*id = ULID(source)
		return nil
	case uuid.UUID:
		*id = ULID(source)
		return nil
	}
	return invalidColumn(source, "ULID")
}
