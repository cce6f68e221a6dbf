//! Async calls while the store hangs.

use std::collections::BTreeSet;
use std::sync::{Arc, RwLock};
use std::task::{Context, Waker};
use std::time::Duration;

use idgen_range::{Entry, Error, FileSequences, Options, SequenceStore, Sequences};
use idgen_testkit::block_on;

/// A store that hangs while the test holds the lock.
#[derive(Debug)]
struct Gated(RwLock<FileSequences>);

impl SequenceStore for Gated {
    fn read(&self, key: &str) -> Result<Entry, Error> {
        self.0.read().unwrap().read(key)
    }

    fn replace(&self, read: &Entry, text: &str) -> Result<bool, Error> {
        self.0.read().unwrap().replace(read, text)
    }

    fn entries(&self) -> Result<Vec<Entry>, Error> {
        self.0.read().unwrap().entries()
    }
}

#[test]
fn tasks_wait_for_a_hanging_store_without_blocking_their_thread() {
    let folder = tempfile::tempdir().unwrap();
    let store = Arc::new(Gated(FileSequences::new(folder.path()).into()));
    let options = Options::new().timeout(Duration::from_secs(600));
    let tickets = Sequences::new(store.clone(), options).create("tickets", 1).unwrap();

    let hang = store.0.write().unwrap();
    let mut calls: Vec<_> = (0..100).map(|_| Box::pin(tickets.take_async(1))).collect();
    for call in &mut calls {
        assert!(call.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
    }

    // The later calls are still queued, so dropping them leaves no gap.
    calls.truncate(50);
    drop(hang);
    let numbers: BTreeSet<_> =
        calls.into_iter().map(|call| block_on(call).unwrap().first).collect();
    assert!(numbers.into_iter().eq(1..=50));
    assert!(block_on(tickets.take_texts_async(1)).unwrap().iter().eq(["51"]));
}
