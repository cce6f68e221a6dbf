//! The error of opening a handle.

use std::error::Error;
use std::fmt;

use idgen_core::generator::BuildError;
use idgen_lease::{ErrorKind, LeaseError, StoreError};

use crate::state::{STATE_VARIABLE, is_in_state_folder};

/// An error from opening an [`Ids`](crate::Ids), an [`AnyIds`](crate::AnyIds) or a `Sequence`, or
/// from choosing or configuring a store.
#[non_exhaustive]
pub enum OpenError {
    /// A scheme name, configuration file, address, setting or environment variable is invalid,
    /// missing, or not supported by this build. Retrying will not help.
    Setting(String),
    /// The generator could not be built, or could not get a node id.
    Lease(LeaseError),
    /// The sequence could not be opened or created.
    #[cfg(feature = "sequence")]
    #[non_exhaustive]
    Sequence {
        /// The cause.
        error: Box<idgen_range::Error>,
        /// Its message, with the store in each command that it advises.
        message: String,
    },
}

impl OpenError {
    /// Returns the kind of error, which tells you whether a retry can help.
    #[must_use]
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Setting(_) => ErrorKind::Invalid,
            Self::Lease(error) => error.kind(),
            #[cfg(feature = "sequence")]
            Self::Sequence { error, .. } => error.kind(),
        }
    }

    /// Returns whether the message already says what to do about the state folder.
    #[doc(hidden)]
    #[must_use]
    pub fn advises_on_state_folder(&self) -> bool {
        matches!(self, Self::Lease(LeaseError::Store(cause)) if cannot_create_state_folder(cause))
    }
}

impl fmt::Display for OpenError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Setting(message) => f.write_str(message),
            Self::Lease(error @ LeaseError::Store(cause)) if cannot_create_state_folder(cause) => {
                write!(f, "{error}; ")?;
                if !cause.is_about_unused_folder() {
                    // A second folder would grant the same node ids.
                    write!(
                        f,
                        "{}, or stop the folder's processes and move it with its contents; an \
                         empty folder repeats ids and numbers, so only if no process has used \
                         that one, ",
                        cause.remedy().unwrap_or_default()
                    )?;
                }
                write!(f, "set {STATE_VARIABLE} to a writable folder that survives restarts")
            }
            Self::Lease(error) => fmt::Display::fmt(error, f),
            #[cfg(feature = "sequence")]
            Self::Sequence { message, .. } => f.write_str(message),
        }
    }
}

/// Whether the default folder, or a subfolder of it, could not be created.
fn cannot_create_state_folder(error: &StoreError) -> bool {
    let StoreError::Io { doing: StoreError::MAKING_FOLDER, path, .. } = error else {
        return false;
    };

    error.kind() == ErrorKind::Refused && is_in_state_folder(path)
}

/// Formats the error as its message, because returning an error from `main` prints it with `Debug`.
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
            #[cfg(feature = "sequence")]
            Self::Sequence { error, .. } => error.source(),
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
