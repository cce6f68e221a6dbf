package idgen

import (
	"bytes"
	"database/sql/driver"
	"time"
)

// ULID is an id of 128 bits whose text has 26 characters and sorts by time. In SQL it is a text. For
// binary columns and encodings, such as those of oklog/ulid, use [BinaryULID].
type ULID [16]byte

// NewULID returns a ULID that is greater than all earlier ones of this process. It has the
// millisecond, a counter with a random start, and 54 random bits.
func NewULID() ULID {
	millis, counter, random := entropy.rising()
	return fromWords(millis<<16|counter>>10, counter<<54|random>>10)
}

// NewULIDAt returns a ULID with the given time, such as for an old row. Its other 80 bits are random,
// so ULIDs of one millisecond have no order. The time must be in the years 1970 to 10889.
func NewULIDAt(at time.Time) (ULID, error) {
	high, low, err := randomAt(at)
	return fromWords(high, low), err
}

// ParseULID reads the 26 characters of a ULID, in either case. It takes O for 0, and I and L for 1.
// It also reads the same 128 bits in each text that [ParseUUID] reads.
func ParseULID(text string) (id ULID, err error) {
	err = id.UnmarshalText([]byte(text))
	return id, err
}

// MustParseULID is [ParseULID] for constants. It panics if the text is invalid.
func MustParseULID(text string) ULID { return mustParse(ParseULID(text)) }

// Time returns when the ULID was made, to the millisecond and in UTC.
func (id ULID) Time() time.Time { return leadingMillis(id) }

// IsZero reports whether the ULID is the zero value.
func (id ULID) IsZero() bool { return id == ULID{} }

// Compare returns -1, 0 or +1 if the ULID is less than, equal to or greater than the other. The order
// is that of their bytes, and of their texts.
func (id ULID) Compare(other ULID) int { return bytes.Compare(id[:], other[:]) }

// String returns the 26 characters, in upper case.
func (id ULID) String() string {
	var text [26]byte
	writeULID(&text, (*[16]byte)(&id))
	return string(text[:])
}

// Set reads the same texts as [ParseULID], so that *ULID is a [flag.Value].
func (id *ULID) Set(text string) error { return id.UnmarshalText([]byte(text)) }

// MarshalText returns the same text as String.
func (id ULID) MarshalText() ([]byte, error) {
	var text [26]byte
	writeULID(&text, (*[16]byte)(&id))
	return text[:], nil
}

// UnmarshalText reads the same texts as [ParseULID].
func (id *ULID) UnmarshalText(text []byte) error {
	if !readULID((*[16]byte)(id), text) {
		return invalidText(text, "a ULID")
	}
	return nil
}

// Value returns the text, for database/sql. For a binary column use [BinaryULID], and for a uuid
// column UUID(id).
func (id ULID) Value() (driver.Value, error) { return id.String(), nil }

// Scan reads the text of a ULID or of a UUID, or 16 bytes. If the column may be NULL, give the field
// the type *ULID.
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
	}
	return invalidColumn(source, "ULID")
}
