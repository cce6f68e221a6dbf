package idgen

import (
	"cmp"
	"database/sql/driver"
	"fmt"
	"math"
	"strconv"
	"time"
)

// ID is an id with the [Snowflake] layout. It is a BIGINT in SQL, and a string in JSON, because
// JavaScript rounds numbers above 2^53. For other layouts, use [AnyID].
//
// A type defined as `type OrderID idgen.ID` has none of these methods, and is a number in JSON. Add
// the three methods from the IntegerType example.
type ID int64

// ParseID parses a decimal id.
func ParseID(text string) (id ID, err error) {
	err = id.UnmarshalText([]byte(text))
	return id, err
}

// MustParseID is like [ParseID], but panics if the string is invalid.
func MustParseID(text string) ID { return mustParse(ParseID(text)) }

// Time returns the id's timestamp in UTC, with millisecond precision.
func (id ID) Time() time.Time {
	return time.UnixMilli(snowflakeEpochMillis + int64(id&snowflakeTickMask>>snowflakeTickShift)).UTC()
}

// Node returns the node id that generated the id.
func (id ID) Node() uint64 { return uint64(id & snowflakeNodeMask >> snowflakeNodeShift) }

// Int64 returns the id as a plain integer.
func (id ID) Int64() int64 { return int64(id) }

// IsZero reports whether the id is the zero value.
func (id ID) IsZero() bool { return id == 0 }

// Compare returns -1, 0 or +1 if the id is less than, equal to or greater than the other.
func (id ID) Compare(other ID) int { return cmp.Compare(id, other) }

// String returns the id in decimal.
func (id ID) String() string { return strconv.FormatInt(int64(id), 10) }

// Set reads a decimal id, so that *ID is a [flag.Value].
func (id *ID) Set(text string) error { return id.UnmarshalText([]byte(text)) }

// MarshalText returns the id in decimal.
func (id ID) MarshalText() ([]byte, error) { return id.AppendText(make([]byte, 0, 20)) }

// AppendText appends the id in decimal.
func (id ID) AppendText(buffer []byte) ([]byte, error) {
	return strconv.AppendInt(buffer, int64(id), 10), nil
}

// UnmarshalText reads a decimal id.
func (id *ID) UnmarshalText(text []byte) error {
	number, err := parseDecimal(text, math.MaxInt64)
	if err == nil {
		*id = ID(number)
	}
	return err
}

// UnmarshalJSON reads a string, or a number below 2^53. The sender may have rounded a larger number,
// so only [TextOrNumber] reads those. Null leaves the id unchanged.
func (id *ID) UnmarshalJSON(data []byte) error { return readJSONID(data, id.UnmarshalText) }

// Value returns the id as an int64, for database/sql.
func (id ID) Value() (driver.Value, error) { return int64(id), nil }

// Scan reads an integer or a decimal string. For a nullable column, use *ID.
func (id *ID) Scan(source any) error {
	number, err := scanDecimal(source, math.MaxInt64, "ID")
	if err == nil {
		*id = ID(number)
	}
	return err
}

// AnyID is a 64-bit id with any layout. It has the same encodings as [ID]. It does not know its
// layout, so use [Layout.Time] to get its timestamp.
type AnyID uint64

// ParseAnyID parses a decimal id.
func ParseAnyID(text string) (id AnyID, err error) {
	err = id.UnmarshalText([]byte(text))
	return id, err
}

// MustParseAnyID is like [ParseAnyID], but panics if the string is invalid.
func MustParseAnyID(text string) AnyID { return mustParse(ParseAnyID(text)) }

// Uint64 returns the id as a plain integer.
func (id AnyID) Uint64() uint64 { return uint64(id) }

// IsZero reports whether the id is the zero value.
func (id AnyID) IsZero() bool { return id == 0 }

// Compare returns -1, 0 or +1 if the id is less than, equal to or greater than the other.
func (id AnyID) Compare(other AnyID) int { return cmp.Compare(id, other) }

// String returns the id in decimal.
func (id AnyID) String() string { return strconv.FormatUint(uint64(id), 10) }

// Set reads a decimal id, so that *AnyID is a [flag.Value].
func (id *AnyID) Set(text string) error { return id.UnmarshalText([]byte(text)) }

// MarshalText returns the id in decimal.
func (id AnyID) MarshalText() ([]byte, error) { return id.AppendText(make([]byte, 0, 20)) }

// AppendText appends the id in decimal.
func (id AnyID) AppendText(buffer []byte) ([]byte, error) {
	return strconv.AppendUint(buffer, uint64(id), 10), nil
}

// UnmarshalText reads a decimal id.
func (id *AnyID) UnmarshalText(text []byte) error {
	number, err := parseDecimal(text, math.MaxUint64)
	if err == nil {
		*id = AnyID(number)
	}
	return err
}

// UnmarshalJSON reads the same values as [ID.UnmarshalJSON].
func (id *AnyID) UnmarshalJSON(data []byte) error { return readJSONID(data, id.UnmarshalText) }

// Value returns the id as an int64, for database/sql. An id of 2^63 or more becomes a decimal
// string, which an unsigned or numeric column accepts. SQLite would round it, so use a TEXT column
// there.
func (id AnyID) Value() (driver.Value, error) {
	if id > math.MaxInt64 {
		return id.String(), nil
	}
	return int64(id), nil
}

// Scan reads an integer or a decimal string. For a nullable column, use *AnyID.
func (id *AnyID) Scan(source any) error {
	number, err := scanDecimal(source, math.MaxUint64, "AnyID")
	if err == nil {
		*id = AnyID(number)
	}
	return err
}

func parseDecimal(text []byte, most uint64) (uint64, error) {
	number, ok := readDecimal(text)
	if !ok || number > most {
		if most == math.MaxInt64 {
			return 0, invalidText(text, "a decimal number below 2^63")
		}
		return 0, invalidText(text, "a decimal number below 2^64")
	}
	return number, nil
}

func scanDecimal(source any, most uint64, target string) (uint64, error) {
	switch number := source.(type) {
	case int64:
		if number >= 0 {
			return uint64(number), nil
		}
	case uint64:
		if number <= most {
			return number, nil
		}
	case string:
		return parseDecimal([]byte(number), most)
	case []byte:
		return parseDecimal(number, most)
	default:
		return 0, invalidColumn(source, target)
	}
	return 0, fmt.Errorf("%w: %d is out of range for idgen.%s, which is from 0 to %d", ErrInvalid, source, target, most)
}
