package idgen

import (
	"bytes"
	"crypto/sha1"
	"database/sql/driver"
	"fmt"
	"time"
	"uuid"
)

// UUID is a UUID of any version (RFC 9562). It converts to the UUID types of other packages that are
// arrays too, as in uuid.UUID(id). For binary columns and encodings, use [BinaryUUID].
type UUID [16]byte

// The namespaces of RFC 9562, section 6.6, for [NewUUIDv5].
var (
	NamespaceDNS  = MustParseUUID("6ba7b810-9dad-11d1-80b4-00c04fd430c8")
	NamespaceURL  = MustParseUUID("6ba7b811-9dad-11d1-80b4-00c04fd430c8")
	NamespaceOID  = MustParseUUID("6ba7b812-9dad-11d1-80b4-00c04fd430c8")
	NamespaceX500 = MustParseUUID("6ba7b814-9dad-11d1-80b4-00c04fd430c8")
)

// NewUUIDv7 returns a UUID that sorts by time, and is greater than all earlier ones from this
// process. It consists of the millisecond, a counter with a random start, and 48 random bits.
func NewUUIDv7() UUID {
	millis, counter, random := entropy.rising()
	// The variant splits the counter into 12 and 14 bits.
	return fromWords(millis<<16|0x7<<12|counter>>14, 0b10<<62|counter&0x3fff<<48|random>>16)
}

// NewUUIDv7At returns a UUIDv7 with the given time, for example for an existing row. Its other 74
// bits are random, so UUIDs within one millisecond are unordered. The time must be in the years
// 1970 to 10889.
func NewUUIDv7At(at time.Time) (UUID, error) {
	high, low, err := randomAt(at)
	if err != nil {
		return UUID{}, err
	}
	return withVersion(7, high, low), nil
}

// NewUUIDv4 returns a UUID with 122 random bits.
func NewUUIDv4() UUID {
	high, low := entropy.words()
	return withVersion(4, high, low)
}

// NewUUIDv5 returns a name-based UUID. The same namespace and name always give the same result. The
// namespace can be any UUID, such as [NamespaceDNS].
func NewUUIDv5(namespace UUID, name string) UUID {
	hash := sha1.Sum(append(namespace[:], name...))
	high, low := toWords((*[16]byte)(hash[:]))
	return withVersion(5, high, low)
}

// ParseUUID parses 32 hexadecimal digits, ignoring case, with or without the usual four hyphens.
// They may be in braces, or follow urn:uuid:. Without hyphens, they may also follow 0x or \x.
func ParseUUID(text string) (id UUID, err error) {
	err = id.UnmarshalText([]byte(text))
	return id, err
}

// MustParseUUID is like [ParseUUID], but panics if the string is invalid.
func MustParseUUID(text string) UUID { return mustParse(ParseUUID(text)) }

// Version returns the version of the UUID, or 0 if its variant is not that of RFC 9562.
func (id UUID) Version() int {
	if id[8]>>6 != 0b10 {
		return 0
	}
	return int(id[6] >> 4)
}

// Time returns the timestamp of a UUIDv7 in UTC, with millisecond precision. For any other version,
// ok is false. [UUID.Timestamp] also supports versions 1 and 6.
func (id UUID) Time() (made time.Time, ok bool) {
	if id.Version() != 7 {
		return time.Time{}, false
	}
	return leadingMillis(id), true
}

// Timestamp returns the timestamp of a version 1, 6 or 7 UUID, in UTC. For any other version, ok is
// false.
func (id UUID) Timestamp() (made time.Time, ok bool) {
	high, _ := toWords((*[16]byte)(&id))
	switch id.Version() {
	case 1:
		return gregorianTime(high&0xfff<<48 | high>>16&0xffff<<32 | high>>32), true
	case 6:
		return gregorianTime(high>>16<<12 | high&0xfff), true
	}
	return id.Time()
}

// IsZero reports whether the UUID is the zero value, which is the Nil UUID.
func (id UUID) IsZero() bool { return id == UUID{} }

// Compare returns -1, 0 or +1 if the UUID is less than, equal to or greater than the other. The
// order matches that of their bytes and their strings.
func (id UUID) Compare(other UUID) int { return bytes.Compare(id[:], other[:]) }

// String returns the UUID in lower case, with hyphens.
func (id UUID) String() string {
	var text [36]byte
	writeUUID(&text, (*[16]byte)(&id))
	return string(text[:])
}

// Set parses a string like [ParseUUID], so that *UUID is a [flag.Value].
func (id *UUID) Set(text string) error { return id.UnmarshalText([]byte(text)) }

// MarshalText returns the same text as String.
func (id UUID) MarshalText() ([]byte, error) {
	var text [36]byte
	writeUUID(&text, (*[16]byte)(&id))
	return text[:], nil
}

// AppendText appends the same text as String.
func (id UUID) AppendText(buffer []byte) ([]byte, error) {
	var text [36]byte
	writeUUID(&text, (*[16]byte)(&id))
	return append(buffer, text[:]...), nil
}

// UnmarshalText accepts the same formats as [ParseUUID].
func (id *UUID) UnmarshalText(text []byte) error {
	if !readUUID((*[16]byte)(id), text) {
		return invalidText(text, "a UUID")
	}
	return nil
}

// Value returns the UUID as a string, for database/sql. For a binary column, use [BinaryUUID].
func (id UUID) Value() (driver.Value, error) { return id.String(), nil }

// Scan reads a string, 16 bytes or a [uuid.UUID]. For a nullable column, use *UUID.
func (id *UUID) Scan(source any) error {
	switch source := source.(type) {
	case string:
		return id.UnmarshalText([]byte(source))
	case []byte:
		if len(source) != len(id) {
			return id.UnmarshalText(source)
		}
		*id = UUID(source)
		return nil
	case uuid.UUID:
		*id = UUID(source)
		return nil
	}
	return invalidColumn(source, "UUID")
}

// withVersion overwrites the bits of the version and the variant.
func withVersion(version, high, low uint64) UUID {
	return fromWords(high&^0xf000|version<<12, low&^(0b11<<62)|0b10<<62)
}

// gregorianTime reads a count of 100 ns since 15 October 1582.
func gregorianTime(count uint64) time.Time {
	const secondsBefore1970 = 12_219_292_800
	return time.Unix(int64(count/1e7)-secondsBefore1970, int64(count%1e7)*100).UTC()
}

// leadingMillis reads the first 48 bits as milliseconds since 1970.
func leadingMillis(id [16]byte) time.Time {
	high, _ := toWords(&id)
	return time.UnixMilli(int64(high >> 16)).UTC()
}

// randomAt returns 48 bits with the milliseconds since 1970, and 80 random bits.
func randomAt(at time.Time) (high, low uint64, err error) {
	if at.Before(time.UnixMilli(0)) || !at.Before(time.UnixMilli(1<<48)) {
		return 0, 0, fmt.Errorf("%w: the time %v is outside the years 1970 to 10889", ErrInvalid, at)
	}
	high, low = entropy.words()
	return uint64(at.UnixMilli())<<16 | high>>48, low, nil
}
