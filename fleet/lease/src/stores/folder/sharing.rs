//! Permissions in a state folder that several users share.
//!
//! A folder is *shared* if its group may write, and it has the setgid bit. A new subfolder of such a
//! folder is shared too. Any other is private. No file's owner is ever changed.

use std::collections::BTreeSet;
use std::fs::{self, DirBuilder, File, Metadata, Permissions};
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

use crate::text::shell::quoted;
use crate::text::warning::warn;

const PRIVATE: u32 = 0o700;
const FOR_GROUP: u32 = 0o770;
const SETGID: u32 = 0o2000;
const SHARED: u32 = SETGID | FOR_GROUP;

const GROUP_READS: u32 = 0o040;
const GROUP_WRITES: u32 = 0o020;
const OTHERS_READ: u32 = 0o004;
const GROUP_AND_OTHERS: u32 = 0o077;

const ROOT: u32 = 0;

/// How many files of a subfolder [`unusable_by_others`] inspects. Without a limit, every command
/// would be slow in a folder with many sequences.
const MAX_INSPECTED_FILES: usize = 1_000;

/// Creates a folder in an existing one. Unless `may_share`, it is private.
pub(super) fn create(folder: &Path, may_share: bool) -> io::Result<()> {
    if !may_share || !is_in_shared_folder(folder) {
        return DirBuilder::new().mode(PRIVATE).create(folder);
    }

    // systemd's `RestrictSUIDSGID=` denies every call that names the setgid bit. Linux passes that bit
    // on from the parent, so with umask 002 no such call is needed.
    DirBuilder::new().mode(FOR_GROUP).create(folder)?;
    if let Err(error) = share_folder(folder) {
        let folder = quoted(&folder.to_string_lossy());
        warn(&format!(
            "cannot share {folder} with its group: {error}; if other users need it, run this \
             program with umask 002, and run `chmod -R g+rwX {folder}` once"
        ));
    }
    Ok(())
}

/// Lets the group of a shared folder take this lock too, whatever the umask of its creator was.
pub(super) fn share_lock(file: &File, path: &Path) -> io::Result<()> {
    let opened = file.metadata()?;
    let mode = opened.mode();
    if mode & GROUP_WRITES != 0 || !is_in_shared_folder(path) {
        return Ok(());
    }

    // A link may lead to a private file outside the folder, which the group must not get.
    let entry = fs::symlink_metadata(path)?;
    let is_same_file = entry.dev() == opened.dev() && entry.ino() == opened.ino();
    if is_same_file && entry.nlink() == 1 {
        file.set_permissions(Permissions::from_mode(mode | GROUP_READS | GROUP_WRITES))?;
    }
    Ok(())
}

/// Whether other users use this subfolder, and a new one beside it would be closed to them.
pub(super) fn new_folder_would_be_private(subfolder: &Path) -> bool {
    // Only this subfolder is shared, and its parent is not. A new sibling would inherit nothing.
    if is_shared(subfolder) && !is_in_shared_folder(subfolder) {
        return true;
    }
    Sample::take_if_others_use(subfolder).is_some_and(|new| new.folder.mode() & SHARED != SHARED)
}

/// Whether other users use this subfolder, and could not read the files that this process creates.
pub(super) fn new_files_would_be_unreadable(subfolder: &Path) -> bool {
    let Some(Sample { file: new, .. }) = Sample::take_if_others_use(subfolder) else {
        return false;
    };

    // If nobody else can enter the subfolder, the other users' files are leftovers.
    let is_ours_alone = fs::metadata(subfolder)
        .is_ok_and(|folder| folder.uid() == new.uid() && folder.mode() & GROUP_AND_OTHERS == 0);
    if is_ours_alone || has_default_acl(subfolder) {
        return false;
    }

    let others_have_same_group = files_in(subfolder)
        .filter(|file| file.uid() != ROOT && file.uid() != new.uid())
        .all(|file| file.gid() == new.gid());
    let has_group =
        others_have_same_group || is_shared(subfolder) || is_in_shared_folder(subfolder);
    let readers = if has_group { GROUP_READS } else { OTHERS_READ };
    new.mode() & readers == 0
}

