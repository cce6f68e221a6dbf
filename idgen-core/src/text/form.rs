//! The text forms of an integer.
//!
//! To add a form, extend the matches on [`Form`] in this file and in `decode.rs`.

use core::fmt;
use core::str::FromStr;

use super::{TextBuf, base32, base58, base62, decimal, hex, uuid};
use crate::ValueError;
use crate::Word;

/// A string encoding for ids, such as decimal or base 32.
///
/// # Example
/// ```
/// use idgen_core::text::Form;
///
/// let word = 1_541_815_603_606_036_480_u64;
/// let texts = Form::ALL.map(|form| form.encode(word));
/// assert_eq!(texts[0], "1541815603606036480");
/// assert_eq!(texts[1], "1565a11f6217a000");
/// assert_eq!(texts[2], "1ASD13XH1F800");
/// assert_eq!(texts[3], "4aaW4SzAyQK");
/// assert_eq!(texts[4], "1ptWyK4WgZU");
/// assert_eq!(texts[5], "00000000-0000-0000-1565-a11f6217a000");
/// ```
#[doc(alias = "Encoding")]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Form {
    /// Decimal digits without leading zeros. This is the only form whose length varies.
    Decimal,
    /// Fixed-width hexadecimal. Output is lower case, and input may be in either case.
    Hex,
    /// Fixed-width base 32 in Crockford's alphabet, which is the ULID format for 128 bits. Output
    /// is upper case. Input may be in either case, with `i` and `l` read as 1 and `o` as 0.
    Base32,
    /// Fixed-width base 58 in Bitcoin's alphabet, which omits `0`, `I`, `O` and `l`.
    Base58,
    /// Fixed-width base 62, with the digits 0-9, A-Z and a-z in ASCII order.
    Base62,
    /// The hyphenated UUID format. Output is lower case, and input may be in either case.
    Uuid,
}

impl Form {
    /// All text forms, in declaration order.
    pub const ALL: [Self; 6] =
        [Self::Decimal, Self::Hex, Self::Base32, Self::Base58, Self::Base62, Self::Uuid];

