//! Parse errors and their messages.

use core::fmt::{self, Write};

use super::{Form, TextBuf};

/// An error returned when a string is not a valid integer in the expected encoding.
///
/// The error reports the first position at which the string is invalid.
///
/// # Example
/// ```
/// use idgen_core::text::Form;
///
/// let error = Form::Base58.decode::<u64>("1111111O121").unwrap_err();
/// assert!(error.is_character());
/// assert_eq!((error.at(), error.found()), (7, Some('O')));
/// assert_eq!(
///     error.to_string(),
///     "character 'O' at 7 is not in the base58 alphabet (1-9 and letters except I, O, l)",
/// );
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ParseError {
    pub(super) form: Form,
    /// Whether the expected integer has 128 bits; otherwise it has 64.
    pub(super) wide: bool,
    pub(super) at: usize,
    pub(super) found: Option<char>,
    pub(super) fault: Fault,
    /// Whether the text must be in lower case, like that of a typed id.
    pub(super) lower: bool,
    /// Whether the text was read as a typed id, and has no prefix although it needs one.
    pub(crate) lacks_prefix: bool,
}

/// The kinds of errors.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fault {
    /// The text is too short or too long. Holds its length in characters.
    Length(usize),
    /// A character is not a digit of the form.
    Character,
    /// A decimal text has a zero before other digits.
    LeadingZero,
    /// A text has a leading zero, and is no decimal number without it either, such as a UUID.
    NotDecimal,
    /// A decimal number has a minus sign.
    Negative,
    /// A digit makes the number too large for the integer type.
    Overflow,
    /// A UUID has an opening brace, but no closing one.
    Unclosed,
}

impl ParseError {
    /// Returns the encoding that was expected.
    ///
    /// # Example
    /// ```
    /// use idgen_core::text::Form;
    ///
    /// assert_eq!(Form::Hex.decode::<u64>("2a").unwrap_err().form(), Form::Hex);
    /// ```
    #[must_use]
    pub const fn form(&self) -> Form {
        self.form
    }

    /// Returns the byte offset of the invalid character, or the string's length in bytes if it is
    /// too short.
    ///
    /// # Example
    /// ```
    /// use idgen_core::text::Form;
    ///
    /// assert_eq!(Form::Decimal.decode::<u64>("1_000").unwrap_err().at(), 1);
    /// assert_eq!(Form::Hex.decode::<u64>("2a").unwrap_err().at(), 2);
    /// ```
    #[must_use]
    pub const fn at(&self) -> usize {
        self.at
    }

    /// Returns the invalid character, or `None` if the string is too short.
    ///
    /// # Example
    /// ```
    /// use idgen_core::text::Form;
    ///
    /// assert_eq!(Form::Decimal.decode::<u64>("1_000").unwrap_err().found(), Some('_'));
    /// assert_eq!(Form::Hex.decode::<u64>("2a").unwrap_err().found(), None);
    /// ```
    #[must_use]
    pub const fn found(&self) -> Option<char> {
        self.found
    }

    /// Returns `true` if the string is too short or too long.
    ///
    /// # Example
    /// ```
    /// use idgen_core::text::Form;
    ///
    /// let error = Form::Base32.decode::<u64>("1ASD13XH1F80").unwrap_err();
    /// assert!(error.is_length());
    /// assert_eq!(error.to_string(), "expected 13 characters for a 64-bit id in base32, found 12");
    /// ```
    #[must_use]
    pub const fn is_length(&self) -> bool {
        matches!(self.fault, Fault::Length(_) | Fault::Unclosed)
    }

    /// Returns `true` if a character is not in the alphabet, or is a leading zero in a decimal
    /// number.
    ///
    /// # Example
    /// ```
    /// use idgen_core::text::Form;
    ///
    /// assert!(Form::Decimal.decode::<u64>("+1").unwrap_err().is_character());
    /// assert!(Form::Decimal.decode::<u64>("01").unwrap_err().is_character());
    /// ```
    #[must_use]
    pub const fn is_character(&self) -> bool {
        matches!(
            self.fault,
            Fault::Character | Fault::LeadingZero | Fault::NotDecimal | Fault::Negative
        )
    }

