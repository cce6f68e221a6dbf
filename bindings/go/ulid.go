package idgen

import (
	"database/sql/driver"
	"encoding/binary"
	"fmt"
	"strings"
	"time"
)

// ULID is an id of 128 bits whose text has 26 characters and sorts by time.
type ULID [16]byte

const crockford = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"

// NewULID returns a ULID that is greater than all earlier ones of this process. It has the
// millisecond, a counter with a random start, and 54 random bits.
func NewULID() ULID {
	millis, counter, random := entropy.rising()
	return fromWords(millis<<16|counter>>10, counter<<54|random>>10)
}

// ParseULID reads the 26 characters of a ULID, in either case. It takes O for 0, and I and L for 1.
func ParseULID(text string) (ULID, error) {
	// 26 characters have 130 bits, so the first one must not use its two highest.
	isValid := len(text) == 26 && crockfordDigit(text[0]) <= 7
	var high, low uint64
	for i := 0; isValid && i < len(text); i++ {
		digit := crockfordDigit(text[i])
		isValid = digit >= 0
		high = high<<5 | low>>59
		low = low<<5 | uint64(digit)
	}
	if !isValid {
		return ULID{}, fmt.Errorf("%w: %.40q is not a ULID", ErrInvalid, text)
	}
	return fromWords(high, low), nil
}

// Time returns when the ULID was made, to the millisecond and in UTC.
func (id ULID) Time() time.Time { return leadingMillis(id) }

// String returns the 26 characters, in upper case.
func (id ULID) String() string {
	text := id.text()
	return string(text[:])
}

// MarshalText returns the same text as String.
func (id ULID) MarshalText() ([]byte, error) {
	text := id.text()
	return text[:], nil
}

// UnmarshalText reads the same texts as [ParseULID].
func (id *ULID) UnmarshalText(text []byte) error { return parseInto(id, ParseULID, string(text)) }

// Value returns the text, for database/sql. For a binary column, pass id[:] instead, and for a uuid
// column UUID(id).
func (id ULID) Value() (driver.Value, error) { return id.String(), nil }

// Scan reads the text of a ULID or of a UUID, or 16 bytes. If the column may be NULL, use
// sql.Null[ULID].
func (id *ULID) Scan(source any) error {
	if (*UUID)(id).Scan(source) == nil {
		return nil
	}
	return scanText(id, ParseULID, source)
}

func (id ULID) text() (text [26]byte) {
	high := binary.BigEndian.Uint64(id[:8])
	low := binary.BigEndian.Uint64(id[8:])
	for i := len(text) - 1; i >= 0; i-- {
		text[i] = crockford[low&31]
		low = low>>5 | high<<59
		high >>= 5
	}
	return text
}

// crockfordDigit returns the value of a character, or -1.
func crockfordDigit(character byte) int {
	if 'a' <= character && character <= 'z' {
		character -= 'a' - 'A'
	}
	switch character {
	case 'O':
		return 0
	case 'I', 'L':
		return 1
	}
	return strings.IndexByte(crockford, character)
}
