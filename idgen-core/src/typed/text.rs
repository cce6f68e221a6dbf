//! Writes and reads the text of a typed id: a prefix, an underscore and base 32.

use core::fmt;
use core::ops::Deref;

use crate::ValueError;
use crate::layout::WordError;
use crate::text::{Form, ParseError, ascii};
use crate::wraps::wraps;
use crate::{Scheme, Word};

/// Longest prefix, in bytes.
const MAX_PREFIX: usize = 63;

/// Longest text: a prefix, the underscore, and the digits of 128 bits.
const MAX_TEXT: usize = MAX_PREFIX + 1 + 26;

/// The prefix of a typed id: up to 63 characters from `a-z` and `_`, starting and ending with a
/// letter. It may be empty.
///
/// # Example
/// ```
/// use idgen_core::typed::Prefix;
///
/// const ORDER: Prefix = Prefix::new("order"); // checked at compile time
/// assert_eq!(ORDER.as_str(), "order");
/// assert!(Prefix::try_new("Order").is_err());
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Prefix<'a>(&'a str);

impl<'a> Prefix<'a> {
    /// Creates a prefix. Use this for constants, and [`try_new`](Self::try_new) for strings that
    /// are only known at run time.
    ///
    /// # Panics
    /// Panics if the prefix is invalid. In a constant, this is a compile error.
    #[must_use]
    pub const fn new(prefix: &'a str) -> Self {
        match Self::try_new(prefix) {
            Ok(prefix) => prefix,
            Err(_) => {
                panic!(
                    "a prefix must have at most 63 characters from a-z and '_', and must start \
                     and end with a letter"
                )
            }
        }
    }

    /// Creates a prefix from a string that is only known at run time.
    ///
    /// # Errors
    /// Returns an error if the prefix is longer than 63 bytes, has a character other than `a-z` and
    /// `_`, or starts or ends with an underscore.
    pub const fn try_new(prefix: &'a str) -> Result<Self, ValueError> {
        let bytes = prefix.as_bytes();
        if bytes.len() > MAX_PREFIX {
            return Err(INVALID_PREFIX);
        }

        let mut i = 0;
        while i < bytes.len() {
            let is_end = i == 0 || i + 1 == bytes.len();
            match bytes[i] {
                b'a'..=b'z' => {}
                b'_' if !is_end => {}
                _ => return Err(INVALID_PREFIX),
            }
            i += 1;
        }
        Ok(Self(prefix))
    }

    /// Returns the prefix as a string slice.
    #[must_use]
    pub const fn as_str(self) -> &'a str {
        self.0
    }
}

/// Formats an id of any scheme as a prefix, an underscore and base 32 digits. If the prefix is
/// empty, there is no underscore.
///
/// # Example
/// ```
/// use idgen_core::typed::{Prefix, encode};
///
/// let word = 0x0189_0a5d_ac96_774b_bcce_b302_099a_8057_u128;
/// assert_eq!(&*encode(Prefix::new("prefix"), word), "prefix_01h455vb4pex5vsknk084sn02q");
/// ```
#[must_use]
#[inline]
pub fn encode<W: Word>(prefix: Prefix<'_>, word: W) -> TypedText {
    let digits = Form::Base32.encode(word);
    let mut text = TypedText { bytes: [0; MAX_TEXT], len: 0 };

    text.push(prefix.0.as_bytes());
    if !prefix.0.is_empty() {
        text.push(b"_");
    }

    let digits_at = text.len;
    text.push(digits.as_bytes());
    // Setting the bit 0x20 turns an ASCII letter into lower case, and leaves the digits 0 to 9
    // unchanged.
    text.bytes[digits_at..text.len].iter_mut().for_each(|digit| *digit |= 0x20);
    text
}

impl Scheme {
    /// Formats an id with a prefix, like [`typed::encode`](encode).
    #[must_use]
    #[expect(clippy::cast_possible_truncation, reason = "a 64-bit layout has words of 64 bits")]
    pub fn typed(&self, prefix: Prefix<'_>, word: u128) -> TypedText {
        if self.layout.width() == 64 { encode(prefix, word as u64) } else { encode(prefix, word) }
    }
}