    /// Returns the name that [`FromStr`] accepts for this form: `decimal`, `hex`, `base32`,
    /// `base58`, `base62` or `uuid`.
    ///
    /// # Example
    /// ```
    /// use idgen_core::text::Form;
    ///
    /// assert_eq!(Form::Base32.name(), "base32");
    /// assert_eq!("base32".parse(), Ok(Form::Base32));
    /// ```
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Decimal => "decimal",
            Self::Hex => "hex",
            Self::Base32 => "base32",
            Self::Base58 => "base58",
            Self::Base62 => "base62",
            Self::Uuid => "uuid",
        }
    }

    /// Returns the length of an encoded integer of type `W`, from 11 to 36 bytes, or `None` for
    /// decimal, whose length depends on the value.
    ///
    /// # Example
    /// ```
    /// use idgen_core::text::Form;
    ///
    /// assert_eq!(Form::Base32.width::<u64>(), Some(13));
    /// assert_eq!(Form::Base32.width::<u128>(), Some(26));
    /// assert_eq!(Form::Decimal.width::<u64>(), None);
    /// ```
    #[inline]
    #[must_use]
    pub const fn width<W: Word>(self) -> Option<usize> {
        match self {
            Self::Decimal => None,
            _ => Some(self.max_width::<W>()),
        }
    }

    /// Returns the maximum length of an encoded integer of type `W`, from 11 to 39 bytes.
    ///
    /// # Example
    /// ```
    /// use idgen_core::text::Form;
    ///
    /// assert_eq!(Form::Decimal.max_width::<u64>(), 20);
    /// assert_eq!(Form::Decimal.max_width::<u128>(), 39);
    /// ```
    #[inline]
    #[must_use]
    pub const fn max_width<W: Word>(self) -> usize {
        match self {
            Self::Decimal => decimal::max_width::<W>(),
            Self::Hex => hex::width::<W>(),
            Self::Base32 => base32::RADIX.width::<W>(),
            Self::Base58 => base58::RADIX.width::<W>(),
            Self::Base62 => base62::RADIX.width::<W>(),
            Self::Uuid => uuid::WIDTH,
        }
    }

    /// Returns a regular expression for the strings that [`decode`](Self::decode) accepts as an
    /// integer of type `W`. It is anchored at both ends, and uses only syntax that ECMA-262 and
    /// other common dialects share.
    ///
    /// It matches every string that can be decoded. That includes both letter cases where the form
    /// accepts them, and i, l and o in base 32. In decimal, base 58 and base 62 it also matches
    /// some numbers that are too large for `W`, because excluding them would need a much longer
    /// expression.
    ///
    /// # Example
    /// ```
    /// use idgen_core::text::Form;
    ///
    /// assert_eq!(Form::Decimal.pattern::<u64>(), "^(0|[1-9][0-9]{0,19})$");
    /// assert_eq!(Form::Hex.pattern::<u128>(), "^[0-9A-Fa-f]{32}$");
    /// ```
    #[must_use]
    pub const fn pattern<W: Word>(self) -> &'static str {
        let [narrow, wide] = match self {
            Self::Decimal => decimal::PATTERNS,
            Self::Hex => hex::PATTERNS,
            Self::Base32 => base32::PATTERNS,
            Self::Base58 => base58::PATTERNS,
            Self::Base62 => base62::PATTERNS,
            Self::Uuid => uuid::PATTERNS,
        };
        if W::BITS == u64::BITS { narrow } else { wide }
    }

    /// Returns `true` if encoded strings sort bytewise in the same order as their integers. This
    /// holds for all fixed-width forms, but not for decimal, where "10" sorts before "9".
    ///
    /// It applies to the output of [`encode`](Self::encode), not to strings in mixed case.
    ///
    /// # Example
    /// ```
    /// use idgen_core::text::Form;
    ///
    /// assert!(Form::Base58.sorts() && Form::Base58.encode(9_u64) < Form::Base58.encode(10_u64));
    /// assert!(!Form::Decimal.sorts());
    /// ```
    #[inline]
    #[must_use]
    pub const fn sorts(self) -> bool {
        !matches!(self, Self::Decimal)
    }

    /// Encodes an integer as a string, without allocating.
    ///
    /// # Example
    /// ```
    /// use idgen_core::text::Form;
    ///
    /// assert_eq!(Form::Decimal.encode(42_u64), "42");
    /// assert_eq!(Form::Hex.encode(42_u64), "000000000000002a");
    /// assert_eq!(Form::Base32.encode(u128::MAX), "7ZZZZZZZZZZZZZZZZZZZZZZZZZ");
    /// ```
    #[inline(always)] // the form is usually a constant, so only one arm remains
    #[must_use]
    pub fn encode<W: Word>(self, word: W) -> TextBuf {
        match self {
            Self::Decimal => decimal::encode(word),
            Self::Hex => hex::encode(word),
            Self::Base32 => base32::encode(word),
            Self::Base58 => base58::RADIX.encode(word),
            Self::Base62 => base62::RADIX.encode(word),
            Self::Uuid => uuid::encode(word),
        }
    }

    /// Recognises the other ways to write a UUID: without hyphens, in braces, or as a URN. Returns
    /// the form of the digits, their offset in the text, and the digits. `None` if this is not the
    /// form of UUIDs, or the text is written in none of these ways.
    #[inline(always)]
    pub(crate) const fn other_spelling<W: Word>(self, text: &str) -> Option<(Self, usize, &str)> {
        if !matches!(self, Self::Uuid) || W::BITS != u128::BITS || text.len() == uuid::WIDTH {
            return None;
        }
        if text.len() == hex::width::<W>() && text.as_bytes()[8] != b'-' {
            return Some((Self::Hex, 0, text));
        }
        match uuid::unwrapped(text) {
            Some((offset, digits)) => Some((Self::Uuid, offset, digits)),
            None => None,
        }
    }

    /// Reads the same strings as [`decode`](Self::decode), one character at a time, so that it can
    /// run at compile time.
    pub(crate) const fn decode_const<W: Word>(self, text: &str) -> Option<u128> {
        let text = text.as_bytes();
        let has_width = match self.width::<W>() {
            Some(width) => text.len() == width,
            None => matches!(text, [_] | [b'1'..=b'9', ..]),
        };

        let base = match self {
            Self::Decimal => 10,
            Self::Hex | Self::Uuid => 16,
            Self::Base32 => 32,
            Self::Base58 => 58,
            Self::Base62 => 62,
        };

        let mut number = 0_u128;
        let mut index = 0;
        while index < text.len() {
            let Some(digit) = self.digit_at(index, text[index] as char) else { return None };
            if text[index] != b'-' {
                let Some(front) = number.checked_mul(base) else { return None };
                let Some(sum) = front.checked_add(digit as u128) else { return None };
                number = sum;
            }
            index += 1;
        }

        if has_width && number <= u128::MAX >> (u128::BITS - W::BITS) { Some(number) } else { None }
    }

    /// The value of a character as a digit of this form. Accepts every spelling that `decode`
    /// accepts, such as `o` for 0 in base 32.
    pub(super) const fn digit(self, character: char) -> Option<u32> {
        match self {
            Self::Decimal => character.to_digit(10),
            Self::Hex | Self::Uuid => character.to_digit(16),
            Self::Base32 => base32::RADIX.digit(character),
            Self::Base58 => base58::RADIX.digit(character),
            Self::Base62 => base62::RADIX.digit(character),
        }
    }

    /// The value of `character` as the digit at `index` in a fixed-width text. The hyphens of a
    /// UUID count as zeros.
    pub(super) const fn digit_at(self, index: usize, character: char) -> Option<u32> {
        match self {
            Self::Uuid if uuid::is_hyphen(index) => {
                if character == '-' {
                    Some(0)
                } else {
                    None
                }
            }
            _ => self.digit(character),
        }
    }

    /// The characters that a person may type, for error messages.
    pub(super) const fn alphabet_in_words(self) -> &'static str {
        match self {
            Self::Decimal => "0-9",
            Self::Hex => "0-9 and a-f",
            Self::Base32 => "0-9 and letters except i, l, o, u",
            Self::Base58 => "1-9 and letters except I, O, l",
            Self::Base62 => "0-9, A-Z, a-z",
            Self::Uuid => "0-9 and a-f, with hyphens after digits 8, 12, 16 and 20",
        }
    }
}

