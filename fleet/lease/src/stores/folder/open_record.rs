//! Keeps the files of a frequently renewed record open.
//!
//! A renewal writes a temporary file, the draft, and puts it in the record's place. This module
//! does that by swapping the names of two open files, so the old record becomes the draft for the
//! next renewal.
//!
//! A renewal then opens no file and needs no new space. It keeps working while the process is at
//! its limit of open files, and, on most file systems, while the disk is full.
//!
//! **Invariant.** A file is never overwritten while it could still be the record. Until the folder
//! is synced, a power failure could undo the swap and make the old file the record again. So the
//! old record is reused as a draft only after that sync.

use std::fs::File;
use std::io::{self, Read, Seek, Write};

use idgen_fork::generation;

use super::handle::{Handle, OpenFor};

/// The names and open files of a record and of its draft.
#[derive(Debug)]
pub(super) struct OpenRecord {
    draft_name: String,
    record_name: String,
    /// The file that was last put in the record's place.
    record: Option<File>,
    /// The file that the next renewal overwrites.
    draft: Option<File>,
    /// The replaced record, until the folder is synced. It has the draft's name.
    replaced: Option<File>,
    /// Whether swapping the two names has ever succeeded, which shows that the file system is
    /// local. Network file systems do not support the swap.
    ///
    /// On a local file system, the record is read through its open file. On a network file system,
    /// a stale cache could hide that the record was replaced. So each read opens the record by
    /// name, which forces a request to the server.
    has_swapped: bool,
    /// The fork generation of the process that created this value. If `generation()` returns
    /// another number, the current process is a forked child.
    fork_generation: u64,
}

impl OpenRecord {
    pub(super) fn new(draft: &str, record: &str) -> Self {
        Self {
            draft_name: draft.into(),
            record_name: record.into(),
            record: None,
            draft: None,
            replaced: None,
            has_swapped: false,
            fork_generation: generation(),
        }
    }

    pub(super) fn is_record(&self, name: &str) -> bool {
        self.record_name == name
    }

    pub(super) fn is_draft(&self, name: &str) -> bool {
        self.draft_name == name
    }

    /// The contents of the record. `None` if the record has to be opened by its name.
    pub(super) fn read(&self, folder: &Handle) -> io::Result<Option<Vec<u8>>> {
        let Some(mut file) = self.record.as_ref() else { return Ok(None) };
        if !self.has_swapped || !folder.is_name_of(&self.record_name, file)? {
            return Ok(None);
        }

        let mut contents = Vec::new();
        file.rewind()?;
        file.read_to_end(&mut contents)?;
        Ok(Some(contents))
    }

    /// Writes the draft, and waits until its contents are durable.
    pub(super) fn write(&mut self, folder: &Handle, contents: &[u8]) -> io::Result<()> {
        if !is_open_as(folder, &self.draft_name, &self.draft)? {
            self.draft = Some(self.new_draft(folder)?);
            self.replaced = None;
        }

        let Some(mut file) = self.draft.as_ref() else { return Ok(()) };
        file.rewind()?;
        // Truncate after writing, so that the file keeps its disk space.
        file.write_all(contents)?;
        file.set_len(contents.len() as u64)?;
        file.sync_all()
    }

    /// Creates a new draft file. Any existing file of that name is removed instead of overwritten:
    /// it may be the previous record, which a power failure could put back in place.
    fn new_draft(&self, folder: &Handle) -> io::Result<File> {
        folder.remove(&self.draft_name)?;
        folder.file(&self.draft_name, OpenFor::Writing)
    }

    /// Puts the draft in the record's place.
    pub(super) fn replace_record(&mut self, folder: &Handle) -> io::Result<()> {
        if !is_open_as(folder, &self.draft_name, &self.draft)? {
            return Err(io::ErrorKind::NotFound.into()); // another process has renamed it
        }

        if is_open_as(folder, &self.record_name, &self.record)? {
            match folder.exchange(&self.draft_name, &self.record_name) {
                Ok(()) => {
                    self.replaced = self.record.take();
                    self.record = self.draft.take();
                    self.has_swapped = true;
                    return Ok(());
                }
                // If the swap failed, fall back to a rename. But first check that the draft still
                // has its name. If the swap took effect despite the error, the old record has that
                // name now, and the rename would put it back in place.
                Err(_) if is_open_as(folder, &self.draft_name, &self.draft)? => {}
                Err(error) => return Err(error),
            }
        }

        folder.rename(&self.draft_name, &self.record_name)?;
        self.record = self.draft.take();

        // Create the next draft now. By the next renewal, the process might have reached its limit
        // of open files. If this fails, `write` tries again and reports the error.
        self.draft = self.new_draft(folder).ok();
        Ok(())
    }

    /// Makes the replaced record the next draft. Call this only after the folder was synced.
    pub(super) fn reuse_replaced_record(&mut self) {
        if let Some(replaced) = self.replaced.take() {
            self.draft = Some(replaced);
        }
    }

    /// Removes the draft, unless this process is a forked child of the process that renews the
    /// record.
    pub(super) fn remove_draft(&self, folder: &Handle) {
        let draft = self.draft.as_ref().or(self.replaced.as_ref());
        // A file that cannot be inspected may not be ours, and stays.
        if let Some(draft) = draft
            && self.fork_generation == generation()
            && folder.is_name_of(&self.draft_name, draft).unwrap_or(false)
        {
            // A failure is harmless. The next holder of the node id moves any leftover draft out of
            // the way, so it can never become the record.
            let _ = folder.remove(&self.draft_name);
        }
    }
}

/// Whether the file is open, and has this name.
fn is_open_as(folder: &Handle, name: &str, file: &Option<File>) -> io::Result<bool> {
    match file {
        Some(file) => folder.is_name_of(name, file),
        None => Ok(false),
    }
}
