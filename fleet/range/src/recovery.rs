//! Restarts the sequences of a store that may have lost writes.
//!
//! After such a *loss*, sequences stop, because their stored numbers may be too low. The operator
//! looks up the greatest issued numbers in the application's data. Each sequence then continues
//! above that number, and above the numbers that running processes may still have in their buffers.
//! A sequence that has reached its limit stays exhausted.
//!
//! ```
//! use idgen_range::recovery::{Answers, Issued, Recovery};
//! use idgen_range::{FileSequences, Options, Sequences};
//!
//! # let folder = tempfile::tempdir()?;
//! let store = std::sync::Arc::new(FileSequences::new(&folder));
//! Sequences::new(store.clone(), Options::new()).create("orders", 1)?;
//!
//! let mut answers = Answers::default();
//! answers.issued.push(Issued::new("orders", 500));
//! answers.all_stopped = true;
//! assert_eq!(Recovery::examine(store, false)?.run(&answers)?[0].next, 501);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! **Invariant:** each write only moves one sequence forwards, and the store's own record comes
//! last. So an interrupted recovery can run again with the same answers.

use std::collections::HashSet;
use std::sync::Arc;

use idgen_core::UnixTime;

use crate::allocator::{Allocator, Setting};
use crate::error::{Error, Loss};
use crate::kind::Kind;
use crate::moving::survey;
use crate::name::{check_name, key};
use crate::options::Options;
use crate::record::{History, STORE_KEY};
use crate::rehearsal::Rehearsal;
use crate::sequence::GROWTH;
use crate::sequences::Sequences;
use crate::status::Status;
use crate::stopping::{loss_time, set_loss_time, stop_all};
use crate::store::SequenceStore;
use crate::stride::Stride;

/// How many ranges may lie above the greatest issued number: two for each of 1,000 processes.
const MAX_BUFFERED_RANGES: u64 = 2_000;

/// How often a recovery is attempted. A process that notices the loss only now can stop a sequence
/// that was just set.
const ROUNDS: usize = 3;

/// What a store shows of a loss.
#[derive(Debug)]
#[non_exhaustive]
pub struct Recovery {
    /// The sequences that the store has, sorted by name.
    pub sequences: Vec<Status>,
    /// The strongest sign of a loss. Without one, every sequence is in doubt: a restore can leave no
    /// trace.
    pub loss: Option<Loss>,
    /// Whether the server took over as a replica of Redis. Even a planned failover loses writes.
    pub was_replica: bool,
    /// If leases notice this loss too, a time by the store's clock. A namespace of ids has waited for
    /// the loss if it has recorded one since then.
    pub noticed: Option<UnixTime>,
    /// The store's incarnation when its own record was last written.
    #[doc(hidden)]
    pub recorded_incarnation: Option<String>,
    store: Arc<dyn SequenceStore>,
    is_emptied: bool,
    /// Why the store's own record refuses new sequences, if it does.
    store_loss: Option<Loss>,
    is_for_other_ids: bool,
}

/// What the operator knows.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Answers {
    /// One answer for each sequence that is [in doubt](Recovery::unanswered) or missing.
    pub issued: Vec<Issued>,
    /// How many numbers running processes may hold above the issued ones. The default covers 1,000
    /// processes with the default [sizes](Options::sizes) of ranges. It applies to every sequence
    /// that has buffers, so to lower it for one, use [`Issued::skip`].
    pub skip: Option<u64>,
    /// No process runs that could hold numbers, so that `skip` is 0 by default. The recovery of
    /// `idgen_store` refuses this while a process holds a node id.
    pub all_stopped: bool,
    /// The store has every write, so that sequences continue at their stored numbers.
    pub nothing_was_lost: bool,
    /// No other sequence is missing. Until that is declared, no sequence is created on first use.
    pub none_missing: bool,
}

/// The operator's answer about one sequence.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Issued {
    /// The sequence.
    pub name: String,
    /// The greatest number that was issued, or 0. For a dated sequence, it is the count of the
    /// present period. A cycle takes any number, and then lets its whole wait pass.
    pub greatest: u64,
    /// The kind. It is required if the store has lost the record.
    pub kind: Option<Kind>,
    /// The stride, if the store has lost it.
    pub stride: Option<Stride>,
    /// The limit, if the store has lost it.
    pub limit: Option<u64>,
    /// How many numbers of this sequence running processes may hold. It overrides [`Answers::skip`].
    /// It can be 0 once every process that uses this sequence has stopped. An ordered sequence skips
    /// numbers only by this field, for clients of a server that buffer them. A cycle waits instead.
    pub skip: Option<u64>,
}

