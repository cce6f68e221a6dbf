//! Writes and reads integers in decimal, without padding.
//!
//! A 64-bit integer is written with vector instructions if the CPU has them. Otherwise `itoa` is
//! used. The parser takes eight digits at a time. It accepts no sign and no leading zero, so that
//! each integer has only one text.
//!
//! Source for reading eight digits in three multiplications: Daniel Lemire, "Quickly parsing eight
//! digits" (2018), <https://lemire.me/blog/2018/10/03/quickly-parsing-eight-digits/>.

use super::TextBuf;
use super::vectors::Vectors;
use crate::Word;

/// A `u64` with 1 in each byte.
const EACH_BYTE: u64 = u64::from_le_bytes([1; 8]);

/// The largest number of digits that always fits 64 bits.
const SAFE_DIGITS: usize = 19;

/// 10 to the power of [`SAFE_DIGITS`]. A longer number is parsed in parts of 19 digits, which are
/// combined as `front * SAFE_VALUES + back`.
const SAFE_VALUES: u64 = 10_u64.pow(19);

/// Regular expressions of decimal strings, for 64 and 128 bits.
pub(super) const PATTERNS: [&str; 2] = [r"^(0|[1-9][0-9]{0,19})$", r"^(0|[1-9][0-9]{0,38})$"];

/// Number of digits of the greatest integer.
#[inline]
pub(super) const fn max_width<W: Word>() -> usize {
    if W::BITS == u64::BITS { 20 } else { 39 }
}

/// Writes an integer as text.
#[inline]
pub(super) fn encode<W: Word>(word: W) -> TextBuf {
    let word: u128 = word.into();
    match (u64::try_from(word), Vectors::detect()) {
        (Ok(word), Some(vectors)) if W::BITS == u64::BITS => {
            let (digits, len) = vectors.write_decimal(word);
            TextBuf::from_padded(digits, len)
        }
        (Ok(word), _) => write_portably(word),
        (Err(_), _) => write_portably(word),
    }
}

#[inline(never)]
pub(super) fn write_portably(number: impl itoa::Integer) -> TextBuf {
    TextBuf::from_ascii(itoa::Buffer::new().format(number).as_bytes())
}

/// Parses an integer. `None` if the text is not exactly what [`encode`] writes.
#[inline]
pub(super) fn decode<W: Word>(text: &[u8]) -> Option<W> {
    match text {
        [] | [b'0', _, ..] => None,
        _ if text.len() > max_width::<W>() => None,
        _ if W::BITS == u64::BITS => decode_64(text).map(W::from),
        _ => decode_128(text).and_then(W::from_u128),
    }
}

#[inline]
fn decode_64(text: &[u8]) -> Option<u64> {
    let (front, back) = text.split_at(text.len().saturating_sub(SAFE_DIGITS));
    read_safe(front)?.checked_mul(SAFE_VALUES)?.checked_add(read_safe(back)?)
}

#[inline]
fn decode_128(text: &[u8]) -> Option<u128> {
    let mut word = 0_u128;
    for part in text.rchunks(SAFE_DIGITS).rev() {
        word = word.checked_mul(SAFE_VALUES.into())?.checked_add(read_safe(part)?.into())?;
    }
    Some(word)
}

/// The value of at most [`SAFE_DIGITS`] digits. `None` if one of them is not a digit.
#[inline]
fn read_safe(digits: &[u8]) -> Option<u64> {
    let (groups, rest) = digits.as_chunks::<8>();
    let mut value = 0;
    for &group in groups {
        value = value * 100_000_000 + read_eight(group)?;
    }

    for &byte in rest {
        let digit = byte.wrapping_sub(b'0');
        if digit > 9 {
            return None;
        }
        value = value * 10 + u64::from(digit);
    }
    Some(value)
}

