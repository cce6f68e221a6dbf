//! Records which call got which id, so that a failure can name the two calls with the same id.

use core::fmt;

use crate::violation::ensure;
use crate::{Call, Violation};

/// The ids that one caller got, in the order of its calls.
#[derive(Debug)]
pub(crate) struct Log<T = u128> {
    /// For example "thread 2".
    caller: String,
    pub(crate) ids: Vec<T>,
    /// Empty if each call got one id and nothing else is known about it.
    calls: Vec<Entry>,
}

/// A call in a log.
#[derive(Clone, Copy, Debug)]
struct Entry {
    /// The index that the call's first id has in the log.
    first: usize,
    call: Call,
    /// The clock's tick before the call.
    tick: u64,
}

impl<T: fmt::Debug> Log<T> {
    pub(crate) const fn new(caller: String) -> Self {
        Self { caller, ids: Vec::new(), calls: Vec::new() }
    }

    /// An empty log for the thread with this index.
    pub(crate) fn of_thread(index: usize) -> Self {
        Self::new(format!("thread {}", index + 1))
    }

    /// Notes that the ids that are added from now on come from this call.
    pub(crate) fn begin(&mut self, call: Call, tick: u64) {
        self.calls.push(Entry { first: self.ids.len(), call, tick });
    }

    /// Checks that no id is less than the one before it.
    pub(crate) fn check_order(&self) -> Result<(), Violation>
    where
        T: Ord,
    {
        for index in 1..self.ids.len() {
            let before = &self.ids[index - 1];
            let id = &self.ids[index];
            ensure!(
                before <= id,
                "id {id:?} is out of order: it came after {before:?}\n  to {}",
                self.describe(index)
            );
        }
        Ok(())
    }

    /// Describes the call that got the id with this index.
    fn describe(&self, index: usize) -> String {
        let number = self.calls.partition_point(|entry| entry.first <= index);
        match self.calls[..number].last() {
            Some(Entry { call, tick, .. }) => {
                format!("call {number} of {} ({call:?}, at tick {tick})", self.caller)
            }
            None => format!("call {} of {}", index + 1, self.caller),
        }
    }
}

/// Checks that all ids in these logs differ, and returns their number.
pub(crate) fn check_distinct<T: PartialOrd + fmt::Debug>(
    logs: &[Log<T>],
) -> Result<usize, Violation> {
    let mut ids: Vec<&T> = Vec::new();
    for log in logs {
        ids.extend(&log.ids);
    }

    // Most logs are in order, and the stable sort only has to merge them. In a debug build, that
    // is several times faster than a hash set.
    ids.sort_by(|one, other| {
        one.partial_cmp(other).unwrap_or_else(|| panic!("{one:?} and {other:?} have no order"))
    });

    let Some(repeated) = (1..ids.len()).find(|&index| ids[index - 1] == ids[index]) else {
        return Ok(ids.len());
    };

    let id = ids[repeated];
    let calls = logs.iter().flat_map(|log| {
        let indexes = (0..log.ids.len()).filter(move |&index| log.ids[index] == *id);
        indexes.map(|index| log.describe(index))
    });
    let calls = calls.take(2).collect::<Vec<_>>().join("\n  and to ");
    Err(Violation::new(format!("id {id:?} was issued twice:\n  to {calls}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_id_names_both_calls() {
        let mut first = Log::of_thread(0);
        for (call, ids) in [(Call::Generate, &[1][..]), (Call::TryFill, &[]), (Call::Fill, &[5, 7])]
        {
            first.begin(call, 30);
            first.ids.extend(ids);
        }
        let mut second = Log::of_thread(1);
        second.ids.extend([9, 7]);
        assert_eq!(
            check_distinct::<u128>(&[first, second]).unwrap_err().to_string(),
            "id 7 was issued twice:\n  to call 3 of thread 1 (Fill, at tick 30)\n  \
             and to call 2 of thread 2"
        );
    }
}
