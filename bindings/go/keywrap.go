package idgen

import "crypto/cipher"

// This file has AES key wrap with padding (RFC 5649), which the standard library lacks, for inputs of
// 8 and of 16 bytes. Neither needs padding.

// A wrapped value contains one of these checks: the RFC's constant, and the length in bytes.
const (
	check64  = 0xA65959A6<<32 | 8
	check128 = 0xA65959A6<<32 | 16
)

// wrapSteps is the number of AES operations for 16 bytes: six for each half (RFC 3394, section 2.2).
const wrapSteps = 12

// wrap64 encrypts a single block (RFC 5649, section 4.1).
func wrap64(key cipher.Block, plain uint64) [16]byte {
	block := fromWords(check64, plain)
	key.Encrypt(block[:], block[:])
	return block
}

// unwrap64 returns the value as a big-endian number of 128 bits, and whether it passed the check.
func unwrap64(key cipher.Block, block [16]byte) (plain [16]byte, ok bool) {
	key.Decrypt(block[:], block[:])
	check, low := toWords(&block)
	return fromWords(0, low), check == check64
}

// wrap128 returns the first 8 and the last 16 bytes of the wrapped value.
func wrap128(key cipher.Block, plain [16]byte) (head uint64, tail [16]byte) {
	var halves [2]uint64
	var block [16]byte
	halves[0], halves[1] = toWords(&plain)

	head = check128
	for step := range uint64(wrapSteps) {
		block = fromWords(head, halves[step%2])
		key.Encrypt(block[:], block[:])
		head, halves[step%2] = toWords(&block)
		head ^= step + 1
	}
	return head, fromWords(halves[0], halves[1])
}

// unwrap128 is the inverse of wrap128, and also returns whether the value passed the check.
func unwrap128(key cipher.Block, head uint64, tail [16]byte) (plain [16]byte, ok bool) {
	var halves [2]uint64
	var block [16]byte
	halves[0], halves[1] = toWords(&tail)

	for step := wrapSteps - 1; step >= 0; step-- {
		block = fromWords(head^uint64(step+1), halves[step%2])
		key.Decrypt(block[:], block[:])
		head, halves[step%2] = toWords(&block)
	}
	return fromWords(halves[0], halves[1]), head == check128
}