    /// Returns `true` if the number is too large for the integer type.
    ///
    /// # Example
    /// ```
    /// use idgen_core::text::Form;
    ///
    /// let error = Form::Decimal.decode::<u64>("18446744073709551616").unwrap_err();
    /// assert!(error.is_overflow());
    /// assert_eq!((error.at(), error.found()), (19, Some('6')));
    /// assert!(Form::Decimal.decode::<u128>("18446744073709551616").is_ok());
    /// ```
    #[must_use]
    pub const fn is_overflow(&self) -> bool {
        matches!(self.fault, Fault::Overflow)
    }

    /// Adapts the error to a string whose digits begin after `offset` bytes.
    pub(crate) const fn after(mut self, offset: usize) -> Self {
        self.at += offset;
        self
    }

    /// Adapts the error to a typed id, whose digits are in lower case and begin `offset` bytes into
    /// the text.
    pub(crate) const fn in_typed_id(mut self, offset: usize) -> Self {
        self.lower = true;
        self.after(offset)
    }

    /// The bits of the integer type, and the length of its longest text.
    const fn limits(&self) -> (u32, usize) {
        if self.wide {
            (u128::BITS, self.form.max_width::<u128>())
        } else {
            (u64::BITS, self.form.max_width::<u64>())
        }
    }
}

impl fmt::Display for ParseError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { form, at, fault, .. } = self;
        let (bits, width) = self.limits();
        if let Fault::Length(characters) = fault {
            let least = if *form == Form::Decimal { "1 to " } else { "" };
            return write!(
                f,
                "expected {least}{width} characters for a {bits}-bit id in {form}, found \
                 {characters}"
            );
        }

        match fault {
            Fault::NotDecimal => return f.write_str("the text is not a decimal number"),
            Fault::Negative => return f.write_str("the number is negative"),
            Fault::Unclosed => {
                return f.write_str("the UUID begins with '{', but does not end with '}'");
            }
            _ => {}
        }

        // The debug form shows control characters as escapes.
        match self.found {
            Some(character) => write!(f, "character {character:?} at {at} ")?,
            None => write!(f, "the text up to {at} ")?,
        }

        match fault {
            Fault::LeadingZero => f.write_str("is a leading zero; remove it"),
            Fault::Overflow => {
                let greatest = greatest_text(*form, self.wide);
                write!(f, "makes the number exceed {bits} bits; the maximum in {form} is ")?;
                let cased = |c: char| if self.lower { c.to_ascii_lowercase() } else { c };
                greatest.chars().try_for_each(|c| f.write_char(cased(c)))
            }
            // A hex digit is wrong only in the place of a hyphen.
            Fault::Character
                if *form == Form::Uuid && self.found.is_some_and(|c| c.is_ascii_hexdigit()) =>
            {
                f.write_str("should be a hyphen; a UUID has groups of 8, 4, 4, 4 and 12 digits")
            }
            _ => {
                write!(f, "is not in the {form} alphabet ({})", form.alphabet_in_words())
            }
        }
    }
}

impl core::error::Error for ParseError {}

