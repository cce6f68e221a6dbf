//! Tests that renewals safely reuse two files. At each renewal, the record and the temporary file
//! swap names.

use std::io::{Read, Seek};
use std::os::unix::fs::MetadataExt;

use super::*;

/// Opens a folder in which `record` is renewed through the temporary file `draft`.
fn renewing(folder: &Path) -> Box<dyn Folder> {
    let folder = SystemDisk.open_folder(folder).unwrap();
    folder.keep_open("draft", "record");
    folder
}

fn renew(folder: &dyn Folder, contents: &str) {
    folder.write("draft", contents.as_bytes()).unwrap();
    folder.rename("draft", "record").unwrap();
    assert_eq!(folder.read("record").unwrap().unwrap(), contents.as_bytes());
}

#[test]
fn renewals_create_no_file_from_the_third_on() {
    let path = tempfile::tempdir().unwrap();
    let folder = renewing(path.path());
    let inodes = (0..10).map(|round| {
        renew(&*folder, &"x".repeat(10 - round));
        folder.sync().unwrap();
        fs::metadata(path.path().join("record")).unwrap().ino()
    });
    let inodes: Vec<_> = inodes.collect();
    assert!(inodes.windows(3).all(|three| three[0] == three[2]), "{inodes:?}");
    drop(folder);
    assert_eq!(fs::read_dir(path.path()).unwrap().count(), 1, "the draft is left");
}

/// A renewal swaps the names of the record and the temporary file. Until the folder is synced, a
/// power failure can undo that swap, and the old file becomes the record again. So later renewals
/// must not write into the old file before the sync.
#[test]
fn a_replaced_record_is_not_overwritten_before_the_folder_is_synced() {
    let path = tempfile::tempdir().unwrap();
    let folder = renewing(path.path());
    renew(&*folder, "one");
    folder.sync().unwrap();
    let mut one = fs::File::open(path.path().join("record")).unwrap();
    let mut contents = || {
        let mut text = String::new();
        one.rewind().unwrap();
        one.read_to_string(&mut text).unwrap();
        text
    };
    for next in ["two", "three", "four"] {
        renew(&*folder, next);
        assert_eq!(contents(), "one");
    }
    folder.sync().unwrap();
}

/// Simulates another process that takes the lock, and then renames the temporary file `draft` or
/// replaces the record. This process must notice the change, although it still has the old files
/// open.
#[test]
fn changes_by_other_processes_are_noticed_despite_open_files() {
    let path = tempfile::tempdir().unwrap();
    let folder = renewing(path.path());
    for contents in ["one", "two", "three"] {
        renew(&*folder, contents);
        folder.sync().unwrap();
    }
    folder.write("draft", b"four").unwrap();
    fs::rename(path.path().join("draft"), path.path().join("void")).unwrap();
    let error = folder.rename("draft", "record").unwrap_err();
    assert_eq!(error.kind(), io::ErrorKind::NotFound);
    fs::write(path.path().join("other"), "theirs").unwrap();
    fs::rename(path.path().join("other"), path.path().join("record")).unwrap();
    assert_eq!(folder.read("record").unwrap().unwrap(), b"theirs");
}
