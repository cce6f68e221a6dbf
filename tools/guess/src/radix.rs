//! Parses numbers that are written in the alphabets of other systems, such as base 36.

pub(crate) const HEX: &[u8] = b"0123456789abcdef";
pub(crate) const BASE36: &[u8] = b"0123456789abcdefghijklmnopqrstuvwxyz";
pub(crate) const BASE62: &[u8] = b"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
pub(crate) const BASE64_URL: &[u8] =
    b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

/// The value of a digit; `None` if the alphabet lacks it.
pub(crate) fn digit(alphabet: &[u8], byte: u8) -> Option<usize> {
    alphabet.iter().position(|&digit| digit == byte)
}

/// Parses digits as a number, most significant digit first. Returns `None` if a character is not in
/// the alphabet, or if the number needs more than 128 bits.
pub(crate) fn number(alphabet: &[u8], digits: &[u8]) -> Option<u128> {
    digits.iter().try_fold(0_u128, |value, &byte| {
        value.checked_mul(alphabet.len() as u128)?.checked_add(digit(alphabet, byte)? as u128)
    })
}

/// The value of a text of exactly `length` digits.
pub(crate) fn fixed(alphabet: &[u8], length: usize, text: &str) -> Option<u128> {
    (text.len() == length).then(|| number(alphabet, text.as_bytes()))?
}

pub(crate) fn consists_of(alphabet: &[u8], text: &str) -> bool {
    text.bytes().all(|byte| alphabet.contains(&byte))
}

/// The bits of information in `length` random digits.
pub(crate) fn entropy(base: usize, length: usize) -> f64 {
    (base as f64).log2() * length as f64
}

/// Extracts `count` bits of an integer, from bit `lowest` upwards; `count` is in 1..=64.
#[expect(clippy::cast_possible_truncation, reason = "the higher bits belong to other fields")]
pub(crate) fn bits(word: u128, lowest: u32, count: u32) -> u64 {
    (word >> lowest) as u64 & (u64::MAX >> (64 - count))
}
