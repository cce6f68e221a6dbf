//! The text of a UUID: 32 hexadecimal digits with hyphens after the 8th, 12th, 16th and 20th.
//!
//! It is written in lower case and read in either case. A 64-bit integer is written as the 128-bit
//! integer of the same value.
//!
//! The form itself requires the hyphens, and accepts nothing around the digits. An id's `parse`
//! also reads a UUID without hyphens, in braces, or after `urn:uuid:`, as the `uuid` crate does.
//!
//! # Source
//! RFC 9562, section 4.

use super::vectors::Vectors;
use super::{TextBuf, hex};
use crate::Word;

/// Number of characters of the text.
pub(super) const WIDTH: usize = 36;

/// Regular expressions of UUID strings, for 64 and 128 bits.
pub(super) const PATTERNS: [&str; 2] = [
    r"^0{8}-0{4}-0{4}-[0-9A-Fa-f]{4}-[0-9A-Fa-f]{12}$",
    r"^[0-9A-Fa-f]{8}-([0-9A-Fa-f]{4}-){3}[0-9A-Fa-f]{12}$",
];

/// Where each group of four digits starts in the text.
const FOURS: [usize; 8] = [0, 4, 9, 14, 19, 24, 28, 32];

pub(super) const URN: &[u8] = b"urn:uuid:";

/// Whether the text has a hyphen at this index.
pub(super) const fn is_hyphen(index: usize) -> bool {
    matches!(index, 8 | 13 | 18 | 23)
}

/// The UUID within `{…}` or after `urn:uuid:`, and its offset in the text.
pub(super) const fn unwrapped(text: &str) -> Option<(usize, &str)> {
    let bytes = text.as_bytes();
    let start = match bytes {
        [b'{', uuid @ .., b'}'] if uuid.len() == WIDTH => 1,
        _ if bytes.len() == URN.len() + WIDTH
            && bytes.split_at(URN.len()).0.eq_ignore_ascii_case(URN) =>
        {
            URN.len()
        }
        _ => return None,
    };

    // Both cuts are next to an ASCII character or at the end, so they split no character.
    Some((start, text.split_at(start).1.split_at(WIDTH).0))
}

#[inline(always)]
pub(super) fn encode<W: Word>(word: W) -> TextBuf {
    // Call `from_padded` in each arm. If the arms returned an array for one shared call, that array
    // would be copied through memory.
    match Vectors::detect() {
        Some(vectors) => TextBuf::from_padded(vectors.write_uuid(word.into()), 36),
        None => TextBuf::from_padded(write_portably(word.into()), 36),
    }
}

#[inline(always)]
pub(super) fn decode<W: Word>(text: &[u8]) -> Option<W> {
    let text = text.try_into().ok()?;
    W::from_u128(match Vectors::detect() {
        Some(vectors) => vectors.read_uuid(text)?,
        None => read_portably(text)?,
    })
}

#[cold]
pub(super) fn write_portably(number: u128) -> [u8; WIDTH] {
    let mut text = [b'-'; WIDTH];
    for (four, start) in hex::write_portably(number).as_chunks::<4>().0.iter().zip(FOURS) {
        text[start..start + 4].copy_from_slice(four);
    }
    text
}

#[cold]
pub(super) fn read_portably(text: &[u8; WIDTH]) -> Option<u128> {
    if [text[8], text[13], text[18], text[23]] != *b"----" {
        return None;
    }

    let mut digits = [0; 32];
    for (four, start) in digits.as_chunks_mut::<4>().0.iter_mut().zip(FOURS) {
        four.copy_from_slice(&text[start..start + 4]);
    }
    hex::read_portably(&digits)
}

#[cfg(test)]
mod tests {
    use crate::text::Form;

    /// RFC 9562, appendix A.6.
    #[test]
    fn reference_rfc_9562() {
        let word = 0x017F_22E2_79B0_7CC3_98C4_DC0C_0C07_398F_u128;
        let text = "017f22e2-79b0-7cc3-98c4-dc0c0c07398f";
        assert_eq!(Form::Uuid.encode(word), text);
        assert_eq!(Form::Uuid.decode(text), Ok(word));
        assert_eq!(Form::Uuid.decode(&text.to_uppercase()), Ok(word));
    }

    #[test]
    fn an_error_names_the_place() {
        for (text, at) in [
            ("017f22e279b07cc398c4dc0c0c07398f", 8),
            ("{017f22e2-79b0-7cc3-98c4-dc0c0c07398f}", 0),
            ("017f22e2-79b0-7cc3-98c4-dc0c0c07398", 35),
            ("017f22e2-79b0-7cc3-98c4-dc0c0c07398ff", 36),
            ("017f22e2-79b0-7cc3-98c4-dc0c0c07398g", 35),
            ("017f22e2-79b0-7cc3098c4-dc0c0c07398f", 18),
        ] {
            assert_eq!(Form::Uuid.decode::<u128>(text).unwrap_err().at(), at, "{text}");
        }
        let error = Form::Uuid.decode::<u64>("00000000-0000-0001-0000-000000000000").unwrap_err();
        assert!(error.is_overflow() && error.at() == 17, "{error}");
    }
}
