//! The kind and the remedy of each error.

use std::io;

use super::{LeaseError, StoreError};
use crate::{ErrorKind, Remedy};

/// Whether a folder is unusable until a person changes it, or the path.
fn is_lasting(error: &io::Error) -> bool {
    use io::ErrorKind::{
        AlreadyExists, InvalidFilename, IsADirectory, NotADirectory, PermissionDenied,
        ReadOnlyFilesystem,
    };
    let is_wrong_path =
        matches!(error.kind(), AlreadyExists | InvalidFilename | IsADirectory | NotADirectory);
    is_wrong_path || matches!(error.kind(), PermissionDenied | ReadOnlyFilesystem)
}

impl Remedy {
    /// A [`StoreError::Fleet`] with this remedy.
    #[doc(hidden)]
    pub fn error(self, place: &str, why: impl Into<String>) -> StoreError {
        StoreError::Fleet { place: place.into(), why: why.into(), remedy: Some(self) }
    }
}

impl StoreError {
    /// The step that the message advises, if it is one that a [`Remedy`] can name.
    #[must_use]
    pub fn way_out(&self) -> Option<Remedy> {
        match self {
            Self::Io { source, .. } if is_lasting(source) => None,
            Self::Io { .. } | Self::Server { .. } | Self::NotStarted { .. } => Some(Remedy::Wait),
            Self::Held { .. } | Self::NoneFree { .. } | Self::Lost { .. } => Some(Remedy::Wait),
            Self::Reassigned { .. } | Self::Forked => Some(Remedy::Wait),
            Self::Moved { .. } | Self::Replaced { .. } => Some(Remedy::Redeploy),
            Self::Fleet { remedy, .. } => remedy.clone(),
            _ => None,
        }
    }

    /// What the caller can do about the error.
    #[must_use]
    pub fn kind(&self) -> ErrorKind {
        match (self, self.way_out()) {
            (Self::SameFolder { .. } | Self::Unsupported { .. }, _) => ErrorKind::Invalid,
            (_, Some(Remedy::Wait | Remedy::FinishMove)) => ErrorKind::Unavailable,
            _ => ErrorKind::Refused,
        }
    }
}

impl LeaseError {
    /// What the caller can do about the error.
    #[must_use]
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Store(error) => error.kind(),
            Self::Early { .. } | Self::Keeper(_) | Self::Forked => ErrorKind::Unavailable,
            _ => ErrorKind::Invalid,
        }
    }
}