impl Form {
    /// Writes an id's text in this form, with the formatter's width. The flag `0` puts zeros before a
    /// decimal id, as it does for an integer.
    #[doc(hidden)]
    pub fn pad(self, text: &str, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match f.width() {
            Some(width) if self == Self::Decimal && f.sign_aware_zero_pad() => {
                write!(f, "{text:0>width$}")
            }
            _ => f.pad(text),
        }
    }

    /// Formats an id for `{:x}`, or for `{:X}` if `is_upper` is set. The id is formatted like an
    /// integer, except that a UUID keeps its hyphens unless the `#` or `0` flag is set.
    #[doc(hidden)]
    pub fn write_hex(self, word: u128, is_upper: bool, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let wants_number = self != Self::Uuid || f.alternate() || f.sign_aware_zero_pad();
        if wants_number {
            return if is_upper {
                fmt::UpperHex::fmt(&word, f)
            } else {
                fmt::LowerHex::fmt(&word, f)
            };
        }

        let mut bytes = [0; 36];
        bytes.copy_from_slice(self.encode(word).as_bytes());
        if is_upper {
            bytes.make_ascii_uppercase();
        }
        f.pad(core::str::from_utf8(&bytes).map_err(|_| fmt::Error)?)
    }
}

impl fmt::Display for Form {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl FromStr for Form {
    type Err = ValueError;

    /// Parses the lower-case [`name`](Form::name) of a form.
    ///
    /// # Errors
    /// Returns an error for any other string. Its message lists the valid names.
    fn from_str(name: &str) -> Result<Self, ValueError> {
        Self::ALL.into_iter().find(|form| form.name() == name).ok_or(UNKNOWN_FORM)
    }
}

const UNKNOWN_FORM: ValueError =
    ValueError::new("unknown text form; use one of decimal, hex, base32, base58, base62, uuid");

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn both_decoders_agree<W: Word>(form: Form, text: &str) {
        let decoded = form.decode::<W>(text).ok().map(Into::into);
        assert_eq!(form.decode_const::<W>(text), decoded, "{form} {text:?}");
    }

    #[test]
    fn an_unknown_name_is_answered_with_all_forms() {
        let names = Form::ALL.map(Form::name).join(", ");
        assert!(UNKNOWN_FORM.to_string().ends_with(&names));
    }

    proptest! {
        #[test]
        fn prop_the_decoder_for_constants_reads_the_same_texts(
            number: u128,
            shift in 0..128_u32,
            at in 0..40_usize,
            removed in 0..2_usize,
            inserted in "[-0-9a-zA-Zé]?",
        ) {
            let number = number >> shift;
            for form in Form::ALL {
                for text in [form.encode(number), form.encode(number.halves()[1])] {
                    let at = at % text.len();
                    let changed = [&text[..at], &inserted, &text[at + removed..]].concat();
                    for text in [&*text, &changed] {
                        both_decoders_agree::<u64>(form, text);
                        both_decoders_agree::<u128>(form, text);
                    }
                }
            }
        }
    }

    #[test]
    fn names_round_trip() {
        for form in Form::ALL {
            assert_eq!(form.name().parse(), Ok(form));
            assert_eq!(form.to_string(), form.name());
        }
        assert_eq!(format!("[{:>8}]", Form::Hex), "[     hex]");
    }

    #[test]
    fn an_unknown_name_gives_an_error_with_the_known_ones() {
        for name in ["", "Hex", "hex ", "base64"] {
            let error = name.parse::<Form>().unwrap_err();
            assert_eq!(
                error.to_string(),
                "unknown text form; use one of decimal, hex, base32, base58, base62, uuid",
            );
        }
    }

    #[test]
    fn each_form_has_its_documented_widths() {
        let widths = |form: Form| {
            let narrow = form.max_width::<u64>();
            let wide = form.max_width::<u128>();
            let fixed = (form.width::<u64>(), form.width::<u128>());
            assert_eq!(form.sorts(), fixed == (Some(narrow), Some(wide)));
            assert_eq!(form.sorts(), fixed != (None, None));
            (narrow, wide)
        };
        let expected = [(20, 39), (16, 32), (13, 26), (11, 22), (11, 22), (36, 36)];
        assert_eq!(Form::ALL.map(widths), expected);
        assert!(!Form::Decimal.sorts());
    }
}
