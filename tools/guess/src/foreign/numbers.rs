//! Helpers for Sqids and Hashids. Both formats encode a list of numbers with shuffled alphabets.

use crate::decoded::Decoded;
use crate::habits::count_cost;
use crate::radix;

/// In both alphabets, a number with more digits has more than 64 bits.
pub(super) const MAX_DIGITS: usize = 12;

/// Parses digits of this alphabet as a number. Returns `None` if `digits` is empty or has a leading
/// zero, because an encoder never writes such a number.
pub(super) fn number(alphabet: &[u8], digits: &[u8]) -> Option<u64> {
    if digits.len() > MAX_DIGITS || (*digits.first()? == alphabet[0] && digits.len() > 1) {
        return None;
    }
    radix::number(alphabet, digits)?.try_into().ok()
}

#[expect(clippy::cast_possible_truncation, reason = "it is less than the divisor")]
pub(super) fn remainder(number: u64, divisor: usize) -> usize {
    (number % divisor as u64) as usize
}

pub(super) fn decoded(numbers: &[u64]) -> Decoded {
    let cost = numbers.iter().map(|&number| 1.0 + count_cost(number)).sum();
    let texts: Vec<_> = numbers.iter().map(u64::to_string).collect();
    Decoded::costing(cost).text("numbers", &texts.join(", "))
}
