//! One error for a function that opens a handle, generates ids and parses them.

use std::fmt;

use idgen_core::layout::WordError;
use idgen_core::{ErrorKind, FillError, GenerateError, IntegerError, ParseIdError, Stall};

/// Any error from opening a handle, generating an id, or parsing or converting one.
///
/// Each call returns a more specific error, which `?` converts to this one.
///
/// # Example
/// ```
/// # #[cfg(all(feature = "snowflake", feature = "lease"))] {
/// use idgen::prelude::*;
///
/// fn is_in_the_past(text: &str) -> Result<bool, idgen::Error> {
///     let ids = Ids::<Snowflake>::from_env()?;
///     Ok(text.parse::<Id<Snowflake>>()? < ids.generate()?)
/// }
///
/// assert!(is_in_the_past("794354201395228672")?);
/// assert_eq!(is_in_the_past("no id").unwrap_err().kind(), idgen::ErrorKind::Invalid);
/// # }
/// # Ok::<(), idgen::Error>(())
/// ```
pub struct Error {
    kind: ErrorKind,
    inner: Box<dyn std::error::Error + Send + Sync>,
}

impl Error {
    /// Returns the kind of error, which tells you whether a retry can help.
    #[must_use]
    pub const fn kind(&self) -> ErrorKind {
        self.kind
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.inner, f)
    }
}

/// Formats the error as its message, because returning an error from `main` prints it with `Debug`.
impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl std::error::Error for Error {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        self.inner.source()
    }
}

/// Converts from an error type, whose kind the given function returns.
macro_rules! convert {
    ($Error:ty, $kind_of:expr) => {
        impl From<$Error> for Error {
            fn from(error: $Error) -> Self {
                Self { kind: $kind_of(&error), inner: Box::new(error) }
            }
        }
    };
}

#[cfg(feature = "lease")]
convert!(crate::OpenError, crate::OpenError::kind);
convert!(GenerateError, GenerateError::kind);
convert!(FillError, FillError::kind);
convert!(Stall, Stall::kind);
convert!(ParseIdError, ParseIdError::kind);
convert!(WordError, |_| ErrorKind::Invalid);
convert!(IntegerError, |_| ErrorKind::Invalid);
#[cfg(feature = "sequence")]
convert!(idgen_range::Error, idgen_range::Error::kind);