impl Issued {
    /// An answer about a sequence whose record the store still has.
    #[must_use]
    pub fn new(name: &str, greatest: u64) -> Self {
        Self { name: name.into(), greatest, kind: None, stride: None, limit: None, skip: None }
    }
}

impl Recovery {
    /// Reads the store, and writes nothing. `is_emptied` says that other records prove a loss, which
    /// the caller records before it calls [`run`](Self::run).
    ///
    /// # Errors
    /// If the store is unavailable, or its sequences have moved.
    pub fn examine(store: Arc<dyn SequenceStore>, is_emptied: bool) -> Result<Self, Error> {
        let view = scratch_copy(&store, is_emptied)?;
        let store_state = survey(&*view)?;
        let sequences = list(&view)?;
        if store_state.is_sealed {
            return Err(Error::Moved);
        }

        let mut losses: Vec<_> =
            sequences.iter().filter_map(|status| status.error.as_ref()?.loss()).collect();
        // If an unconfirmed store has sequences, only their own records can show a loss.
        if store_state.loss != Some(Loss::Unconfirmed) || sequences.is_empty() {
            losses.extend(store_state.loss);
        }
        // A proven loss sorts first, and a mere suspicion last.
        let loss = losses.into_iter().min_by_key(|loss| (loss.is_unproven(), loss.is_suspected()));
        let store_entry = view.read(STORE_KEY)?;
        let was_replica = loss.is_some() && store_entry.was_replica;
        let recorded_incarnation =
            History::from_entry(&store_entry)?.map(|history| history.incarnation.into());

        // The recorded time belongs to the loss that stopped all sequences. If one is in use again,
        // this recovery may be about a later loss, so the time is ignored.
        let recorded_time = loss_time(&*view)?;
        let noticed = if sequences.iter().all(Status::is_stale) { recorded_time } else { None };

        Ok(Self {
            sequences,
            loss,
            was_replica,
            noticed,
            recorded_incarnation,
            store,
            is_emptied,
            store_loss: store_state.loss,
            is_for_other_ids: false,
        })
    }

    /// The same recovery for a copy whose numbers never mix with the original's. It does not matter
    /// then that the copy lacks the original's last writes.
    #[doc(hidden)]
    #[must_use]
    pub fn for_other_ids(self) -> Self {
        Self { was_replica: false, noticed: None, is_for_other_ids: true, ..self }
    }

    /// Whether an operator may declare that [nothing was lost](Answers::nothing_was_lost).
    #[must_use]
    pub fn may_be_intact(&self) -> bool {
        let accepts_loss = self.harmless_losses();
        !self.was_replica
            && self.loss.is_none_or(|loss| accepts_loss(loss) || loss == Loss::Unconfirmed)
    }

    /// Whether programs can create sequences after a recovery with these answers.
    #[must_use]
    pub fn allows_new_sequences(&self, answers: &Answers) -> bool {
        let is_resumed =
            answers.nothing_was_lost && self.store_loss.is_none_or(self.harmless_losses());
        answers.none_missing || is_resumed
    }

    /// The sequences that need an answer, and have none. A damaged record shows its key as its name.
    #[must_use]
    pub fn unanswered(&self, answers: &Answers) -> Vec<&Status> {
        // A cycle needs no answer, because it waits until all its numbers are free.
        self.in_doubt(answers).filter(|status| status.kind.as_cycle().is_none()).collect()
    }

    /// Returns how many numbers a sequence would skip if the answers chose no skip, or `None` if its
    /// kind never skips. `planned` is its status from [`rehearse`](Self::rehearse).
    #[doc(hidden)]
    #[must_use]
    pub fn default_skip(&self, issued: &Issued, planned: &Status) -> Option<u64> {
        let index = self.sequences.binary_search_by(|status| status.name.cmp(&issued.name));
        let old = index.ok().map(|index| &self.sequences[index]);
        let last_used = last_used(&planned.kind, issued.greatest, old);
        most_buffered(&planned.kind, last_used / planned.stride.step())
    }

    /// Returns what [`run`](Self::run) would, and writes nothing.
    ///
    /// # Errors
    /// If an answer is missing or cannot be true, or the store is unavailable.
    pub fn rehearse(&self, answers: &Answers) -> Result<Vec<Status>, Error> {
        if answers.nothing_was_lost && !self.may_be_intact() {
            let why = "the store shows that it has lost writes; pass the greatest issued numbers";
            return Err(Error::BadValue { why: why.into() });
        }
        if let Some(Status { name, .. }) = self.unanswered(answers).first() {
            let why = format!("the sequence '{name}' needs its greatest issued number");
            return Err(Error::BadValue { why });
        }

        self.apply(&scratch_copy(&self.store, self.is_emptied)?, answers)
    }

