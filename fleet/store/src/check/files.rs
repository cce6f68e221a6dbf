//! Checks the permissions, disk space and locks that a state folder and a SQLite file need.
//!
//! A state folder has a subfolder for each namespace of ids, and one for each *key space*: the sequences,
//! and the notes about the fleet.

use std::fs;
use std::hash::{BuildHasher, RandomState};
use std::path::{Path, PathBuf};

use idgen_core::Name;

use super::Finding;
use crate::key_space::KeySpace;

const TOPIC: &str = "rights";

/// The findings for a state folder, and for what other users may have created in it.
pub(super) fn folder_findings(folder: &Path) -> Vec<Finding> {
    let mut findings = vec![rights_in(folder)];
    let inaccessible =
        Vec::from_iter(children(folder).iter().filter_map(|child| check_subfolder(child)));
    if !inaccessible.is_empty() {
        // "This user may write" would contradict these findings. It is the one without a remedy.
        findings.retain(|finding| finding.remedy.is_some());
    }

    findings.extend(inaccessible);
    findings.extend(check_disk_space(folder));
    findings.extend(check_locking(folder));
    findings
}

fn check_subfolder(subfolder: &Path) -> Option<Finding> {
    const REMEDY: &str = "have its owner give write permission to a group that contains all \
        users: `chgrp -R GROUP` and `chmod -R g+rwX` on the state folder, and `chmod g+s` on each \
        folder";
    let fact = format!("this user may not use {}", first_inaccessible(subfolder)?.display());

    // Nothing shows whether an empty folder, such as `backup`, is meant for idgen.
    let is_empty = fs::read_dir(subfolder).is_ok_and(|mut files| files.next().is_none());
    if is_empty && !is_key_space(subfolder) {
        let remedy = format!("if a scheme or a namespace has this name, {REMEDY}");
        return Some(Finding::warning(TOPIC, fact, remedy));
    }
    Some(Finding::fault(TOPIC, fact, REMEDY))
}

/// Reports a file system that grants one exclusive lock twice. Locks that work only within one
/// container or machine pass this test.
fn check_locking(folder: &Path) -> Option<Finding> {
    let folder = nearest_existing(folder);
    // A random name keeps concurrent checks apart.
    let path = folder.join(format!("idgen-check.{:x}", RandomState::new().hash_one(())));
    // Other findings say why no file can be created.
    let first = fs::File::create_new(&path).ok()?;
    let second = fs::File::options().write(true).open(&path);
    let is_granted_twice =
        second.is_ok_and(|second| first.try_lock().is_ok() && second.try_lock().is_ok());

    drop(first);
    // An empty file that stays behind does no harm.
    let _ = fs::remove_file(&path);

    if !is_granted_twice {
        return None;
    }
    let folder = folder.display();
    let fact = format!("file locks in {folder} do not work, so ids and numbers can repeat");
    let remedy = "stop all processes, and move the folder to a local disk or a named volume";
    Some(Finding::fault("server", fact, remedy))
}

/// The findings for a file of SQLite.
#[cfg(feature = "sqlite")]
pub(crate) fn of_database(file: &Path) -> Vec<Finding> {
    let mut log = file.as_os_str().to_owned();
    log.push("-wal");
    let folder = file.parent().filter(|parent| parent.is_dir()).unwrap_or(Path::new("."));

    // Unless a write-ahead log exists, SQLite must create a journal beside the file.
    let lacks_journal = !may_use(folder) && !Path::new(&log).exists();
    let rights = if may_use(file) && lacks_journal {
        let fact = format!("this user may not create SQLite's journal in {}", folder.display());
        Finding::fault(
            TOPIC,
            fact,
            "change the folder's owner or its mode, or stop all processes and move the store with \
             its contents",
        )
    } else {
        rights_in(file)
    };
    [rights].into_iter().chain(check_disk_space(file)).collect()
}

