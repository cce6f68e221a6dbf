package idgen

import (
	"database/sql/driver"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"time"
)

// UUID is a UUID of any version (RFC 9562). It converts to the UUID types of other packages that are
// arrays too, as in uuid.UUID(id).
type UUID [16]byte

// NewUUIDv7 returns a UUID that sorts by time. Each one is greater than all earlier ones of this
// process. It has the millisecond, a counter with a random start, and 48 random bits.
func NewUUIDv7() UUID {
	millis, counter, random := entropy.rising()
	// The variant splits the counter into 12 and 14 bits.
	return fromWords(millis<<16|0x7<<12|counter>>14, 0b10<<62|counter&0x3fff<<48|random>>16)
}

// NewUUIDv4 returns a UUID with 122 random bits.
func NewUUIDv4() UUID {
	high, low := entropy.words()
	return fromWords(high&^0xf000|0x4<<12, 0b10<<62|low>>2)
}

// ParseUUID reads 32 hexadecimal digits in either case, with or without the usual four hyphens.
func ParseUUID(text string) (UUID, error) {
	digits := text
	if len(text) == 36 && text[8] == '-' && text[13] == '-' && text[18] == '-' && text[23] == '-' {
		digits = text[:8] + text[9:13] + text[14:18] + text[19:23] + text[24:]
	}
	var id UUID
	if len(digits) == 32 {
		if _, err := hex.Decode(id[:], []byte(digits)); err == nil {
			return id, nil
		}
	}
	return UUID{}, fmt.Errorf("%w: %.40q is not a UUID", ErrInvalid, text)
}

// Version returns the version of the UUID, or 0 if its variant is not that of RFC 9562.
func (id UUID) Version() int {
	if id[8]>>6 != 0b10 {
		return 0
	}
	return int(id[6] >> 4)
}

// Time returns when a UUID of version 7 was made, to the millisecond and in UTC. For any other
// version, ok is false.
func (id UUID) Time() (made time.Time, ok bool) {
	if id.Version() != 7 {
		return time.Time{}, false
	}
	return leadingMillis(id), true
}

// String returns the UUID in lower case, with hyphens.
func (id UUID) String() string {
	text := id.text()
	return string(text[:])
}

// MarshalText returns the same text as String.
func (id UUID) MarshalText() ([]byte, error) {
	text := id.text()
	return text[:], nil
}

// UnmarshalText reads the same texts as [ParseUUID].
func (id *UUID) UnmarshalText(text []byte) error { return parseInto(id, ParseUUID, string(text)) }

// Value returns the text, for database/sql. For a binary column, pass id[:] instead.
func (id UUID) Value() (driver.Value, error) { return id.String(), nil }

// Scan reads a text or 16 bytes. If the column may be NULL, use sql.Null[UUID].
func (id *UUID) Scan(source any) error {
	if bytes, ok := source.([]byte); ok && len(bytes) == len(id) {
		*id = UUID(bytes)
		return nil
	}
	return scanText(id, ParseUUID, source)
}

func (id UUID) text() [36]byte {
	text := [36]byte{8: '-', 13: '-', 18: '-', 23: '-'}
	hex.Encode(text[0:], id[0:4])
	hex.Encode(text[9:], id[4:6])
	hex.Encode(text[14:], id[6:8])
	hex.Encode(text[19:], id[8:10])
	hex.Encode(text[24:], id[10:])
	return text
}

func fromWords(high, low uint64) (bytes [16]byte) {
	binary.BigEndian.PutUint64(bytes[:8], high)
	binary.BigEndian.PutUint64(bytes[8:], low)
	return bytes
}

// leadingMillis reads the first 48 bits as milliseconds since 1970.
func leadingMillis(bytes [16]byte) time.Time {
	return time.UnixMilli(int64(binary.BigEndian.Uint64(bytes[:]) >> 16)).UTC()
}
