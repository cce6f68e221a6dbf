package idgen

import (
	"encoding"
	"encoding/json"
	"fmt"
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
	if _, isNumber := readDecimal(data); isNumber {
		data = []byte(`"` + string(data) + `"`)
	}
	return json.Unmarshal(data, &n.ID)
}

// readJSONID passes the digits of a JSON string or of a small number to `read`.
func readJSONID(data []byte, read func(digits []byte) error) error {
	if string(data) == "null" {
		return nil
	}
	if len(data) >= 2 && data[0] == '"' && data[len(data)-1] == '"' {
		return read(data[1 : len(data)-1])
	}

	if number, isNumber := readDecimal(data); isNumber && number > maxSafeInteger {
		return fmt.Errorf("%w: JavaScript may have rounded the number %d; send the id as a string", ErrInvalid, number)
	}
	return read(data)
}