/// Parses a string into its prefix and the id's integer value.
///
/// # Errors
/// Returns an error if the string is not a valid prefix followed by a base 32 integer of type `W`.
///
/// # Example
/// ```
/// use idgen_core::typed::decode;
///
/// let (prefix, word) = decode::<u128>("prefix_01h455vb4pex5vsknk084sn02q")?;
/// assert_eq!((prefix.as_str(), word), ("prefix", 0x0189_0a5d_ac96_774b_bcce_b302_099a_8057));
/// # Ok::<(), idgen_core::typed::TypedIdError>(())
/// ```
pub fn decode<W: Word>(text: &str) -> Result<(Prefix<'_>, W), TypedIdError> {
    // The fast path: in a valid text the digits have a fixed width, so there is no need to search
    // for the underscore.
    let width = Form::Base32.max_width::<W>();
    if let Some((front, digits)) = text.split_at_checked(text.len().wrapping_sub(width))
        && let Some(prefix) = front.strip_suffix('_').filter(|prefix| !prefix.is_empty())
        && let Ok(word) = Form::Base32.decode::<W>(digits)
        && is_lower_case_of(digits.as_bytes(), Form::Base32.encode(word).as_bytes())
    {
        return Ok((Prefix::try_new(prefix)?, word));
    }

    let (prefix, digits) = match text.rsplit_once('_') {
        Some(("", _)) => return Err(TypedIdError::LoneSeparator),
        Some((prefix, digits)) => (Prefix::try_new(prefix)?, digits),
        None => (Prefix(""), text),
    };

    let is_forbidden = |c: char| c.is_ascii_uppercase() || matches!(c, 'i' | 'l' | 'o' | 'u');
    let digits_at = text.len() - digits.len();
    if let Some((at, found)) = digits.char_indices().find(|&(_, c)| is_forbidden(c)) {
        return Err(TypedIdError::Alphabet { at: digits_at + at, found });
    }

    let word = Form::Base32.decode(digits);
    Ok((prefix, word.map_err(|error| TypedIdError::Suffix(error.in_typed_id(digits_at)))?))
}

/// Whether `text` equals `upper` in lower case. Both must consist of letters and digits, and have
/// the same length. The comparison has no branch.
#[inline]
fn is_lower_case_of(text: &[u8], upper: &[u8]) -> bool {
    text.iter().zip(upper).fold(0, |differs, (text, upper)| differs | text ^ (upper | 0x20)) == 0
}

/// A formatted typed id: 13 to 90 ASCII characters in a stack buffer that dereferences to [`str`].
#[derive(Clone, Copy)]
pub struct TypedText {
    bytes: [u8; MAX_TEXT],
    len: usize,
}

impl TypedText {
    #[inline]
    fn push(&mut self, text: &[u8]) {
        self.bytes[self.len..][..text.len()].copy_from_slice(text);
        self.len += text.len();
    }

    /// Returns the string as ASCII bytes.
    #[must_use]
    pub fn as_bytes(&self) -> &[u8] {
        &self.bytes[..self.len]
    }
}

impl Deref for TypedText {
    type Target = str;

    #[inline]
    fn deref(&self) -> &str {
        ascii(&self.bytes, self.len)
    }
}

impl fmt::Debug for TypedText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&**self, f)
    }
}

impl fmt::Display for TypedText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self)
    }
}

const INVALID_PREFIX: ValueError = ValueError::new(
    "a prefix must have at most 63 characters from a-z and '_', and must start and end with a \
     letter",
);

/// An error returned when a string cannot be parsed as a typed id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum TypedIdError {
    /// The prefix is invalid.
    Prefix(ValueError),
    /// The prefix belongs to another entity.
    OtherPrefix {
        /// The prefix of the expected entity.
        expected: &'static str,
    },
    /// The string starts with an underscore, but an empty prefix must not be followed by one.
    LoneSeparator,
    /// The part after the prefix has an upper-case letter, or one of i, l, o and u. Typed ids do
    /// not allow these.
    Alphabet {
        /// The byte offset of the invalid character in the string.
        at: usize,
        /// The character that is not allowed.
        found: char,
    },
    /// The part after the optional prefix is not a base 32 number of the right width. The offset in
    /// the inner error counts from the start of the whole text.
    Suffix(ParseError),
    /// The integer is not a valid id of the scheme.
    Word(WordError),
}

impl fmt::Display for TypedIdError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Prefix(error) => error.fmt(f),
            Self::OtherPrefix { expected } => {
                write!(f, "the id belongs to another entity; expected the prefix '{expected}'")
            }
            Self::LoneSeparator => {
                f.write_str("the id starts with '_'; add a prefix or remove the underscore")
            }
            Self::Alphabet { at, found } => write!(
                f,
                "character '{found}' at {at} is not allowed in a typed id; expected 0-9 or a-z, \
                 except i, l, o and u"
            ),
            Self::Suffix(error) if error.lacks_prefix => {
                f.write_str("the id has no prefix; a typed id starts with its prefix and '_'")
            }
            Self::Suffix(error) => write!(f, "after the prefix: {error}"),
            Self::Word(error) => error.fmt(f),
        }
    }
}

impl core::error::Error for TypedIdError {
    fn source(&self) -> Option<&(dyn core::error::Error + 'static)> {
        match self {
            Self::Suffix(error) => Some(error),
            _ => None,
        }
    }
}

wraps!(TypedIdError: Prefix(ValueError), Word(WordError));
