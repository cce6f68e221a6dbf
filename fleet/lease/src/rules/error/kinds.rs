//! The kind and the remedy of each error.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::io;
use std::sync::Mutex;

use super::{LeaseError, StoreError};
use crate::process::lock;
use crate::{ErrorKind, PerProcess, Remedy};

/// The remedy of each recent [`StoreError::Fleet`], by a hash of the error. Programs match on that
/// variant's two fields, so the remedy cannot be a third.
///
/// New entries go into the first map. When that is full, it replaces the second, which bounds the
/// memory.
static REMEDIES: PerProcess<Mutex<[BTreeMap<u64, Remedy>; 2]>> = PerProcess::new();

/// The capacity of each map. An error's remedy is kept until at least this many other errors have
/// been created.
const KEPT: usize = 4_096;

// Parsed text: an error whose message is changed after its creation loses its remedy.
fn key(place: &str, why: &str) -> u64 {
    BuildHasherDefault::<DefaultHasher>::new().hash_one((place, why))
}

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
        let why = why.into();

        let [latest, older] = &mut *lock(REMEDIES.here());
        if latest.len() == KEPT {
            *older = core::mem::take(latest);
        }
        latest.insert(key(place, &why), self);

        StoreError::fleet(place, why)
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
            Self::Fleet { place, why } => {
                lock(REMEDIES.here()).iter().find_map(|map| map.get(&key(place, why)).cloned())
            }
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
