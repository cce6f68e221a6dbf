//! The error for a data field whose value is missing or wrong.

use core::fmt;

use crate::Name;
use crate::layout::Field;
use crate::stall::MissingDataAdvice;

/// The call gave no value for a data field, or a value or a name that the layout does not have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FieldError {
    /// The scheme of the generator.
    pub scheme: Name,
    /// The name of the field, if it is known and is a valid name.
    pub field: Option<Name>,
    mistake: Mistake,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mistake {
    Missing,
    Unknown,
    TooGreat { value: u64, last: u64 },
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
        Self { scheme, field: Name::try_new(field).ok(), mistake: Mistake::Unknown }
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
        let field = self.field.as_ref().map_or("of this name", Name::as_str);
        match self.mistake {
            Mistake::Missing => write!(f, "{scheme}: {}", MissingDataAdvice(self.field)),
            Mistake::Unknown => write!(
                f,
                "{scheme} ids take no value for a field {field}; name a field of the kind data, in \
                 a layout with a time and a node id"
            ),
            Mistake::TooGreat { value, last } => {
                write!(f, "{field} {value} is not in 0..={last} for the {scheme} layout")
            }
        }
    }
}

impl core::error::Error for FieldError {}
