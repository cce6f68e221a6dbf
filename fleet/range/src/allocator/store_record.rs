//! Detects that a store has lost whole sequences. For that, each store has one extra record about
//! itself, called its *own record*.
//!
//! **Invariant:** only [`Allocator::confirm`] clears a loss that a process has recorded here.
//!
//! **Invariant:** a store without this record may have been emptied, and its record begins as
//! *unconfirmed*. The exception is a blank store that [counts as new](crate::SequenceStore::is_new_if_blank).
//!
//! A sequence's record can show that it has lost writes, but not that it is gone. Without this
//! extra record under `STORE_KEY`, a lost sequence would look new, and begin at 1 again.
//!
//! The record's term changes when it is created or confirmed, and its seal marks the whole store as
//! taking part in a move.

use std::sync::atomic::Ordering;

use super::Allocator;
use crate::error::{Error, Loss};
use crate::record::{Decoded, History, STORE_KEY, decode, encode};
use crate::store::{Decision, random};

/// What [`Allocator::sync_store_record`] finds in the store's own record.
pub(super) struct StoreState {
    term: u64,
    /// The sign, if any, that the store may have lost whole sequences.
    pub(super) loss: Option<Loss>,
}

impl StoreState {
    /// Fails if `name`, which the store does not have, may belong to a sequence that it has lost.
    pub(super) fn check_complete(&self, name: &str) -> Result<(), Error> {
        match self.loss {
            None => Ok(()),
            Some(Loss::Unconfirmed) => Err(Error::stopped(name, Loss::Unconfirmed)),
            Some(_) => Err(Error::stopped(name, Loss::PossiblyForgotten)),
        }
    }
}

/// What to record about the store's set of sequences.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Completeness {
    NoneMissing,
    MayBeMissing,
}

impl Allocator {
    /// Makes sure that this process has read the record under `STORE_KEY` at least once. The
    /// process can then detect data loss if the record disappears later.
    pub(crate) fn remember_store(&self) -> Result<(), Error> {
        if self.store_term.load(Ordering::Relaxed) == 0 && self.remote().is_none() {
            self.sync_store_record()?;
        }
        Ok(())
    }

    /// Brings the record under `STORE_KEY` up to date, and returns what it then says. Creates the
    /// record if it is missing, and notes any detected loss there for the other processes to see.
    pub(super) fn sync_store_record(&self) -> Result<StoreState, Error> {
        let last_seen_term = self.store_term.load(Ordering::Relaxed);
        let state = self.update(STORE_KEY, |entry| {
            let mut history = match decode(entry)? {
                Decoded::Intact(History { seal: Some(seal), .. }) => return Err(seal.refusal()),
                Decoded::Intact(history) => history,
                Decoded::Missing => History::of_store_without_record(&*self.store, entry)?,
                Decoded::Damaged => {
                    return Ok(Decision::Keep(StoreState {
                        term: last_seen_term,
                        loss: Some(Loss::Damaged),
                    }));
                }
            };

            // This process has read an earlier record, which is gone or was created again.
            let was_recreated = last_seen_term != 0 && history.is_recreated(last_seen_term);
            let was_lost = entry.was_removed || was_recreated;
            if was_lost {
                history = history.marked_stopped(entry)?;
            } else if entry.needs_rewrite {
                history.stamp = random()?;
            }

            let state = StoreState { term: history.term, loss: history.loss(&*self.store, entry) };
            if was_lost || entry.text.is_none() || entry.needs_rewrite {
                Ok(Decision::Write(encode(&history)?, state))
            } else {
                Ok(Decision::Keep(state))
            }
        })?;

        self.store_term.store(state.term, Ordering::Relaxed);
        Ok(state)
    }

    /// Fails if the store takes part in a move.
    ///
    /// A move seals the store's own record first, and then lists the sequences. A record that is
    /// created after that listing stays unsealed, and must issue nothing. If this check passes
    /// after a record was written or read, any later listing includes the record.
    pub(super) fn check_unsealed(&self) -> Result<(), Error> {
        match History::from_entry(&self.store.read(STORE_KEY)?)? {
            Some(History { seal: Some(seal), .. }) => Err(seal.refusal()),
            _ => Ok(()),
        }
    }

