//! Makes each `GET` in a transaction consistent with that transaction's own increments.
//!
//! Redis runs a transaction atomically, so clients use `INCR k, GET k` to take a number, and
//! `GET k, INCRBY k 10` to take a block. Here, other clients may take numbers between the two
//! commands, and a plain `GET` would return a number that belongs to another client. So its reply
//! is rewritten after `EXEC` has run.

use std::collections::HashMap;
use std::ops::Range;

use idgen_range::Run;

use super::wire;

/// What a successful command has done with its key.
#[derive(Clone, Copy)]
pub(super) enum Effect {
    Read { exists: bool },
    Increment(Run),
    Creation,
}

/// The `GET` replies of one transaction.
#[derive(Default)]
pub(super) struct Reads<'a> {
    keys: HashMap<&'a str, Key>,
    /// The replies to rewrite, as ranges of the output, with their correct values.
    corrections: Vec<(Range<usize>, u64)>,
}

#[derive(Default)]
struct Key {
    /// The result of the transaction's latest increment.
    last: Option<u64>,
    /// The reads before its first increment.
    leading: Vec<LeadingRead>,
}

struct LeadingRead {
    reply: Range<usize>,
    exists: bool,
}

impl<'a> Reads<'a> {
    /// Records a `GET`, whose reply occupies this range of the output.
    pub(super) fn read(&mut self, key: &'a str, reply: Range<usize>, exists: bool) {
        let key = self.keys.entry(key).or_default();
        match key.last {
            Some(last) => self.corrections.push((reply, last)),
            None => key.leading.push(LeadingRead { reply, exists }),
        }
    }

    /// Records that `SETNX` created the key. Each earlier `GET` was then right to answer nil.
    pub(super) fn create(&mut self, key: &str) {
        self.keys.remove(key);
    }

    /// Records an increment that took these numbers.
    pub(super) fn increment(&mut self, key: &'a str, run: Run, is_cycle: bool) {
        let key = self.keys.entry(key).or_default();
        key.last = Some(run.last());

        for LeadingRead { reply, exists } in key.leading.drain(..) {
            // Make each earlier `GET` return the number just before this increment. There are two
            // exceptions. For a new counter, nil is already what Redis would answer. A cycle wraps
            // around, so a subtraction does not give its previous number.
            let is_new_counter = !exists && run.first == 1;
            if !is_new_counter && !is_cycle {
                self.corrections.push((reply, run.first.saturating_sub(run.step)));
            }
        }
    }

    /// Rewrites the replies in one pass over the output.
    pub(super) fn correct(mut self, out: &mut Vec<u8>) {
        self.corrections.sort_unstable_by_key(|(reply, _)| reply.start);
        let Some(start) = self.corrections.first().map(|(reply, _)| reply.start) else { return };

        let original = out.split_off(start);
        let mut copied = 0;
        for (reply, value) in self.corrections {
            out.extend_from_slice(&original[copied..reply.start - start]);
            wire::string(out, itoa::Buffer::new().format(value).as_bytes());
            copied = reply.end - start;
        }
        out.extend_from_slice(&original[copied..]);
    }
}