    /// Restarts the sequences, and returns their status. After a failure, examine the store again.
    ///
    /// # Errors
    /// As for [`rehearse`](Self::rehearse), and if a running process disproves an answer.
    pub fn run(&self, answers: &Answers) -> Result<Vec<Status>, Error> {
        // Try the answers in memory first, so that a wrong one changes nothing.
        self.rehearse(answers)?;
        self.apply(&self.store, answers)
    }

    /// The losses that [`Answers::nothing_was_lost`] overrules.
    fn harmless_losses(&self) -> fn(Loss) -> bool {
        if self.is_for_other_ids { Loss::is_inferred } else { Loss::is_unproven }
    }

    /// The sequences that may have lost writes, and that `answers` says nothing about.
    fn in_doubt(&self, answers: &Answers) -> impl Iterator<Item = &Status> {
        // A damaged record shows its key as its name, so an answer counts for both.
        let answered: HashSet<_> = answers
            .issued
            .iter()
            .flat_map(|issued| [issued.name.clone(), key(&issued.name)])
            .collect();
        let is_declared_intact = answers.nothing_was_lost;

        self.sequences.iter().filter(move |status| {
            // If the loss has left no sign, it can have hit any sequence.
            let may_be_affected = self.loss.is_none() || status.is_stale();
            may_be_affected && !is_declared_intact && !answered.contains(&status.name)
        })
    }

    fn apply(
        &self,
        store: &Arc<dyn SequenceStore>,
        answers: &Answers,
    ) -> Result<Vec<Status>, Error> {
        let allocator = Allocator::new(Arc::clone(store), Options::new(), None);
        let skip = match answers.skip {
            None if answers.all_stopped => Some(0),
            chosen => chosen,
        };

        // Only cycles may lack an answer. They wait until all numbers are free, so any will do.
        let mut all_issued = answers.issued.clone();
        for cycle in self.in_doubt(answers) {
            all_issued.push(Issued::new(&cycle.name, cycle.next.saturating_sub(1)));
        }

        let mut round = 1;
        loop {
            for issued in &all_issued {
                continue_above(store, issued, skip)?;
            }

            if answers.nothing_was_lost {
                let sequences = Sequences::new(Arc::clone(store), Options::new());
                sequences.continue_at_stored_numbers(self.harmless_losses())?;
            }

            if answers.none_missing {
                allocator.confirm()?;
            } else if !answers.nothing_was_lost {
                allocator.record_incomplete()?;
                // The store's record stays stopped. Forget the time of this loss, so that a later
                // recovery does not take the waits for this loss as covering a new one.
                set_loss_time(&**store, None)?;
            }

            let statuses = list(store)?;
            match statuses.iter().find_map(|status| status.error.clone()) {
                None => return Ok(statuses),
                Some(error) if round == ROUNDS => return Err(error),
                Some(_) => round += 1,
            }
        }
    }
}

