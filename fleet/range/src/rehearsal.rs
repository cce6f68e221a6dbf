//! A view of a store that keeps all writes in memory, so that a command can be tried first.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use idgen_core::UnixTime;
use idgen_fork::IgnorePoison;

use crate::error::Error;
use crate::store::{Entry, SequenceStore};

/// An in-memory overlay on a real store. Only one thread uses it, so writes never conflict.
#[derive(Debug)]
pub(crate) struct Rehearsal {
    real: Arc<dyn SequenceStore>,
    entries: Mutex<BTreeMap<String, Entry>>,
}

impl Rehearsal {
    pub(crate) fn over(real: &Arc<dyn SequenceStore>) -> Result<Self, Error> {
        let entries = real.entries()?.into_iter().map(|entry| (entry.key.clone(), entry));
        Ok(Self { real: Arc::clone(real), entries: Mutex::new(entries.collect()) })
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Entry>> {
        self.entries.lock().ignore_poison()
    }
}

impl SequenceStore for Rehearsal {
    fn read(&self, key: &str) -> Result<Entry, Error> {
        match self.lock().get(key) {
            Some(entry) => Ok(entry.clone()),
            None => self.real.read(key),
        }
    }

    fn replace(&self, read: &Entry, text: &str) -> Result<bool, Error> {
        let written = Entry { text: Some(text.into()), was_removed: false, ..read.clone() };
        self.lock().insert(read.key.clone(), written);
        Ok(true)
    }

    fn entries(&self) -> Result<Vec<Entry>, Error> {
        Ok(self.lock().values().cloned().collect())
    }

    fn now(&self) -> Result<UnixTime, Error> {
        self.real.now()
    }

    fn is_durable(&self) -> bool {
        self.real.is_durable()
    }

    fn is_new_if_blank(&self) -> bool {
        self.real.is_new_if_blank()
    }
}