    /// Tests that the store accepts writes. It rewrites the record under `STORE_KEY` with a new
    /// random `stamp`, and changes nothing else in it.
    pub(crate) fn check_writable(&self) -> Result<(), Error> {
        self.sync_store_record()?;
        self.update(STORE_KEY, |entry| match decode(entry)? {
            Decoded::Intact(History { seal: Some(seal), .. }) => Err(seal.refusal()),
            Decoded::Intact(old) => write_store_record(&History { stamp: random()?, ..old }),
            // A damaged record is evidence of a loss, so write it back as it is.
            _ => Ok(Decision::write_if_some(entry.text.clone(), ())),
        })
    }

    /// Records the operator's declaration that no sequence is missing.
    pub(crate) fn confirm(&self) -> Result<(), Error> {
        self.update(STORE_KEY, |entry| {
            if History::from_entry(entry)?.is_some_and(|history| history.is_sealed()) {
                return Err(Error::Moved);
            }
            write_store_record(&History::begun_by_operator(entry)?)
        })
    }

    /// Fails if `name`, which the store does not have, may belong to a sequence that it has lost.
    pub(crate) fn check_never_lost(&self, name: &str) -> Result<(), Error> {
        // A server makes this check when it creates the sequence.
        if self.remote().is_some() {
            return Ok(());
        }

        let entry = self.store.read(STORE_KEY)?;
        // `sync_store_record` would create the store's record. A store that shows no use needs no such
        // write, and must stay blank for the operator's setup.
        let is_blank = entry.text.is_none()
            && !entry.was_removed
            && entry.restore.is_none()
            && self.store_term.load(Ordering::Relaxed) == 0
            && self.store.entries()?.is_empty();
        if !is_blank {
            self.sync_store_record()?.check_complete(name)
        } else if self.store.is_new_if_blank() {
            Ok(())
        } else {
            Err(Error::stopped(name, Loss::Unconfirmed))
        }
    }

    /// Returns whether the store [took over as a replica](crate::Entry::was_replica). An idgen server
    /// does not show that.
    pub(crate) fn is_former_replica(&self) -> Result<bool, Error> {
        Ok(self.remote().is_none() && self.store.read(STORE_KEY)?.was_replica)
    }

    /// Records that whole sequences may be missing.
    pub(crate) fn record_incomplete(&self) -> Result<(), Error> {
        self.sync_store_record()?;
        // If the loss is already proven, the record says so and needs no write.
        self.rewrite_store_record(Loss::is_inferred, Completeness::MayBeMissing)
    }

    /// Lets programs create sequences on first use again, unless the store's own record shows a
    /// loss for which `accepts_loss` returns `false`.
    pub(crate) fn resume_store(&self, accepts_loss: fn(Loss) -> bool) -> Result<(), Error> {
        self.sync_store_record()?;
        self.rewrite_store_record(accepts_loss, Completeness::NoneMissing)
    }

    /// Rewrites the record in the current incarnation, unless `accepts_loss` refuses its loss.
    fn rewrite_store_record(
        &self,
        accepts_loss: fn(Loss) -> bool,
        completeness: Completeness,
    ) -> Result<(), Error> {
        let stopped = completeness == Completeness::MayBeMissing;
        self.update(STORE_KEY, |entry| match History::from_entry(entry)? {
            Some(History { seal: Some(seal), .. }) => Err(seal.refusal()),
            Some(history) if history.loss(&*self.store, entry).is_none_or(accepts_loss) => {
                write_store_record(&History { stopped, ..history.for_next_write(entry)? })
            }
            _ => Ok(Decision::Keep(())),
        })
    }
}

fn write_store_record(history: &History) -> Result<Decision<()>, Error> {
    Ok(Decision::Write(encode(history)?, ()))
}
