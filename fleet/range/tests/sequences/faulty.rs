//! A store in a temporary folder, with switches for faults.

use std::fs;
use std::path::PathBuf;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicU32};
use std::sync::{Arc, RwLock};

use idgen_range::{Entry, Error, FileSequences, Options, SequenceStore, Sequences};
use tempfile::TempDir;

#[derive(Debug)]
pub(crate) struct Store {
    _folder: TempDir,
    pub(crate) files: FileSequences,
    pub(crate) faults: Faults,
}

#[derive(Debug, Default)]
pub(crate) struct Faults {
    pub(crate) incarnation: AtomicU32,
    /// The last restore that the store has recognised, or 0.
    pub(crate) restore: AtomicU32,
    pub(crate) is_down: AtomicBool,
    pub(crate) loses_answers: AtomicBool,
    /// Reads hang while a test holds this lock for writing.
    pub(crate) gate: RwLock<()>,
    pub(crate) at_gate: AtomicU32,
    pub(crate) needs_confirmation: AtomicBool,
    /// If not 0, counts down with each write. The store is down after the write that makes it 0.
    pub(crate) writes_left: AtomicU32,
}

impl Store {
    pub(crate) fn new() -> Arc<Self> {
        let folder = tempfile::tempdir().unwrap();
        let files = FileSequences::new(&folder);
        Arc::new(Self { _folder: folder, files, faults: Faults::default() })
    }

    /// Simulates a separate process: a new `Sequences` on this store, with its own buffers.
    pub(crate) fn process(self: &Arc<Self>) -> Sequences {
        self.process_with(crate::tens())
    }

    pub(crate) fn process_with(self: &Arc<Self>, options: Options) -> Sequences {
        Sequences::new(self.clone(), options)
    }

    /// The file with the record of a sequence.
    pub(crate) fn record(&self, name: &str) -> PathBuf {
        let entries = self.entries().unwrap();
        let entry = entries.iter().find(|entry| entry.key.starts_with(name)).unwrap();
        self.files.folder().join(format!("{}.record", entry.key))
    }

    pub(crate) fn forget_everything(&self) {
        fs::remove_dir_all(self.files.folder()).unwrap();
    }

    /// Begins a new incarnation, and takes that for a restore.
    pub(crate) fn recognise_a_restore(&self) {
        self.faults.incarnation.fetch_add(1, SeqCst);
        self.faults.restore.fetch_add(1, SeqCst);
    }

    fn in_incarnation(&self, mut entry: Entry) -> Entry {
        entry.incarnation = self.faults.incarnation.load(SeqCst).to_string();
        entry.with_restore(Some(self.faults.restore.load(SeqCst).into()).filter(|&it| it > 0))
    }
}

impl SequenceStore for Store {
    fn read(&self, key: &str) -> Result<Entry, Error> {
        self.faults.at_gate.fetch_add(1, SeqCst);
        drop(self.faults.gate.read());
        self.faults.at_gate.fetch_sub(1, SeqCst);
        if self.faults.is_down.load(SeqCst) {
            return Err(Error::unavailable("the store is down"));
        }
        self.files.read(key).map(|entry| self.in_incarnation(entry))
    }

    fn replace(&self, read: &Entry, text: &str) -> Result<bool, Error> {
        let replaced = self.files.replace(read, text);
        if self.faults.writes_left.try_update(SeqCst, SeqCst, |left| left.checked_sub(1)) == Ok(1) {
            self.faults.is_down.store(true, SeqCst);
        }
        if self.faults.loses_answers.load(SeqCst) {
            Err(Error::unavailable("no answer"))
        } else {
            replaced
        }
    }

    fn entries(&self) -> Result<Vec<Entry>, Error> {
        Ok(self.files.entries()?.into_iter().map(|entry| self.in_incarnation(entry)).collect())
    }

    fn is_new_if_blank(&self) -> bool {
        !self.faults.needs_confirmation.load(SeqCst)
    }
}
