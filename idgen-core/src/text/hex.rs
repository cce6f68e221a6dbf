//! Writes and parses fixed-width hexadecimal: 16 digits for 64 bits, or 32 for 128 bits. The most
//! significant digit comes first.
//!
//! Output is in lower case, like the UUIDs in RFC 9562 (section 4). Input may be in either case.

use super::TextBuf;
use super::vectors::Vectors;
use crate::Word;

/// Regular expressions of hexadecimal strings, for 64 and 128 bits.
pub(super) const PATTERNS: [&str; 2] = [r"^[0-9A-Fa-f]{16}$", r"^[0-9A-Fa-f]{32}$"];

/// Number of characters in the text of any integer of type `W`.
#[inline]
pub(super) const fn width<W: Word>() -> usize {
    if W::BITS == u64::BITS { 16 } else { 32 }
}

/// Writes an integer as text.
#[inline]
pub(super) fn encode<W: Word>(word: W) -> TextBuf {
    let digits = match Vectors::detect() {
        Some(vectors) => vectors.write_hex(word.into()),
        None => write_portably(word.into()),
    };
    TextBuf::from_ascii(&digits[32 - width::<W>()..])
}

/// Parses an integer. `None` if the text has another width or a character that is not a digit.
#[inline]
pub(super) fn decode<W: Word>(text: &[u8]) -> Option<W> {
    if text.len() != width::<W>() {
        return None;
    }

    let mut digits = [b'0'; 32];
    digits[32 - text.len()..].copy_from_slice(text);
    W::from_u128(match Vectors::detect() {
        Some(vectors) => vectors.read_hex(&digits)?,
        None => read_portably(&digits)?,
    })
}

/// The 32 digits of a number.
#[inline]
pub(super) fn write_portably(number: u128) -> [u8; 32] {
    let mut text = [0; 32];
    for (eight, four) in text.as_chunks_mut().0.iter_mut().zip(number.to_be_bytes().as_chunks().0) {
        *eight = write_eight(u32::from_be_bytes(*four));
    }
    text
}

/// Parses 32 digits. `None` if a character is not a digit.
#[inline]
pub(super) fn read_portably(text: &[u8; 32]) -> Option<u128> {
    let mut eights = text.as_chunks().0.iter();
    eights.try_fold(0, |number, eight| Some(number << 32 | u128::from(read_eight(*eight)?)))
}

/// A `u64` with 1 in each byte.
const EACH_BYTE: u64 = u64::from_le_bytes([1; 8]);

/// Computes eight digits together, each in a byte of one `u64`.
#[inline(always)]
fn write_eight(number: u32) -> [u8; 8] {
    let fours = (u64::from(number) << 16 | u64::from(number)) & 0x0000_FFFF_0000_FFFF;
    let twos = (fours << 8 | fours) & 0x00FF_00FF_00FF_00FF;
    let values = (twos << 4 | twos) & (15 * EACH_BYTE);
    // Find the digits that need a letter: adding 6 to a value of 10 or more sets bit 4 of its byte.
    let letters = (values + 6 * EACH_BYTE) >> 4 & EACH_BYTE;
    (values + 0x30 * EACH_BYTE + letters * u64::from(b'a' - b'0' - 10)).to_be_bytes()
}

/// The value of eight digits. `None` if a character is not a digit.
#[inline(always)]
fn read_eight(text: [u8; 8]) -> Option<u64> {
    let text = u64::from_be_bytes(text);
    // `within` checks eight ASCII characters at once. It sets the highest bit of each byte whose
    // character is in `first..=last`.
    let within = |text: u64, first: u8, last: u8| {
        text.wrapping_add(u64::from(0x80 - first) * EACH_BYTE)
            & !text.wrapping_add(u64::from(0x7F - last) * EACH_BYTE)
    };
    let digits = within(text, b'0', b'9') | within(text | (0x20 * EACH_BYTE), b'a', b'f');

    let values = (text & (15 * EACH_BYTE)) + 9 * (text >> 6 & EACH_BYTE);
    let twos = (values >> 4 | values) & 0x00FF_00FF_00FF_00FF;
    let fours = (twos >> 8 | twos) & 0x0000_FFFF_0000_FFFF;
    ((!digits | text) & (0x80 * EACH_BYTE) == 0).then_some((fours >> 16 | fours) & 0xFFFF_FFFF)
}

#[cfg(test)]
mod tests {
    use crate::text::Form;

    #[test]
    fn reference_rust_formatting() {
        for shift in 0..128 {
            for word in [u128::MAX >> shift, 1 << shift] {
                assert_eq!(Form::Hex.encode(word), *format!("{word:032x}"));
                assert_eq!(Form::Hex.decode(&format!("{word:032X}")), Ok(word));
                if let Ok(word) = u64::try_from(word) {
                    assert_eq!(Form::Hex.encode(word), *format!("{word:016x}"));
                    assert_eq!(Form::Hex.decode(&format!("{word:016X}")), Ok(word));
                }
            }
        }
    }

    /// RFC 9562, appendix A.6: a UUID of version 7.
    #[test]
    fn reference_rfc_9562() {
        let word = 0x017F_22E2_79B0_7CC3_98C4_DC0C_0C07_398F_u128;
        let text = "017f22e279b07cc398c4dc0c0c07398f";
        assert_eq!(Form::Hex.encode(word), text);
        assert_eq!(Form::Hex.decode(text), Ok(word));
        assert_eq!(Form::Hex.decode(&text.to_uppercase()), Ok(word));
    }
}