/// Lists this user's subfolders and files that the state folder's owner, or the group that shares it,
/// cannot use. The result only decides about a warning, so whatever cannot be inspected is skipped.
pub(super) fn unusable_by_others(folder: &Path) -> BTreeSet<PathBuf> {
    let mut unusable = BTreeSet::new();
    let Ok(state) = fs::metadata(folder) else { return unusable };
    let user = rustix::process::geteuid().as_raw();
    let has_other_owner = state.uid() != user && state.uid() != ROOT;
    if !(has_other_owner || is_shared(folder)) || has_default_acl(folder) {
        return unusable;
    }

    // The folder's users are assumed to be in its group. But `chown USER` leaves a folder in root's
    // group, so that group counts only if it may write.
    let is_group_used = state.gid() != ROOT || state.mode() & GROUP_WRITES != 0;

    // `needed` is one octal digit of a mode.
    let denies = |path: &Path, needed: u32| {
        let Ok(file) = fs::symlink_metadata(path) else { return false };
        let has_group = is_group_used && file.gid() == state.gid();
        let granted = if has_group { file.mode() >> 3 } else { file.mode() };
        file.uid() == user && granted & needed != needed
    };

    for subfolder in paths_in(folder).filter(|path| has_records(path)) {
        if denies(&subfolder, 0o7) {
            unusable.insert(subfolder);
            continue;
        }
        for file in paths_in(&subfolder).take(MAX_INSPECTED_FILES) {
            let name = file.file_name().unwrap_or_default().to_string_lossy();
            let needed = match name.rsplit_once('.') {
                // The members of a group each take their own node ids.
                _ if name.starts_with("node") && !has_other_owner => continue,
                // The locks of blocks are usually shared locks, and records are replaced by a rename.
                Some((stem, "lock")) if !stem.starts_with("nodes-") => 0o6,
                Some((_, "lock" | "json" | "record")) => 0o4,
                _ => continue,
            };
            if denies(&file, needed) {
                unusable.insert(file);
            }
        }
    }
    unusable
}

/// Returns the command that lets the folder's owner or group use all of its files.
pub(super) fn repair_command(folder: &Path) -> Option<String> {
    // `chown -R` does not follow a symbolic link, such as systemd's `/var/lib/idgen`.
    let path = quoted(&folder.canonicalize().ok()?.to_string_lossy());
    if is_shared(folder) {
        return Some(format!("chmod -R g+rwX {path}"));
    }
    let state = fs::metadata(folder).ok()?;
    Some(format!("chown -R {}:{} {path}", state.uid(), state.gid()))
}

/// Whether idgen keeps sequences, notes or a namespace in this subfolder.
fn has_records(subfolder: &Path) -> bool {
    subfolder.extension().is_some_and(|extension| extension == "d")
        || subfolder.join("namespace.json").exists()
}

fn paths_in(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path())
}

/// Whether new files in this folder inherit an ACL. Their mode then does not show who can read them.
#[cfg(target_os = "linux")]
fn has_default_acl(folder: &Path) -> bool {
    // An empty buffer asks only for the size.
    rustix::fs::getxattr(folder, "system.posix_acl_default", &mut [0_u8; 0]).is_ok()
}

#[cfg(not(target_os = "linux"))]
fn has_default_acl(_: &Path) -> bool {
    false
}

/// A subfolder and a file that this process has created and removed again.
///
/// Their owner and modes cannot be computed. They depend on the umask, on a sandbox, and on the user
/// id mapping of an NFS server.
struct Sample {
    folder: Metadata,
    file: Metadata,
}

impl Sample {
    /// Takes a sample beside a subfolder, unless this process's user and root own all files in it.
    fn take_if_others_use(subfolder: &Path) -> Option<Self> {
        let mut others: BTreeSet<_> = files_in(subfolder).map(|file| file.uid()).collect();
        others.remove(&ROOT);
        others.remove(&rustix::process::geteuid().as_raw());
        if others.is_empty() {
            return None;
        }

        // If this process cannot create a subfolder, its real write reports the cause.
        let sample = Self::take(subfolder.parent()?).ok()?;

        // An NFS server may store this user's files under another user id. The sample shows which,
        // and that id does not count as another user.
        others.remove(&sample.file.uid());
        if others.is_empty() { None } else { Some(sample) }
    }

    fn take(parent: &Path) -> io::Result<Self> {
        // No namespace has a dot in its name.
        let path = parent.join(format!("sample.{:x}", RandomState::new().hash_one(())));
        if is_shared(parent) {
            DirBuilder::new().mode(FOR_GROUP).create(&path)?;
            // A failure shows in the sample's mode.
            let _ = share_folder(&path);
        } else {
            DirBuilder::new().mode(PRIVATE).create(&path)?;
        }

        // Remove the sample before returning an error, so that nothing is left behind.
        let folder = fs::metadata(&path);
        let file = File::create_new(path.join("file")).and_then(|file| file.metadata());
        fs::remove_dir_all(&path)?;
        Ok(Self { folder: folder?, file: file? })
    }
}

/// The files in this folder. Those that cannot be inspected are no evidence of a user.
fn files_in(folder: &Path) -> impl Iterator<Item = Metadata> {
    paths_in(folder).filter_map(|file| file.symlink_metadata().ok())
}

/// Adds the bits that the umask has removed, or that the system has not passed on.
fn share_folder(folder: &Path) -> io::Result<()> {
    if fs::metadata(folder)?.mode() & SHARED != SHARED {
        fs::set_permissions(folder, Permissions::from_mode(SHARED))?;
    }
    Ok(())
}

fn is_in_shared_folder(path: &Path) -> bool {
    path.parent().is_some_and(is_shared)
}

/// A folder that cannot be inspected counts as private.
fn is_shared(folder: &Path) -> bool {
    const REQUIRED_BITS: u32 = SETGID | GROUP_WRITES;
    fs::metadata(folder).is_ok_and(|metadata| metadata.mode() & REQUIRED_BITS == REQUIRED_BITS)
}
