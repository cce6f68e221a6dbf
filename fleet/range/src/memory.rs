//! Remembers what a process has issued from sequences for which it has no buffer, so that it can
//! still detect lost writes.

use std::collections::HashMap;

use crate::ledger::Request;
use crate::record::Record;

/// The memory has at least this many of the latest sequences, and at most twice as many.
const GENERATION: usize = 25_000;

/// For each name: the record as last seen, and the smallest number above all issued numbers.
#[derive(Default)]
pub(crate) struct Memory {
    newer: HashMap<String, (Record, u64)>,
    older: HashMap<String, (Record, u64)>,
    /// How many numbers the sequences that are no longer open have issued.
    pub(crate) issued: u64,
}

impl Memory {
    pub(crate) fn note(&mut self, record: Record, floor: u64) {
        if floor == 0 || self.get(&record.name).is_some_and(|known| known.floor > floor) {
            return;
        }
        if self.newer.len() >= GENERATION {
            self.older = core::mem::take(&mut self.newer);
        }
        self.older.remove(&record.name);
        self.newer.insert(record.name.clone(), (record, floor));
    }

    /// The request that compares the store with what is remembered of this sequence.
    pub(crate) fn get(&self, name: &str) -> Option<Request> {
        self.newer.get(name).or_else(|| self.older.get(name)).map(check)
    }

    pub(crate) fn all(&self) -> Vec<Request> {
        self.newer.values().chain(self.older.values()).map(check).collect()
    }
}

fn check((record, floor): &(Record, u64)) -> Request {
    Request::check(record.clone(), *floor)
}
