package idgen

import (
	"encoding/binary"
	"fmt"
	"reflect"
)

// Bits is a type that can hold an id of 64 or 128 bits: an [Integer], [UUID], [ULID], or any other
// array of 16 bytes, such as the standard library's uuid.UUID.
type Bits interface{ Integer | ~[16]byte }

// isWide reports whether the type has 128 bits.
func isWide[T Bits]() bool { return reflect.TypeFor[T]().Kind() == reflect.Array }

// widen returns an id as a big-endian number of 128 bits.
func widen[T Bits](id T) (number [16]byte, err error) {
	switch value := reflect.ValueOf(&id).Elem(); value.Kind() {
	case reflect.Int64:
		if value.Int() < 0 {
			return number, fmt.Errorf("%w: the id %d is negative", ErrInvalid, value.Int())
		}
		binary.BigEndian.PutUint64(number[8:], uint64(value.Int()))
	case reflect.Uint64:
		binary.BigEndian.PutUint64(number[8:], value.Uint())
	default:
		copy(number[:], value.Bytes())
	}
	return number, nil
}

// narrow is the inverse of widen. If the number does not fit the type, ok is false.
func narrow[T Bits](number [16]byte) (id T, ok bool) {
	high, low := toWords(&number)
	switch value := reflect.ValueOf(&id).Elem(); {
	case value.Kind() == reflect.Array:
		copy(value.Bytes(), number[:])
	case value.Kind() == reflect.Uint64 && high == 0:
		value.SetUint(low)
	case value.Kind() == reflect.Int64 && high == 0 && int64(low) >= 0:
		value.SetInt(int64(low))
	default:
		return id, false
	}
	return id, true
}
