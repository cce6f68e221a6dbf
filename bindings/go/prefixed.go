package idgen

import (
	"fmt"
	"strings"
)

const longestPrefix = 63

// FormatPrefixed returns an id as `idgen generate --prefix` prints it, such as order_1asd13xh1f800:
// the prefix, an underscore, and 13 or 26 digits of base 32. For a UUID, that is its TypeID.
//
// A prefix has up to 63 characters from a-z and _, with a letter at both ends. If it is empty, there
// is no underscore.
func FormatPrefixed[T Bits](prefix string, id T) (string, error) {
	if err := checkPrefix(prefix); err != nil {
		return "", err
	}
	number, err := widen(id)
	if err != nil {
		return "", err
	}

	text := lowerCaseDigits(&number)
	digits := text[len(text)-digitsOf[T]():]
	if prefix == "" {
		return string(digits), nil
	}
	return prefix + "_" + string(digits), nil
}

// ParsePrefixed parses what [FormatPrefixed] returns. It rejects any other prefix, and upper case.
//
//	id, err := idgen.ParsePrefixed[idgen.ID]("order_1asd13xh1f800", "order")
func ParsePrefixed[T Bits](text, prefix string) (id T, err error) {
	found, parsed, err := splitPrefixed[T](text)
	if err != nil {
		return id, err
	}
	if found != prefix {
		return id, fmt.Errorf("%w: %s does not have the prefix %q", ErrInvalid, text, prefix)
	}
	return parsed, nil
}

// ParseTypeID splits a TypeID into its prefix and its UUID. If you know the prefix, use
// [ParsePrefixed].
func ParseTypeID(text string) (prefix string, id UUID, err error) { return splitPrefixed[UUID](text) }

func splitPrefixed[T Bits](text string) (prefix string, id T, err error) {
	digits := text
	if at := strings.LastIndexByte(text, '_'); at > 0 {
		prefix, digits = text[:at], text[at+1:]
	}
	if err := checkPrefix(prefix); err != nil {
		return "", id, err
	}

	id, ok := readLowerCaseDigits[T](digits)
	if !ok {
		expected := fmt.Sprintf("a prefixed %T, which ends in %d digits of lower-case base 32", id, digitsOf[T]())
		return "", id, invalidText([]byte(text), expected)
	}
	return prefix, id, nil
}

func checkPrefix(prefix string) error {
	isForbidden := func(character rune) bool { return (character < 'a' || character > 'z') && character != '_' }
	hasLoneUnderscore := strings.HasPrefix(prefix, "_") || strings.HasSuffix(prefix, "_")
	if len(prefix) > longestPrefix || hasLoneUnderscore || strings.ContainsFunc(prefix, isForbidden) {
		return fmt.Errorf("%w: a prefix must have at most %d characters from a-z and '_', and must start and end with a letter",
			ErrInvalid, longestPrefix)
	}
	return nil
}

// digitsOf returns how many digits of base 32 an id of this type has.
func digitsOf[T Bits]() int {
	if isWide[T]() {
		return 26
	}
	return 13
}

func lowerCaseDigits(number *[16]byte) (text [26]byte) {
	writeULID(&text, number)
	for i := range text {
		text[i] |= 'a' - 'A' // the digits 0 to 9 have this bit already
	}
	return text
}

func readLowerCaseDigits[T Bits](digits string) (id T, ok bool) {
	if len(digits) != digitsOf[T]() {
		return id, false
	}
	padded := [26]byte([]byte("00000000000000000000000000"))
	copy(padded[len(padded)-len(digits):], digits)

	// A ULID has other spellings, such as upper case, which a prefixed id must not have.
	var number [16]byte
	if !readULID(&number, padded[:]) || lowerCaseDigits(&number) != padded {
		return id, false
	}
	return narrow[T](number)
}
