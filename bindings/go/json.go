package idgen

import (
	"encoding"
	"encoding/json"
	"fmt"
	"time"
)

// maxSafeInteger is the largest number that JavaScript cannot have got by rounding another.
const maxSafeInteger = 1<<53 - 1

// TextOrNumber holds an id that JSON may contain as a number of any size. It is written as a string.
// T is [ID], [AnyID], or your own integer type with their methods.
//
// Use it only for JSON whose numbers are exact, such as documents that a Go program has stored. A
// number that JavaScript has rounded is read as a different id.
type TextOrNumber[T integerID] struct{ ID T }

type integerID interface {
	~int64 | ~uint64
	encoding.TextMarshaler
}

// MarshalJSON writes the id as a string.
func (n TextOrNumber[T]) MarshalJSON() ([]byte, error) { return json.Marshal(n.ID) }

// UnmarshalJSON reads a string or a whole number. Null leaves the id unchanged.
func (n *TextOrNumber[T]) UnmarshalJSON(data []byte) error {
	digits := data
	if isQuoted(data) {
		digits = data[1 : len(data)-1]
	}
	if _, isNumber := readDecimal(digits); !isNumber {
		return json.Unmarshal(data, &n.ID)
	}

	// This package's types need no second pass through the JSON decoder.
	switch id := any(&n.ID).(type) {
	case *ID:
		return id.UnmarshalText(digits)
	case *AnyID:
		return id.UnmarshalText(digits)
	}
	return json.Unmarshal([]byte(`"`+string(digits)+`"`), &n.ID)
}

// The next three methods exist because json/v2 has no encoding for a Duration or an error.

// MarshalJSON writes Left in nanoseconds, and Err as its message or as null.
func (h Health) MarshalJSON() ([]byte, error) {
	fields := struct {
		Left time.Duration
		Node uint64
		Err  *string
	}{Left: h.Left, Node: h.Node}
	if h.Err != nil {
		fields.Err = new(h.Err.Error())
	}
	return json.Marshal(fields)
}

// layoutFields is a Layout without its methods.
type layoutFields Layout

// MarshalJSON writes the layout's fields, with Tick in nanoseconds.
func (l Layout) MarshalJSON() ([]byte, error) { return json.Marshal(layoutFields(l)) }

// UnmarshalJSON reads what [Layout.MarshalJSON] writes.
func (l *Layout) UnmarshalJSON(data []byte) error { return json.Unmarshal(data, (*layoutFields)(l)) }

// readJSONID passes the digits of a JSON string or of a small number to `read`.
func readJSONID(data []byte, read func(digits []byte) error) error {
	if string(data) == "null" {
		return nil
	}
	if isQuoted(data) {
		return read(data[1 : len(data)-1])
	}

	if number, isNumber := readDecimal(data); isNumber && number > maxSafeInteger {
		return fmt.Errorf("%w: JavaScript may have rounded the number %d; send the id as a string", ErrInvalid, number)
	}
	return read(data)
}

func isQuoted(data []byte) bool { return len(data) >= 2 && data[0] == '"' && data[len(data)-1] == '"' }
