//! The error of opening a handle.

use std::error::Error;
use std::fmt;

use idgen_core::generator::BuildError;
use idgen_lease::{ErrorKind, LeaseError, StoreError};

/// Why [`Ids`](crate::Ids) or [`AnyIds`](crate::AnyIds) could not be opened.
#[non_exhaustive]
pub enum OpenError {
    /// A scheme's name, a file, an address or an environment variable is wrong. A retry cannot help.
    Setting(String),
    /// The generator could not be built, or could not get a node id.
    Lease(LeaseError),
}

impl OpenError {
    /// What the caller can do about the error.
    #[must_use]
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Setting(_) => ErrorKind::Invalid,
            Self::Lease(error) => error.kind(),
        }
    }
}

impl fmt::Display for OpenError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Setting(message) => f.write_str(message),
            Self::Lease(error) => fmt::Display::fmt(error, f),
        }
    }
}

/// Writes the message, because a `main` that returns an error prints it with `Debug`.
impl fmt::Debug for OpenError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl Error for OpenError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        match self {
            Self::Setting(_) => None,
            Self::Lease(error) => error.source(),
        }
    }
}

impl From<LeaseError> for OpenError {
    fn from(error: LeaseError) -> Self {
        Self::Lease(error)
    }
}

impl From<BuildError> for OpenError {
    fn from(error: BuildError) -> Self {
        Self::Lease(error.into())
    }
}

impl From<StoreError> for OpenError {
    fn from(error: StoreError) -> Self {
        Self::Lease(error.into())
    }
}
