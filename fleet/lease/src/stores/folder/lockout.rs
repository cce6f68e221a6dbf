//! Detects that a command has left files in a state folder that the folder's users cannot use.
//!
//! This usually happens when root runs a command on a service's folder. The command is not refused,
//! because a script may run `chown` afterwards.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

#[cfg(unix)]
use super::sharing::{repair_command, unusable_by_others};
use crate::text::folder_name::shown;

/// Compares a state folder before and after a command, so that only new problems are reported.
#[derive(Debug)]
pub struct LockoutCheck {
    folder: PathBuf,
    unusable_before: BTreeSet<PathBuf>,
}

impl LockoutCheck {
    /// Inspects the folder. Call this before the command writes anything.
    #[must_use]
    pub fn begin(folder: &Path) -> Self {
        Self { folder: folder.into(), unusable_before: unusable_by_others(folder) }
    }

    /// Returns a warning with the repair, if this user has locked the folder's users out of a file.
    #[must_use]
    pub fn warning(&self) -> Option<String> {
        let unusable = unusable_by_others(&self.folder);
        let file = shown(unusable.difference(&self.unusable_before).next()?);
        let repair = repair_command(&self.folder)?;
        Some(format!(
            "the state folder belongs to another user or group, whose processes cannot use {file}; \
             run `{repair}`"
        ))
    }
}

/// On Windows, new files inherit the folder's permissions.
#[cfg(not(unix))]
fn unusable_by_others(_: &Path) -> BTreeSet<PathBuf> {
    BTreeSet::new()
}

#[cfg(not(unix))]
fn repair_command(_: &Path) -> Option<String> {
    None
}