/// Sets one sequence above its issued numbers, and above those that processes may hold.
/// `common_skip` is that of all sequences with buffers.
fn continue_above(
    store: &Arc<dyn SequenceStore>,
    issued: &Issued,
    common_skip: Option<u64>,
) -> Result<(), Error> {
    let &Issued { ref name, greatest, stride, limit, .. } = issued;
    check_name(name)?;

    let allocator =
        Allocator::new(Arc::clone(store), Options { stride, limit, ..Options::new() }, None);
    let stored = match allocator.read(name) {
        Ok(examined) => Some(Status::unbuffered(examined)),
        // The record is missing or damaged. Setting it is the repair.
        Err(Error::Unknown { .. } | Error::Stopped { .. }) => None,
        Err(error) => return Err(error),
    };
    let old = stored.as_ref();

    // The operator's settings take precedence over the stored ones.
    let stride = stride.or(old.map(|old| old.stride)).unwrap_or(Stride::ALL);
    let limit = limit.or(old.map(|old| old.limit));
    let Some(kind) = issued.kind.as_ref().or(old.map(|old| &old.kind)) else {
        let why = format!("the store has no record of the sequence '{name}', so it needs its kind");
        return Err(Error::BadValue { why });
    };

    let has_buffers = most_buffered(kind, 0).is_some();
    let skip = match kind {
        _ if has_buffers => issued.skip.or(common_skip),
        Kind::Cycle { .. } => None,
        // The common skip suggests that clients of a server buffer numbers, as they may here too.
        _ if issued.skip.is_none() && common_skip.is_some_and(|skip| skip > 0) => {
            let why = format!(
                "the common skip does not apply to the ordered sequence '{name}'; add --skip N to \
                 its own answer, with 0 only if no client of a server buffers its numbers"
            );
            return Err(Error::BadValue { why });
        }
        _ => issued.skip,
    };

    let first_unreserved = match old {
        Some(old) if !kind.reuses_numbers() => old.next,
        _ => 0,
    };
    // An answer above both the limit and the record is a typo, or the store has lost a higher limit.
    let is_plausible = greatest < first_unreserved || limit.is_none_or(|limit| greatest <= limit);
    let exceeds_limit = |next: u64| limit.is_some_and(|limit| stride.round_up(next) > limit);

    let continue_after = |last_used: u64| {
        // If no number remains even without a skip, the sequence stays exhausted.
        let unskipped = first_safe_number(kind, stride, last_used, Some(0));
        let is_exhausted = is_plausible
            && kind.as_cycle().is_none()
            && exceeds_limit(unskipped.max(first_unreserved));

        let next =
            if is_exhausted { unskipped } else { first_safe_number(kind, stride, last_used, skip) };
        if let Some(limit) = limit
            && next > limit
            && !is_exhausted
        {
            return Err(Error::Exhausted { name: name.clone(), limit });
        }
        let setting = Setting {
            may_exhaust: is_exhausted,
            is_recovery: true,
            ..Setting::new(next, Some(kind))
        };
        allocator.set(name, setting, None).map(drop)
    };

    match continue_after(last_used(kind, greatest, old)) {
        // The sequence is running, and is already above that number.
        Err(Error::Backwards { .. }) => Ok(()),
        // The sequence is stopped, and only accepts a number above its stored one.
        Err(Error::TooLow { .. }) => continue_after(allocator.read(name)?.record.next_number()),
        done => done,
    }
}

/// The greatest number that is known to be issued or reserved.
fn last_used(kind: &Kind, greatest: u64, old: Option<&Status>) -> u64 {
    // A stopped record may know of more reserved numbers than the operator has found.
    let last_reserved = match old {
        Some(old) if old.is_stale() => old.next.saturating_sub(1),
        _ => 0,
    };
    if kind.reuses_numbers() { greatest } else { greatest.max(last_reserved) }
}

/// The first number after `last_used` that no process can have in its buffer. `skip` is the
/// operator's replacement for the estimate of [`most_buffered`].
fn first_safe_number(kind: &Kind, stride: Stride, last_used: u64, skip: Option<u64>) -> u64 {
    let step = stride.step();
    let buffered = skip.or(most_buffered(kind, last_used / step)).unwrap_or(0);
    let next = last_used.saturating_add(buffered.saturating_mul(step)).saturating_add(1);

    match kind.as_cycle() {
        // Wrap around at the end of the cycle.
        Some(cycle) => cycle.number(next.saturating_sub(cycle.low)),
        None => next,
    }
}

/// How many numbers the buffers can reach beyond the `count` issued ones. Callers count from 0, since
/// the first number may be lost. It is `None` for ordered sequences, which have no buffer, and for
/// cycles, which wait until all buffers have expired.
fn most_buffered(kind: &Kind, count: u64) -> Option<u64> {
    let Options { smallest, largest, .. } = Options::new();
    match kind {
        // Each range has the smallest size, or `GROWTH` times what its process has just issued.
        Kind::Plain => Some(
            count.saturating_mul(GROWTH).min(MAX_BUFFERED_RANGES * largest)
                + MAX_BUFFERED_RANGES * smallest,
        ),
        // A process buffers only a fraction of what it has recently issued. So `count` covers all
        // buffers together, and `smallest` is a margin.
        Kind::Dated { is_ordered: false, .. } => Some(count.saturating_add(smallest)),
        _ => None,
    }
}

/// A view of `store` whose writes stay in memory. With `is_emptied`, its sequences are stopped.
fn scratch_copy(
    store: &Arc<dyn SequenceStore>,
    is_emptied: bool,
) -> Result<Arc<dyn SequenceStore>, Error> {
    let view = Rehearsal::over(store)?;
    if is_emptied {
        stop_all(&view)?;
    }
    Ok(Arc::new(view))
}

fn list(store: &Arc<dyn SequenceStore>) -> Result<Vec<Status>, Error> {
    Sequences::new(Arc::clone(store), Options::new()).list()
}
