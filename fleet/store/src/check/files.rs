//! Checks the rights and the room that a state folder and a file of SQLite need.

use std::fs;
use std::path::{Path, PathBuf};

use idgen_core::Name;

use super::Finding;
use crate::shelf::Shelf;

const TOPIC: &str = "rights";

/// The findings for a state folder, and for what other users may have created in it.
pub(super) fn of_folder(folder: &Path) -> Vec<Finding> {
    let mut findings = vec![rights_in(folder)];
    let barred = children(folder).into_iter().filter_map(|child| barred_in(&child));
    let faults = Vec::from_iter(barred.map(|path| {
        let remedy = "let its owner give a group of all users the right to write: `chgrp -R GROUP` \
            and `chmod -R g+rwX` on the state folder, and `chmod g+s` on each folder";
        Finding::fault(TOPIC, format!("this user may not use {}", path.display()), remedy)
    }));
    if !faults.is_empty() {
        findings.retain(|it| it.remedy.is_some());
    }
    findings.into_iter().chain(faults).chain(lack_of_room(folder)).collect()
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
    let is_shelf = [Shelf::Notes, Shelf::Sequences].iter().any(|shelf| shelf.name() == name);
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
