//! Merges the metrics of sequence handles in the language packages. There, each handle has its own
//! buffer and counts, even if several handles use the same sequence.
//!
//! The handles of one sequence in one store form a *group*, and are exported as one sequence.

use core::sync::atomic::{AtomicU64, Ordering};
use core::time::Duration;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use idgen_lease::PerProcess;
use idgen_range::{Reviewer, Sequences, State, Status};

use crate::exposition;
use crate::inherited::Inherited;
use crate::labels::{Label, Labelled};
use crate::lock::lock;

#[derive(Debug, Default)]
pub(crate) struct SequenceHandles {
    groups: Inherited<Groups>,
    /// The second of monotonic time from which `review_once_in` looks for due reviews again. It
    /// guards no other memory.
    next_look: AtomicU64,
}

/// Keeps a handle in the metrics until it is [closed](Self::close). This serves idgen's own crates.
#[derive(Debug)]
pub struct WatchedSequence {
    registry: Arc<SequenceHandles>,
    key: Key,
    serial: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    store: String,
    name: String,
}

#[derive(Clone, Debug, Default)]
struct Groups {
    by_key: BTreeMap<Key, Group>,
    labels: Labelled<()>,
    next_serial: u64,
}

#[derive(Clone, Debug)]
struct Group {
    label: Label,
    /// The open handles, by serial number. Each has only this sequence open.
    handles: BTreeMap<u64, Sequences>,
    counts: Arc<PerProcess<Mutex<Counts>>>,
    /// Shared by all groups of a store. Otherwise each handle would start a thread and send a request
    /// during a scrape.
    reviewer: Reviewer,
}

/// Keeps a group's counter from decreasing. Prometheus would treat a decrease as a restart, and
/// compute a rate that is far too high.
#[derive(Default)]
struct Counts {
    of_closed_handles: u64,
    /// The highest count that a scrape has seen. The sum of the handles can drop below it, because
    /// Java takes numbers in advance and returns those that it has not used.
    highest_exported: u64,
}

impl SequenceHandles {
    pub(crate) fn add(
        self: &Arc<Self>,
        store: &str,
        name: &str,
        handle: &Sequences,
    ) -> WatchedSequence {
        let key = Key { store: store.into(), name: name.into() };
        let counts = Arc::default();
        let groups = self.groups.lock();
        let serial = groups.read(|groups| groups.next_serial);
        let reviewer = groups.read(|groups| groups.reviewer_of(store)).unwrap_or_default();

        groups.update(|groups| {
            let group = groups.by_key.entry(key.clone()).or_insert_with(|| {
                let label = groups.labels.free_label(name);
                groups.labels.insert(&label, ());
                Group {
                    label,
                    handles: BTreeMap::new(),
                    counts: Arc::clone(&counts),
                    reviewer: reviewer.clone(),
                }
            });
            group.handles.insert(serial, handle.clone());
            groups.next_serial += 1;
        });
        WatchedSequence { registry: Arc::clone(self), key, serial }
    }

    /// Returns one status for each group that this process has opened or used.
    pub(crate) fn statuses(&self) -> Vec<Status> {
        self.groups.lock().read(|groups| {
            let statuses = groups.by_key.values().filter_map(Group::status).collect();
            groups.start_due_reviews();
            statuses
        })
    }

    /// Starts the reviews that are due, unless that was already done in this second. A scrape by
    /// Spring reads each handle several times, and each look visits all handles.
    pub(crate) fn review_once_in(&self, second: u64) {
        if self.next_look.fetch_max(second + 1, Ordering::Relaxed) <= second {
            self.groups.lock().read(Groups::start_due_reviews);
        }
    }
}

impl WatchedSequence {
    /// Encodes the last values of the handle's group, if closing the handle will remove them from
    /// the metrics.
    #[must_use]
    pub fn encode_if_last(&self) -> Option<String> {
        let status = self.registry.groups.lock().read(|groups| {
            let group = groups.by_key.get(&self.key)?;
            if group.handles.keys().eq([&self.serial]) { group.status() } else { None }
        });
        status.map(exposition::sequence_to_text)
    }

    /// Removes the handle. Its numbers still count while another handle of its group is open.
    pub fn close(&self) {
        let groups = self.registry.groups.lock();
        groups.read(|groups| {
            if let Some(group) = groups.by_key.get(&self.key)
                && let Some(handle) = group.handles.get(&self.serial)
            {
                lock(group.counts.here()).of_closed_handles += handle.issued();
            }
        });

        groups.update(|groups| {
            let Some(group) = groups.by_key.get_mut(&self.key) else { return };
            group.handles.remove(&self.serial);
            if group.handles.is_empty() {
                groups.labels.remove(&group.label);
                groups.by_key.remove(&self.key);
            }
        });
    }
}

impl Groups {
    fn reviewer_of(&self, store: &str) -> Option<Reviewer> {
        let lowest = Key { store: store.into(), name: String::new() };
        let (key, group) = self.by_key.range(lowest..).next()?;
        (key.store == store).then(|| group.reviewer.clone())
    }

    /// Compares a sample of each store's sequences with that store, in the background.
    fn start_due_reviews(&self) {
        let all: Vec<_> = self.by_key.iter().collect();
        for of_store in all.chunk_by(|(one, _), (next, _)| one.store == next.store) {
            let (_, first) = of_store[0];
            first.reviewer.review(of_store.iter().flat_map(|(_, group)| group.handles.values()));
        }
    }
}

impl Group {
    fn status(&self) -> Option<Status> {
        let mut status =
            self.handles.values().flat_map(Sequences::cached_statuses).reduce(merge)?;
        status.name = self.label.text();

        let mut counts = lock(self.counts.here());
        status.issued = counts.highest_exported.max(status.issued + counts.of_closed_handles);
        counts.highest_exported = status.issued;
        Some(status)
    }
}

/// Adds up two handles. If either of them is failing, so is the result.
fn merge(mut sum: Status, other: Status) -> Status {
    let in_store = |status: &Status| status.remaining.saturating_sub(status.buffered);
    let left_in_store = in_store(&sum).min(in_store(&other));
    sum.buffered += other.buffered;
    sum.remaining = left_in_store + sum.buffered;
    sum.issued += other.issued;
    sum.rate += other.rate;

    if sum.runway.is_some() || other.runway.is_some() {
        let runway = Duration::try_from_secs_f64(sum.remaining as f64 / sum.rate);
        sum.runway = Some(runway.unwrap_or(Duration::MAX));
    }
    if sum.state == State::Ready {
        sum.state = other.state;
        sum.error = other.error;
    }
    sum
}
