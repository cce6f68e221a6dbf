package idgen

import (
	"encoding/binary"
	"fmt"
	"strconv"
)

// This file reads and writes the texts of ids. testdata/texts.json says which texts are read.
//
// The parsers take bytes and neither change nor keep them, so a caller's []byte(text) copies nothing.

const (
	hexAlphabet       = "0123456789abcdef"
	crockfordAlphabet = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"
)

// digitTable has the value of each character in each of four places, or -1. A number that is combined
// from such values is negative if any of its characters is wrong, so one check covers them all.
type digitTable [4][256]int32

var (
	hexDigits       = newDigitTable(hexAlphabet, 4, nil)
	crockfordDigits = newDigitTable(crockfordAlphabet, 5, map[byte]int32{'O': 0, 'I': 1, 'L': 1})
)

func newDigitTable(alphabet string, bitsPerDigit int, aliases map[byte]int32) (table digitTable) {
	for place := range table {
		values := &table[place]
		for character := range values {
			values[character] = -1
		}
		set := func(character byte, digit int32) {
			values[character] = digit << ((3 - place) * bitsPerDigit)
			if character > '9' {
				values[character^('a'-'A')] = values[character]
			}
		}
		for digit := range len(alphabet) {
			set(alphabet[digit], int32(digit))
		}
		for character, digit := range aliases {
			set(character, digit)
		}
	}
	return table
}

// four reads four characters.
func (t *digitTable) four(text []byte) int64 {
	return int64(t[0][text[0]] | t[1][text[1]] | t[2][text[2]] | t[3][text[3]])
}

// readDecimal reads digits without a sign.
func readDecimal(text []byte) (number uint64, ok bool) {
	// Only a longer text can overflow.
	if len(text) > 19 {
		number, err := strconv.ParseUint(string(text), 10, 64)
		return number, err == nil
	}
	for _, character := range text {
		digit := character - '0'
		if digit > 9 {
			return 0, false
		}
		number = number*10 + uint64(digit)
	}
	return number, len(text) > 0
}

// readUUID reads each spelling of a UUID. It changes the id only if the text is valid.
func readUUID(id *[16]byte, text []byte) bool {
	if len(text) != 36 && len(text) != 32 {
		text = unwrapUUID(text)
	}
	var a, b, c, d int64
	switch {
	case len(text) == 36 && text[8] == '-' && text[13] == '-' && text[18] == '-' && text[23] == '-':
		a = hexDigits.four(text[0:4])<<16 | hexDigits.four(text[4:8])
		b = hexDigits.four(text[9:13])<<16 | hexDigits.four(text[14:18])
		c = hexDigits.four(text[19:23])<<16 | hexDigits.four(text[24:28])
		d = hexDigits.four(text[28:32])<<16 | hexDigits.four(text[32:36])
	case len(text) == 32:
		a = hexDigits.four(text[0:4])<<16 | hexDigits.four(text[4:8])
		b = hexDigits.four(text[8:12])<<16 | hexDigits.four(text[12:16])
		c = hexDigits.four(text[16:20])<<16 | hexDigits.four(text[20:24])
		d = hexDigits.four(text[24:28])<<16 | hexDigits.four(text[28:32])
	default:
		return false
	}
	if a|b|c|d < 0 {
		return false
	}
	binary.BigEndian.PutUint64(id[:8], uint64(a<<32|b))
	binary.BigEndian.PutUint64(id[8:], uint64(c<<32|d))
	return true
}

// unwrapUUID removes braces, urn:uuid:, or the prefix of a hexadecimal literal.
func unwrapUUID(text []byte) []byte {
	switch {
	case len(text) > 2 && text[0] == '{' && text[len(text)-1] == '}':
		return text[1 : len(text)-1]
	case hasPrefixFold(text, "urn:uuid:"):
		return text[len("urn:uuid:"):]
	case len(text) == 34 && (hasPrefixFold(text, "0x") || hasPrefixFold(text, `\x`)):
		return text[2:]
	}
	return text
}

// hasPrefixFold ignores the case of the text's ASCII letters. The prefix is in lower case.
func hasPrefixFold(text []byte, prefix string) bool {
	if len(text) < len(prefix) {
		return false
	}
	for i, character := range text[:len(prefix)] {
		if 'A' <= character && character <= 'Z' {
			character += 'a' - 'A'
		}
		if character != prefix[i] {
			return false
		}
	}
	return true
}

