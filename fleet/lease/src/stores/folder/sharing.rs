//! The rights of a new subfolder, in a state folder that several users share.
//!
//! A folder is *shared* if its group may write, and it has the setgid bit. A new subfolder of such a
//! folder is shared too. Any other is private.

use std::fs::{self, DirBuilder, Metadata, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, PermissionsExt};
use std::path::Path;

const PRIVATE: u32 = 0o700;
const SHARED: u32 = 0o2770;

/// The setgid bit, and the group's right to write.
const SIGNS_OF_SHARING: u32 = 0o2020;

/// Creates a folder in an existing one. Unless `may_share`, it is private.
pub(super) fn create(folder: &Path, may_share: bool) -> io::Result<()> {
    let is_shared = may_share && folder.parent().is_some_and(is_shared);
    DirBuilder::new().mode(if is_shared { SHARED } else { PRIVATE }).create(folder)?;
    // The umask may have taken rights away.
    if is_shared && fs::metadata(folder)?.mode() & SHARED != SHARED {
        fs::set_permissions(folder, Permissions::from_mode(SHARED))?;
    }
    Ok(())
}

/// Whether other users use this subfolder, and a new one beside it would be closed to them.
pub(super) fn would_shut_out(subfolder: &Path) -> bool {
    let own = rustix::process::geteuid().as_raw();
    // No mode stops root.
    let is_foreign = |file: Metadata| ![own, 0].contains(&file.uid());
    let has_foreign_files = || {
        let files = fs::read_dir(subfolder).into_iter().flatten().flatten();
        files.filter_map(|file| file.metadata().ok()).any(is_foreign)
    };
    !subfolder.parent().is_some_and(is_shared) && (is_shared(subfolder) || has_foreign_files())
}

fn is_shared(folder: &Path) -> bool {
    fs::metadata(folder).is_ok_and(|it| it.mode() & SIGNS_OF_SHARING == SIGNS_OF_SHARING)
}