/// Whether this process may write to a folder or a file, or may create it.
fn rights_in(path: &Path) -> Finding {
    let existing = nearest_existing(path);
    let shown = existing.display();
    if !may_use(existing) {
        let fact = format!("this user may not write to {shown}");
        Finding::fault(
            TOPIC,
            fact,
            "change its owner or its mode, or stop all processes and move \
            the store with its contents",
        )
    } else if existing == path {
        Finding::ok(TOPIC, "this user may write")
    } else {
        Finding::ok(TOPIC, format!("not created yet; this user may write to {shown}"))
    }
}

/// Finds a path that every process needs and this user may not use: the subfolder itself, or a file
/// in it. The files of a single node id do not count, because a process can take another one.
fn first_inaccessible(subfolder: &Path) -> Option<PathBuf> {
    let name = subfolder.file_name()?.to_str()?;
    let is_key_space = is_key_space(subfolder);
    let files = children(subfolder);
    // A folder that this user cannot list looks empty, and may be a namespace too.
    let is_namespace = Name::try_new(name).is_ok()
        && (files.is_empty() || subfolder.join("namespace.json").exists());
    if !subfolder.is_dir() || !(is_key_space || is_namespace) {
        return None;
    }
    if !may_use(subfolder) {
        return Some(subfolder.into());
    }

    let is_needed_by_all =
        |file: &Path| is_key_space || file.file_stem().is_some_and(|stem| stem == "namespace");
    files.into_iter().find(|file| is_needed_by_all(file) && is_inaccessible_file(file))
}

/// A lock file must be writable. A record only needs to be readable, because writers replace it.
fn is_inaccessible_file(file: &Path) -> bool {
    match file.extension().and_then(|extension| extension.to_str()) {
        Some("lock") => !may_use(file),
        Some("json" | "record") => fs::File::open(file).is_err(),
        _ => false,
    }
}

fn is_key_space(subfolder: &Path) -> bool {
    [KeySpace::Notes, KeySpace::Sequences]
        .iter()
        .any(|key_space| subfolder.ends_with(key_space.name()))
}

/// The sorted contents of a folder, as far as they can be listed. The folder may be missing, and the
/// callers check its permissions separately.
fn children(folder: &Path) -> Vec<PathBuf> {
    let Ok(entries) = fs::read_dir(folder) else { return Vec::new() };
    let mut paths = Vec::from_iter(entries.flatten().map(|entry| entry.path()));
    paths.sort();
    paths
}

fn nearest_existing(path: &Path) -> &Path {
    path.ancestors().find(|ancestor| ancestor.exists()).unwrap_or(Path::new("."))
}

#[cfg(unix)]
fn may_use(path: &Path) -> bool {
    use rustix::fs::{Access, access};

    let read_or_enter = if path.is_dir() { Access::EXEC_OK } else { Access::READ_OK };
    access(path, Access::WRITE_OK | read_or_enter).is_ok()
}

#[cfg(not(unix))]
fn may_use(path: &Path) -> bool {
    path.metadata().is_ok_and(|metadata| !metadata.permissions().readonly())
}

/// Reports a full disk.
#[cfg(unix)]
fn check_disk_space(path: &Path) -> Option<Finding> {
    let existing = nearest_existing(path);
    // Without statistics, nothing shows that the disk is full.
    let disk = rustix::fs::statvfs(existing).ok()?;
    let free_blocks =
        if rustix::process::geteuid().is_root() { disk.f_bfree } else { disk.f_bavail };

    // A file system that does not count its blocks or its inodes shows a total of 0.
    let lacks_blocks = disk.f_blocks > 0 && free_blocks == 0;
    let lacks_inodes = disk.f_files > 0 && disk.f_ffree == 0;
    if !lacks_blocks && !lacks_inodes {
        return None;
    }

    let fact = format!("the disk of {} is full", existing.display());
    Some(Finding::fault("server", fact, "free some space (df -h; df -i for inodes)"))
}

#[cfg(not(unix))]
fn check_disk_space(_: &Path) -> Option<Finding> {
    None
}