// readULID reads the 26 characters of a ULID, or each spelling of a UUID. It changes the id only if
// the text is valid.
func readULID(id *[16]byte, text []byte) bool {
	if len(text) != 26 {
		return readUUID(id, text)
	}
	top := int64(crockfordDigits[2][text[0]] | crockfordDigits[3][text[1]])
	a := crockfordDigits.four(text[2:6])<<20 | crockfordDigits.four(text[6:10])
	b := crockfordDigits.four(text[10:14])<<20 | crockfordDigits.four(text[14:18])
	c := crockfordDigits.four(text[18:22])<<20 | crockfordDigits.four(text[22:26])
	// 26 characters have 130 bits, so the first one must not use its two highest.
	if top|a|b|c < 0 || top > 0xff {
		return false
	}
	binary.BigEndian.PutUint64(id[:8], uint64(top<<56|a<<16|b>>24))
	binary.BigEndian.PutUint64(id[8:], uint64(b<<40|c))
	return true
}

func writeUUID(text *[36]byte, id *[16]byte) {
	high, low := toWords(id)
	text[8], text[13], text[18], text[23] = '-', '-', '-', '-'
	putFourHex(text[0:4], high>>48)
	putFourHex(text[4:8], high>>32)
	putFourHex(text[9:13], high>>16)
	putFourHex(text[14:18], high)
	putFourHex(text[19:23], low>>48)
	putFourHex(text[24:28], low>>32)
	putFourHex(text[28:32], low>>16)
	putFourHex(text[32:36], low)
}

func writeULID(text *[26]byte, id *[16]byte) {
	high, low := toWords(id)
	text[0] = crockfordAlphabet[high>>61]
	text[1] = crockfordAlphabet[high>>56&31]
	putFourCrockford(text[2:6], high>>36)
	putFourCrockford(text[6:10], high>>16)
	putFourCrockford(text[10:14], high<<4|low>>60)
	putFourCrockford(text[14:18], low>>40)
	putFourCrockford(text[18:22], low>>20)
	putFourCrockford(text[22:26], low)
}

// putFourHex writes the lowest 16 bits.
func putFourHex(text []byte, word uint64) {
	text[0] = hexAlphabet[word>>12&15]
	text[1] = hexAlphabet[word>>8&15]
	text[2] = hexAlphabet[word>>4&15]
	text[3] = hexAlphabet[word&15]
}

// putFourCrockford writes the lowest 20 bits.
func putFourCrockford(text []byte, word uint64) {
	text[0] = crockfordAlphabet[word>>15&31]
	text[1] = crockfordAlphabet[word>>10&31]
	text[2] = crockfordAlphabet[word>>5&31]
	text[3] = crockfordAlphabet[word&31]
}

func toWords(bytes *[16]byte) (high, low uint64) {
	return binary.BigEndian.Uint64(bytes[:8]), binary.BigEndian.Uint64(bytes[8:])
}

func fromWords(high, low uint64) (bytes [16]byte) {
	binary.BigEndian.PutUint64(bytes[:8], high)
	binary.BigEndian.PutUint64(bytes[8:], low)
	return bytes
}

// textError reports a string that is not an id. It builds its message only on demand, because a caller
// that validates input rarely reads it.
type textError struct {
	expected string
	// start is a copy of the string's first bytes, so that the string itself does not escape to the heap.
	start  [quotedBytes]byte
	length uint8
}

// quotedBytes is enough for a UUID in each of its spellings.
const quotedBytes = 47

func invalidText(text []byte, expected string) error {
	err := &textError{expected: expected}
	err.length = uint8(copy(err.start[:], text))
	return err
}

func (e *textError) Error() string {
	return fmt.Sprintf("%v: %.40q is not %s", ErrInvalid, e.start[:e.length], e.expected)
}

func (e *textError) Unwrap() error { return ErrInvalid }

// invalidColumn is the error of Scan for a value of the wrong type.
func invalidColumn(source any, target string) error {
	if source == nil {
		return fmt.Errorf("%w: cannot scan NULL into idgen.%s; declare the field as *idgen.%[2]s", ErrInvalid, target)
	}
	return fmt.Errorf("%w: cannot scan %T into idgen.%s", ErrInvalid, source, target)
}

func mustParse[T any](id T, err error) T {
	if err != nil {
		panic(err)
	}
	return id
}
