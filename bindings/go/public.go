package idgen

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math/bits"
	"os"
	"strings"
)

// The Rust library's module `public` defines the format, and ../vectors.json has examples.

const (
	keysVariable  = "IDGEN_PUBLIC_KEYS"
	leastKeyBytes = 16

	base62Alphabet = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
	// A wrapped id's last 16 bytes are its tail. A 128-bit id has 8 more before them, its head.
	headDigits = 11
	tailDigits = 22
)

// All invalid strings get the same error, because the cause could help an attacker.
var errPublicID = fmt.Errorf("%w: not a valid public id", ErrInvalid)

// PublicIDs encrypts the ids of one kind of entity for use in URLs, where they reveal neither their
// time nor their order. idgen's other packages read and write the same strings. It is safe for
// concurrent use.
type PublicIDs[T Bits] struct {
	prefix string
	keys   []cipher.Block // at least one, the newest first
}

// PublicIDsFromEnv is like [NewPublicIDs], with the keys in IDGEN_PUBLIC_KEYS.
func PublicIDsFromEnv[T Bits](prefix string) (*PublicIDs[T], error) {
	keys := os.Getenv(keysVariable)
	if keys == "" {
		return nil, fmt.Errorf("%w: %s is not set; set it to the output of `idgen public key`", ErrInvalid, keysVariable)
	}
	return NewPublicIDs[T](prefix, keys)
}

// NewPublicIDs returns the encoder for an entity's prefix, such as "order". The keys are hexadecimal,
// comma-separated, and at least 16 bytes each. The first key encodes, and all keys decode.
func NewPublicIDs[T Bits](prefix, keys string) (*PublicIDs[T], error) {
	if prefix == "" {
		return nil, fmt.Errorf("%w: the prefix is empty; name the entity, as in \"order\"", ErrInvalid)
	}
	if err := checkPrefix(prefix); err != nil {
		return nil, err
	}

	ids := &PublicIDs[T]{prefix: prefix}
	for i, master := range strings.Split(keys, ",") {
		key, ok := deriveKey(master, prefix)
		if !ok {
			return nil, fmt.Errorf("%w: key %d is missing or invalid; use the output of `idgen public key`, "+
				"or any 16 or more bytes in hexadecimal", ErrInvalid, i+1)
		}
		ids.keys = append(ids.keys, key)
	}
	return ids, nil
}

// Encode encrypts an id, and returns its public string. It fails only for a negative id.
func (p *PublicIDs[T]) Encode(id T) (string, error) {
	number, err := widen(id)
	if err != nil {
		return "", err
	}

	var digits []byte
	if isWide[T]() {
		head, tail := wrap128(p.keys[0], number)
		digits = appendBase62(digits, fromWords(0, head), headDigits)
		digits = appendBase62(digits, tail, tailDigits)
	} else {
		_, low := toWords(&number)
		digits = appendBase62(digits, wrap64(p.keys[0], low), tailDigits)
	}
	return p.prefix + "_" + string(digits), nil
}

// Decode decrypts a public string. The error wraps [ErrInvalid], and is the same for every invalid
// string.
func (p *PublicIDs[T]) Decode(text string) (id T, err error) {
	head, tail, ok := p.split(text)
	if !ok {
		return id, errPublicID
	}

	for _, key := range p.keys {
		var number [16]byte
		if isWide[T]() {
			number, ok = unwrap128(key, head, tail)
		} else {
			number, ok = unwrap64(key, tail)
		}
		if id, fits := narrow[T](number); ok && fits {
			return id, nil
		}
	}
	return id, errPublicID
}

// split reads the wrapped id in a public string.
func (p *PublicIDs[T]) split(text string) (head uint64, tail [16]byte, ok bool) {
	headLength := 0
	if isWide[T]() {
		headLength = headDigits
	}
	digits, hasPrefix := strings.CutPrefix(text, p.prefix+"_")
	if !hasPrefix || len(digits) != headLength+tailDigits {
		return 0, tail, false
	}

	wideHead, isHeadValid := readBase62(digits[:headLength])
	excess, head := toWords(&wideHead)
	tail, isTailValid := readBase62(digits[headLength:])
	return head, tail, isHeadValid && excess == 0 && isTailValid
}

// deriveKey returns an entity's key. If the master key is short or not hexadecimal, ok is false.
func deriveKey(master, prefix string) (key cipher.Block, ok bool) {
	secret, err := hex.DecodeString(strings.TrimSpace(master))
	if err != nil || len(secret) < leastKeyBytes {
		return nil, false
	}
	derived, err := hkdf.Key(sha256.New, secret, nil, "idgen public id 1 "+prefix, 16)
	if err != nil {
		return nil, false
	}
	key, err = aes.NewCipher(derived)
	return key, err == nil
}

// appendBase62 appends a big-endian number with a fixed number of digits.
func appendBase62(text []byte, number [16]byte, width int) []byte {
	high, low := toWords(&number)
	text = append(text, make([]byte, width)...)
	for i := range width {
		var digit uint64
		low, digit = bits.Div64(high%62, low, 62)
		high /= 62
		text[len(text)-1-i] = base62Alphabet[digit]
	}
	return text
}

// readBase62 returns a big-endian number. If it needs more than 128 bits, ok is false.
func readBase62(digits string) (number [16]byte, ok bool) {
	var high, low uint64
	for i := range len(digits) {
		digit := strings.IndexByte(base62Alphabet, digits[i])
		if digit < 0 {
			return number, false
		}

		var carry, overflow uint64
		carry, low = multiplyAdd(low, 62, uint64(digit))
		if overflow, high = multiplyAdd(high, 62, carry); overflow != 0 {
			return number, false
		}
	}
	return fromWords(high, low), true
}

// multiplyAdd returns the two halves of x*y + z.
func multiplyAdd(x, y, z uint64) (high, low uint64) {
	high, low = bits.Mul64(x, y)
	low, carry := bits.Add64(low, z, 0)
	return high + carry, low
}
