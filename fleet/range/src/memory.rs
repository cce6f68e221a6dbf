//! Remembers what a process has issued from sequences for which it has no buffer, so that it can
//! still detect lost writes.
//!
//! This applies after an unbuffered request, and after a sequence was evicted because too many were
//! open. For example, if the process has issued 500 and the store later says that the next number
//! is 400, the store has lost data.

use std::collections::HashMap;

use crate::allocator::Request;
use crate::record::Record;

/// The memory has at least this many of the latest sequences, and at most twice as many.
const GENERATION: usize = 25_000;

/// What the process knows of one sequence.
pub(crate) struct Remembered {
    /// The record as last seen.
    pub(crate) record: Record,
    /// The smallest number above all issued numbers, or 0 if none was issued.
    pub(crate) high_water_mark: u64,
}

/// The remembered sequences by name. When `newer` is full, it replaces `older`.
#[derive(Default)]
pub(crate) struct Memory {
    newer: HashMap<String, Remembered>,
    older: HashMap<String, Remembered>,
    /// How many numbers the sequences that are no longer open have issued.
    pub(crate) issued: u64,
}

impl Memory {
    /// Remembers a sequence, unless it has issued nothing, or greater numbers are remembered
    /// already.
    pub(crate) fn note(&mut self, Remembered { record, high_water_mark }: Remembered) {
        if high_water_mark == 0
            || self
                .loss_check(&record.name)
                .is_some_and(|last_seen| last_seen.high_water_mark > high_water_mark)
        {
            return;
        }

        if self.newer.len() >= GENERATION {
            self.older = core::mem::take(&mut self.newer);
        }
        self.older.remove(&record.name);
        self.newer.insert(record.name.clone(), Remembered { record, high_water_mark });
    }

    /// The request that compares the store with what is remembered of this sequence.
    pub(crate) fn loss_check(&self, name: &str) -> Option<Request> {
        self.newer.get(name).or_else(|| self.older.get(name)).map(to_request)
    }

    pub(crate) fn loss_checks(&self) -> Vec<Request> {
        self.newer.values().chain(self.older.values()).map(to_request).collect()
    }
}

fn to_request(Remembered { record, high_water_mark }: &Remembered) -> Request {
    Request::loss_check(record.clone(), *high_water_mark)
}
