package idgen

import (
	"database/sql/driver"
	"fmt"
	"math"
	"strconv"
	"time"
)

// ID is an id of the layout [Snowflake]. It is a string in JSON, because JavaScript rounds numbers
// above 2^53, and a BIGINT in SQL. For ids of other layouts, use [AnyID].
type ID int64

// ParseID reads the decimal text of an id.
func ParseID(text string) (ID, error) {
	number, err := parseDecimal(text, 63)
	return ID(number), err
}

// Time returns when the id was made, to the millisecond and in UTC.
func (id ID) Time() time.Time { return snowflake.Time(AnyID(id)) }

// Node returns the node id with which the id was made.
func (id ID) Node() uint64 { return snowflake.Node(AnyID(id)) }

// String returns the id in decimal.
func (id ID) String() string { return strconv.FormatInt(int64(id), 10) }

// MarshalText returns the id in decimal.
func (id ID) MarshalText() ([]byte, error) { return strconv.AppendInt(nil, int64(id), 10), nil }

// UnmarshalText reads a decimal id.
func (id *ID) UnmarshalText(text []byte) error { return parseInto(id, ParseID, string(text)) }

// UnmarshalJSON reads a string or a number. Null leaves the id unchanged.
func (id *ID) UnmarshalJSON(data []byte) error { return unmarshalDecimal(id, ParseID, data) }

// Value returns the id as an int64, for database/sql.
func (id ID) Value() (driver.Value, error) { return int64(id), nil }

// Scan reads an integer or a decimal text. If the column may be NULL, use sql.Null[ID].
func (id *ID) Scan(source any) error { return scanDecimal(id, ParseID, source) }

// AnyID is a 64-bit id of any layout. It has the same forms as [ID]. It does not know its layout, so
// ask [Layout.Time] for its time.
type AnyID uint64

// ParseAnyID reads the decimal text of an id.
func ParseAnyID(text string) (AnyID, error) {
	number, err := parseDecimal(text, 64)
	return AnyID(number), err
}

// String returns the id in decimal.
func (id AnyID) String() string { return strconv.FormatUint(uint64(id), 10) }

// MarshalText returns the id in decimal.
func (id AnyID) MarshalText() ([]byte, error) { return strconv.AppendUint(nil, uint64(id), 10), nil }

// UnmarshalText reads a decimal id.
func (id *AnyID) UnmarshalText(text []byte) error { return parseInto(id, ParseAnyID, string(text)) }

// UnmarshalJSON reads a string or a number. Null leaves the id unchanged.
func (id *AnyID) UnmarshalJSON(data []byte) error { return unmarshalDecimal(id, ParseAnyID, data) }

// Value returns the id as an int64, for database/sql. An id of 2^63 or more becomes a decimal text,
// which an unsigned or numeric column accepts.
func (id AnyID) Value() (driver.Value, error) {
	if id > math.MaxInt64 {
		return id.String(), nil
	}
	return int64(id), nil
}

// Scan reads an integer or a decimal text. If the column may be NULL, use sql.Null[AnyID].
func (id *AnyID) Scan(source any) error { return scanDecimal(id, ParseAnyID, source) }

func parseDecimal(text string, bits int) (uint64, error) {
	number, err := strconv.ParseUint(text, 10, bits)
	if err != nil {
		return 0, fmt.Errorf("%w: %.40q is not a decimal number below 2^%d", ErrInvalid, text, bits)
	}
	return number, nil
}

// parseInto changes the target only if the text is valid.
func parseInto[T any](target *T, parse func(string) (T, error), text string) error {
	value, err := parse(text)
	if err == nil {
		*target = value
	}
	return err
}

func unmarshalDecimal[T any](target *T, parse func(string) (T, error), data []byte) error {
	text := string(data)
	if text == "null" {
		return nil
	}
	if len(text) >= 2 && text[0] == '"' && text[len(text)-1] == '"' {
		text = text[1 : len(text)-1]
	}
	return parseInto(target, parse, text)
}

func scanDecimal[T any](target *T, parse func(string) (T, error), source any) error {
	switch source := source.(type) {
	case int64:
		return parseInto(target, parse, strconv.FormatInt(source, 10))
	case uint64:
		return parseInto(target, parse, strconv.FormatUint(source, 10))
	default:
		return scanText(target, parse, source)
	}
}

func scanText[T any](target *T, parse func(string) (T, error), source any) error {
	switch source := source.(type) {
	case string:
		return parseInto(target, parse, source)
	case []byte:
		return parseInto(target, parse, string(source))
	case nil:
		return fmt.Errorf("%w: cannot scan NULL into %T; use sql.Null", ErrInvalid, *target)
	default:
		return fmt.Errorf("%w: cannot scan %T into %T", ErrInvalid, source, *target)
	}
}