/// The value of eight digits. `None` if one of them is not a digit.
#[inline]
fn read_eight(digits: [u8; 8]) -> Option<u64> {
    let text = u64::from_le_bytes(digits);
    // Check all eight bytes at once. A byte is a digit (0x30 to 0x39) if its high nibble is 3, and
    // is still 3 after adding 6 to the byte.
    let upper_halves = 0xF0 * EACH_BYTE;
    if (text & upper_halves) | ((text.wrapping_add(6 * EACH_BYTE) & upper_halves) >> 4)
        != 0x33 * EACH_BYTE
    {
        return None;
    }

    let ones = text - 0x30 * EACH_BYTE;

    // Combine the digits in pairs: each even byte becomes 10 * first digit + second digit. The odd
    // bytes then hold garbage, which the mask below removes.
    let pairs = ones.wrapping_mul(10).wrapping_add(ones >> 8);

    // Each multiplication weights two of the four pairs (by 1,000,000 and 100, or by 10,000 and 1),
    // and leaves their sum in the upper 32 bits.
    let mask = 0x0000_00FF_0000_00FF;
    let outer = (pairs & mask).wrapping_mul(100 + (1_000_000 << 32));
    let inner = ((pairs >> 16) & mask).wrapping_mul(1 + (10_000 << 32));
    Some(outer.wrapping_add(inner) >> 32)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::Form;

    #[test]
    fn reference_rust_formatting() {
        for digits in 0..39 {
            let power = 10_u128.pow(digits);
            for word in [power - 1, power, power + 1, u128::MAX >> digits, u128::MAX - power] {
                assert_eq!(Form::Decimal.encode(word), *word.to_string());
                assert_eq!(Form::Decimal.decode(&word.to_string()), Ok(word));
                if let Ok(word) = u64::try_from(word) {
                    assert_eq!(Form::Decimal.encode(word), *word.to_string());
                    assert_eq!(Form::Decimal.decode(&word.to_string()), Ok(word));
                }
            }
        }
        for word in [0, u64::MAX / 2, u64::MAX - 1, u64::MAX] {
            assert_eq!(Form::Decimal.encode(word), *word.to_string());
            assert_eq!(Form::Decimal.decode(&word.to_string()), Ok(word));
        }
    }

    proptest::proptest! {
        #[test]
        fn prop_rust_formatting(word: u64, shift in 0..64_u32) {
            let word = word >> shift;
            let written = Form::Decimal.encode(word);
            let expected = word.to_string();
            proptest::prop_assert_eq!(written.as_str(), expected);
        }
    }

    /// Tests every value of each four-digit group, because the vector code works on such groups.
    #[test]
    fn digits_are_split_correctly() {
        for value in (0..10_000_u64).flat_map(|four| [four, four * 10_000, 99_999_999 - four]) {
            let word = value * 100_000_000 + (99_999_999 - value);
            assert_eq!(Form::Decimal.encode(word), *word.to_string());
        }
    }

    #[test]
    fn the_width_is_that_of_the_greatest_word() {
        assert_eq!(max_width::<u64>(), u64::MAX.to_string().len());
        assert_eq!(max_width::<u128>(), u128::MAX.to_string().len());
    }

    #[test]
    fn every_byte_but_a_digit_is_refused_at_every_place() {
        for place in 0..20 {
            for byte in 0..=0x7F_u8 {
                let mut text = *b"11111111111111111111";
                text[place] = byte;
                let text = str::from_utf8(&text).unwrap();
                let word = Form::Decimal.decode::<u64>(text);
                // Rust's parser also accepts a sign and leading zeros.
                let expected = text.parse::<u64>().ok().filter(|_| !text.starts_with(['+', '0']));
                assert_eq!(word.ok(), expected, "{text:?}");
            }
        }
    }

    #[test]
    fn an_error_names_the_right_place() {
        for (text, at, found) in [
            ("", 0, None),
            ("-1", 0, Some('-')),
            ("+1", 0, Some('+')),
            ("1 ", 1, Some(' ')),
            ("00", 0, Some('0')),
            ("01", 0, Some('0')),
            ("0x1", 1, Some('x')),
            ("1_000", 1, Some('_')),
            ("12٣", 2, Some('٣')), // a digit, but not an ASCII one
            ("18446744073709551616", 19, Some('6')),
            ("18446744073709551620", 19, Some('0')),
            ("99999999999999999999", 19, Some('9')),
            ("184467440737095516150", 20, Some('0')),
            ("1844674407370955161x", 19, Some('x')),
        ] {
            let error = Form::Decimal.decode::<u64>(text).unwrap_err();
            assert_eq!((error.at(), error.found()), (at, found), "{text:?}");
        }
        let beyond = "340282366920938463463374607431768211456";
        let error = Form::Decimal.decode::<u128>(beyond).unwrap_err();
        assert!(error.is_overflow());
        assert_eq!((error.at(), error.found()), (38, Some('6')));
    }
}
