//! Checks the permissions, disk space and locks that a state folder and a SQLite file need.

use std::fs;
use std::hash::{BuildHasher, RandomState};
use std::path::{Path, PathBuf};

use idgen_core::Name;

use super::Finding;
use crate::shelf::Shelf;

const TOPIC: &str = "rights";

/// The findings for a state folder, and for what other users may have created in it.
pub(super) fn of_folder(folder: &Path) -> Vec<Finding> {
    let mut findings = vec![rights_in(folder)];
    let barred = Vec::from_iter(children(folder).iter().filter_map(|child| of_subfolder(child)));
    if !barred.is_empty() {
        findings.retain(|finding| finding.remedy.is_some());
    }

    findings.extend(barred);
    findings.extend(lack_of_room(folder));
    findings.extend(lack_of_locks(folder));
    findings
}

fn of_subfolder(subfolder: &Path) -> Option<Finding> {
    const REMEDY: &str = "let its owner give a group of all users the right to write: \
        `chgrp -R GROUP` and `chmod -R g+rwX` on the state folder, and `chmod g+s` on each folder";
    let fact = format!("this user may not use {}", barred_in(subfolder)?.display());

    // Nothing shows whether an empty folder, such as `backup`, is meant for idgen.
    let is_empty = fs::read_dir(subfolder).is_ok_and(|mut files| files.next().is_none());
    if is_empty && !is_shelf(subfolder) {
        let remedy = format!("if a scheme or a namespace has this name, {REMEDY}");
        return Some(Finding::warning(TOPIC, fact, remedy));
    }
    Some(Finding::fault(TOPIC, fact, REMEDY))
}

/// Reports a file system that grants one exclusive lock twice. Locks that work only within one
/// container or machine pass this test.
fn lack_of_locks(folder: &Path) -> Option<Finding> {
    let folder = nearest_existing(folder);
    let path = folder.join(format!("idgen-check.{:x}", RandomState::new().hash_one(())));
    // Other findings say why no file can be created.
    let first = fs::File::create_new(&path).ok()?;
    let second = fs::File::options().write(true).open(&path);
    let is_granted_twice =
        second.is_ok_and(|second| first.try_lock().is_ok() && second.try_lock().is_ok());

    drop(first);
    // An empty file that stays behind does no harm.
    let _ = fs::remove_file(&path);

    is_granted_twice.then(|| {
        let folder = folder.display();
        let fact = format!("file locks in {folder} exclude nobody, so ids and numbers can repeat");
        let remedy = "stop all processes, and move the folder to a local disk or a named volume";
        Finding::fault("server", fact, remedy)
    })
}

/// The findings for a file of SQLite.
#[cfg(feature = "sqlite")]
pub(crate) fn of_database(file: &Path) -> Vec<Finding> {
    let mut log = file.as_os_str().to_owned();
    log.push("-wal");
    let folder = file.parent().filter(|it| it.is_dir()).unwrap_or(Path::new("."));
    let rights = if may_use(file) && !may_use(folder) && !Path::new(&log).exists() {
        let fact = format!("this user may not create SQLite's journal in {}", folder.display());
        Finding::fault(TOPIC, fact, "change the folder's owner or its mode, or name another place")
    } else {
        rights_in(file)
    };
    [rights].into_iter().chain(lack_of_room(file)).collect()
}

/// Whether this process may write to a folder or a file, or may create it.
fn rights_in(path: &Path) -> Finding {
    let existing = nearest_existing(path);
    let shown = existing.display();
    match (may_use(existing), existing == path) {
        (true, true) => Finding::ok(TOPIC, "this user may write"),
        (true, false) => Finding::ok(TOPIC, format!("missing; this user may write to {shown}")),
        (false, _) => Finding::fault(
            TOPIC,
            format!("this user may not write to {shown}"),
            "change its owner or its mode, or name another place",
        ),
    }
}

/// The subfolder itself or a file in it, if every process needs that and this user may not use it.
/// A node id's own files do not count, because a process passes over those.
fn barred_in(subfolder: &Path) -> Option<PathBuf> {
    let name = subfolder.file_name()?.to_str()?;
    let is_shelf = is_shelf(subfolder);
    let files = children(subfolder);
    let is_namespace = Name::try_new(name).is_ok()
        && (files.is_empty() || subfolder.join("namespace.json").exists());
    if !subfolder.is_dir() || !(is_shelf || is_namespace) {
        return None;
    }
    if !may_use(subfolder) {
        return Some(subfolder.into());
    }
    let is_barred = |file: &PathBuf| match file.extension().and_then(|it| it.to_str()) {
        _ if !is_shelf && file.file_stem().is_none_or(|stem| stem != "namespace") => false,
        Some("lock") => !may_use(file),
        Some("json" | "record") => fs::File::open(file).is_err(),
        _ => false,
    };
    files.into_iter().find(is_barred)
}

fn is_shelf(subfolder: &Path) -> bool {
    [Shelf::Notes, Shelf::Sequences].iter().any(|shelf| subfolder.ends_with(shelf.name()))
}

fn children(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let mut paths = Vec::from_iter(entries.map(|entry| entry.path()));
    paths.sort();
    paths
}

fn nearest_existing(path: &Path) -> &Path {
    path.ancestors().find(|it| it.exists()).unwrap_or(Path::new("."))
}

#[cfg(unix)]
fn may_use(path: &Path) -> bool {
    use rustix::fs::{Access, access};

    let entering = if path.is_dir() { Access::EXEC_OK } else { Access::READ_OK };
    access(path, Access::WRITE_OK | entering).is_ok()
}

#[cfg(not(unix))]
fn may_use(path: &Path) -> bool {
    path.metadata().is_ok_and(|it| !it.permissions().readonly())
}

/// A file system that counts no blocks or no inodes shows 0 for all of them.
#[cfg(unix)]
fn lack_of_room(path: &Path) -> Option<Finding> {
    let existing = nearest_existing(path);
    let disk = rustix::fs::statvfs(existing).ok()?;
    let blocks = if rustix::process::geteuid().is_root() { disk.f_bfree } else { disk.f_bavail };
    let is_full = (disk.f_blocks > 0 && blocks == 0) || (disk.f_files > 0 && disk.f_ffree == 0);
    let fact = format!("the disk of {} is full", existing.display());
    is_full.then(|| Finding::fault("server", fact, "make room (df -h; df -i for inodes)"))
}

#[cfg(not(unix))]
fn lack_of_room(_: &Path) -> Option<Finding> {
    None
}
