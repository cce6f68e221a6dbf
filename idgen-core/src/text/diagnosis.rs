//! Explains why a string could not be parsed.
//!
//! The decoders only detect that a string is invalid. This module scans it again, character by
//! character, to find the reason. Speed does not matter here.

use super::error::{Fault, greatest_text};
use super::uuid::URN;
use super::{Form, ParseError};
use crate::Word;

/// Explains why `text` is not an integer of type `W` in this form. The caller already knows that
/// the text is invalid.
#[cold]
pub(super) fn diagnose<W: Word>(form: Form, text: &str) -> ParseError {
    let first_error = match form {
        Form::Decimal => first_error_in_decimal::<W>(text),
        _ => first_error_in_fixed_width::<W>(form, text),
    };

    let (at, fault) = first_error.unwrap_or((text.len(), Fault::Overflow));
    let found = text.get(at..).and_then(|rest| rest.chars().next());
    ParseError { form, wide: is_wide::<W>(), at, found, fault, lower: false, lacks_prefix: false }
}

impl ParseError {
    /// Corrects the error for a UUID in braces or after `urn:uuid:`. If the UUID is cut off, the
    /// decoder does not recognise these spellings, and blames their first character.
    #[cold]
    pub(crate) fn in_wrapper(self, text: &str) -> Self {
        let is_urn =
            text.as_bytes().get(..URN.len()).is_some_and(|start| start.eq_ignore_ascii_case(URN));
        let (offset, uuid) = match text.strip_prefix('{') {
            _ if !self.wide => return self,
            Some(rest) => (1, rest.strip_suffix('}').unwrap_or(rest)),
            None if is_urn => (URN.len(), &text[URN.len()..]),
            None => return self,
        };

        let (at, fault) = match first_error_in_fixed_width::<u128>(Form::Uuid, uuid) {
            Some((at, fault)) => (offset + at, fault),
            None => (text.len(), Fault::Unclosed),
        };
        let found = uuid.get(at - offset..).and_then(|rest| rest.chars().next());
        Self { form: Form::Uuid, at, found, fault, ..self }
    }
}

/// Finds the first error in a string of fixed width, and returns its byte offset and kind.
///
/// Extra characters are reported as a wrong length, even if they are also invalid. An overflow is
/// reported only if the length is right.
fn first_error_in_fixed_width<W: Word>(form: Form, text: &str) -> Option<(usize, Fault)> {
    let width = form.max_width::<W>();
    let length = || Fault::Length(text.chars().count());
    for (index, (at, character)) in text.char_indices().enumerate() {
        if index == width {
            return Some((at, length()));
        }
        if form.digit_at(index, character).is_none() {
            return Some((at, Fault::Character));
        }
    }

    // Every character passed the check above and is ASCII, so bytes and characters count the same.
    if text.len() < width {
        return Some((text.len(), length()));
    }

    // The characters and the length are valid, so the number must be too large. Report the first
    // digit that exceeds the corresponding digit of the greatest integer.
    let greatest = greatest_text(form, is_wide::<W>());
    text.chars()
        .zip(greatest.chars())
        .enumerate()
        .position(|(i, (character, limit))| form.digit_at(i, character) > form.digit_at(i, limit))
        .map(|at| (at, Fault::Overflow))
}

/// The first wrong character of a decimal text. A text with too many digits and no other fault is
/// reported as an overflow, not as a wrong length.
fn first_error_in_decimal<W: Word>(text: &str) -> Option<(usize, Fault)> {
    let limit = u128::MAX >> (u128::BITS - W::BITS);
    let mut value = 0_u128;
    for (at, character) in text.char_indices() {
        let Some(digit) = character.to_digit(10) else {
            return Some((at, if is_negative(text) { Fault::Negative } else { Fault::Character }));
        };

        if at == 1 && value == 0 {
            let is_number = text.bytes().all(|byte| byte.is_ascii_digit());
            return Some((0, if is_number { Fault::LeadingZero } else { Fault::NotDecimal }));
        }
        value = match value.checked_mul(10).and_then(|tens| tens.checked_add(digit.into())) {
            Some(value) if value <= limit => value,
            _ => return Some((at, Fault::Overflow)),
        };
    }
    text.is_empty().then_some((0, Fault::Length(0)))
}

fn is_negative(text: &str) -> bool {
    matches!(text.as_bytes(), [b'-', b'1'..=b'9', rest @ ..] if rest.iter().all(u8::is_ascii_digit))
}

const fn is_wide<W: Word>() -> bool {
    W::BITS == u128::BITS
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wrong_text_of_fixed_width_names_the_place() {
        for (text, at, found) in [
            ("", 0, None),
            ("2a", 2, None),
            ("0123456789abcdef0", 16, Some('0')),
            ("0123456789abcdefé", 16, Some('é')), // too long: reported before the wrong character
            ("0123456789abcdeé", 15, Some('é')),  // 17 bytes, but 16 characters
            ("0123é6789abcde", 4, Some('é')),     // a wrong character: reported before the length
            ("0123456789abcdé", 14, Some('é')),   // 16 bytes, but 15 characters
        ] {
            let error = diagnose::<u64>(Form::Hex, text);
            assert_eq!((error.at(), error.found()), (at, found), "{text:?}");
            assert_eq!(error.is_length(), found != Some('é') || at == 16, "{text:?}");
        }
    }

    #[test]
    fn a_short_text_has_a_wrong_length_whatever_its_first_digit() {
        assert!(diagnose::<u64>(Form::Base32, "Z").is_length());
        assert!(diagnose::<u64>(Form::Base32, "ZZZZZZZZZZZZZ").is_overflow());
        assert!(diagnose::<u64>(Form::Base32, "ZZZZZZZZZZZZZZ").is_length());
    }
}
