//! The error for a data field whose value is missing or wrong.

use core::fmt;

use crate::layout::Field;
use crate::name::{INVALID_NAME, Name};
use crate::stall::MissingDataAdvice;

/// An error for a data field whose value is missing or too large, or whose name is unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FieldError {
    /// The name of the generator's scheme.
    pub scheme: Name,
    /// The name of the field, if it is known and is a valid name.
    pub field: Option<Name>,
    mistake: Mistake,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mistake {
    Missing,
    Unknown,
    InvalidName(Excerpt),
    TooGreat { value: u64, last: u64 },
}

/// The first bytes of a string. The error is `Copy`, so it cannot own a `String`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Excerpt {
    /// A longer array would make the error type larger.
    start: [u8; 22],
    /// The length of the whole text in bytes, up to 255.
    len: u8,
}

/// For the handles of `idgen`.
#[doc(hidden)]
impl FieldError {
    #[must_use]
    pub const fn missing(scheme: Name, field: Option<Name>) -> Self {
        Self { scheme, field, mistake: Mistake::Missing }
    }

    #[must_use]
    pub fn unknown(scheme: Name, field: &str) -> Self {
        match Name::try_new(field) {
            Ok(name) => Self { scheme, field: Some(name), mistake: Mistake::Unknown },
            Err(_) => {
                Self { scheme, field: None, mistake: Mistake::InvalidName(Excerpt::of(field)) }
            }
        }
    }

    #[must_use]
    pub const fn too_great(scheme: Name, field: &Field, value: u64) -> Self {
        let mistake = Mistake::TooGreat { value, last: field.max() };
        Self { scheme, field: Some(field.name()), mistake }
    }
}

impl fmt::Display for FieldError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = self.scheme;
        let field = self.field.as_ref().map_or("", Name::as_str);
        match self.mistake {
            Mistake::Missing => write!(f, "{scheme}: {}", MissingDataAdvice(self.field)),
            Mistake::Unknown => write!(
                f,
                "{scheme} ids take no value for a field '{field}'; only data fields can be set, \
                 and only in a layout with a timestamp and a node id"
            ),
            Mistake::InvalidName(text) => {
                write!(f, "{scheme} ids take no value for a field '{text}'; {INVALID_NAME}")
            }
            Mistake::TooGreat { value, last } => {
                write!(f, "{field} {value} is not in 0..={last} for the {scheme} layout")
            }
        }
    }
}

impl core::error::Error for FieldError {}

impl Excerpt {
    fn of(text: &str) -> Self {
        let start = core::array::from_fn(|i| text.as_bytes().get(i).copied().unwrap_or(0));
        Self { start, len: u8::try_from(text.len()).unwrap_or(u8::MAX) }
    }
}

impl fmt::Display for Excerpt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let len = usize::from(self.len);
        let bytes = &self.start[..len.min(self.start.len())];
        // The last character may be incomplete.
        let text = bytes.utf8_chunks().next().map_or("", |chunk| chunk.valid());
        let rest = if text.len() < len { "..." } else { "" };
        write!(f, "{}{rest}", text.escape_debug())
    }
}