/// The text of the greatest integer, of 128 bits if `wide` and of 64 otherwise.
pub(super) fn greatest_text(form: Form, wide: bool) -> TextBuf {
    if wide { form.encode(u128::MAX) } else { form.encode(u64::MAX) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn is_small() {
        assert!(size_of::<ParseError>() <= 32);
    }

    fn message(form: Form, text: &str) -> String {
        form.decode::<u64>(text).unwrap_err().to_string()
    }

    #[test]
    fn a_wrong_character_is_named_with_the_alphabet() {
        for (form, text, expected) in [
            (
                Form::Uuid,
                "000000000000-0000-0000-0000000000000",
                "character '0' at 8 should be a hyphen; a UUID has groups of 8, 4, 4, 4 and 12 digits",
            ),
            (Form::Decimal, "+1", "character '+' at 0 is not in the decimal alphabet (0-9)"),
            (
                Form::Hex,
                "0123456789abcdeg",
                "character 'g' at 15 is not in the hex alphabet (0-9 and a-f)",
            ),
            (
                Form::Base32,
                "0123u56789ABC",
                "character 'u' at 4 is not in the base32 alphabet \
                 (0-9 and letters except i, l, o, u)",
            ),
            (
                Form::Base58,
                "0",
                "character '0' at 0 is not in the base58 alphabet (1-9 and letters except I, O, l)",
            ),
            (
                Form::Base62,
                "é\n",
                "character 'é' at 0 is not in the base62 alphabet (0-9, A-Z, a-z)",
            ),
            (
                Form::Base62,
                "0\n",
                r"character '\n' at 1 is not in the base62 alphabet (0-9, A-Z, a-z)",
            ),
        ] {
            assert_eq!(message(form, text), expected);
            assert!(form.decode::<u64>(text).unwrap_err().is_character());
        }
    }

    #[test]
    fn a_negative_number_is_not_blamed_on_the_alphabet() {
        let error = Form::Decimal.decode::<u64>("-42").unwrap_err();
        assert_eq!(error.to_string(), "the number is negative");
        assert!(error.is_character() && (error.at(), error.found()) == (0, Some('-')));
        assert!(message(Form::Decimal, "-4a").contains("'-' at 0 is not in the decimal alphabet"));
    }

    #[test]
    fn a_leading_zero_is_named() {
        let error = Form::Decimal.decode::<u64>("007").unwrap_err();
        assert_eq!(error.to_string(), "character '0' at 0 is a leading zero; remove it");
        assert!(error.is_character() && !error.is_length() && !error.is_overflow());
    }

    #[test]
    fn removing_a_leading_zero_is_not_advised_if_it_would_not_help() {
        let error = Form::Decimal.decode::<u64>("01890a5d").unwrap_err();
        assert_eq!(error.to_string(), "the text is not a decimal number");
        assert!(error.is_character() && error.at() == 0);
    }

    #[test]
    fn a_wrong_length_is_counted_in_characters() {
        for (form, text, expected) in [
            (Form::Decimal, "", "expected 1 to 20 characters for a 64-bit id in decimal, found 0"),
            (Form::Hex, "", "expected 16 characters for a 64-bit id in hex, found 0"),
            (
                Form::Base32,
                "0123456789AB",
                "expected 13 characters for a 64-bit id in base32, found 12",
            ),
            (
                Form::Base58,
                "111111111111é",
                "expected 11 characters for a 64-bit id in base58, found 13",
            ),
        ] {
            assert_eq!(message(form, text), expected);
            assert!(form.decode::<u64>(text).unwrap_err().is_length());
        }
        let error = Form::Base32.decode::<u128>("01ARZ3NDEKTSV").unwrap_err();
        assert_eq!(
            error.to_string(),
            "expected 26 characters for a 128-bit id in base32, found 13"
        );
        assert_eq!((error.form(), error.at(), error.found()), (Form::Base32, 13, None));
    }

    #[test]
    fn an_overflow_names_the_greatest_text() {
        let error = Form::Decimal.decode::<u64>("18446744073709551616").unwrap_err();
        assert_eq!(
            error.to_string(),
            "character '6' at 19 makes the number exceed 64 bits; the maximum in decimal is \
             18446744073709551615",
        );
        assert!(error.is_overflow() && !error.is_length() && !error.is_character());

        let error = Form::Base32.decode::<u128>("80000000000000000000000000").unwrap_err();
        assert_eq!(
            error.to_string(),
            "character '8' at 0 makes the number exceed 128 bits; the maximum in base32 is \
             7ZZZZZZZZZZZZZZZZZZZZZZZZZ",
        );
    }
}
