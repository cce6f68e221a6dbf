//! The rules that repair one record or one reference.
//!
//! - A record only gains ids. Its own id is never erased or replaced.
//! - Before `verified`, the old id of a reference decides, also by its absence. An instance in
//!   `expanded` may have changed the old id and left the new one.
//! - From `verified` on, a reference only gains ids. An instance in `swapped` or later may have
//!   written the new id alone.
//!
//! The rules of a stale phase would erase such references. So each page begins with a check of the
//! phase.

use std::fmt;

use super::error::BackfillError;
use super::store::{AsyncBackfillStore, Page, Stored};
use crate::dual::Stay;
use crate::{Dual, Either, Known, Phase, PhaseError};

/// What a pass of the backfill has done so far.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Progress {
    /// Records and references that were read.
    pub checked: u64,
    /// Records and references that had a missing or stale id. A clean pass has none.
    pub found: u64,
    /// Those of them that the pass repaired. The others had changed since they were read, or their
    /// write failed.
    pub repaired: u64,
    /// References whose target does not exist. They stay as they are, and a clean pass may have some.
    pub dangling: u64,
}

impl fmt::Display for Progress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { checked, found, repaired, dangling } = self;
        write!(f, "{checked} checked, {repaired} of {found} repaired, {dangling} dangling")
    }
}

/// Repairs the entries of one page.
pub(super) struct Repair<'a, O, N, S> {
    pub(super) dual: &'a Dual<O, N>,
    pub(super) stay: Stay,
    pub(super) store: &'a mut S,
    pub(super) progress: &'a mut Progress,
    /// Whether a generator must wait by blocking the thread.
    pub(super) is_blocking: bool,
}

type Entry<O, N, S> = Stored<<S as AsyncBackfillStore<O, N>>::Location, O, N>;
type Outcome<T, E> = Result<T, BackfillError<E>>;

impl<O, N, S> Repair<'_, O, N, S>
where
    O: Clone + PartialEq,
    N: Clone + PartialEq,
    S: AsyncBackfillStore<O, N>,
{
    /// Fails if the store shows that the app is in another phase than the pass.
    ///
    /// Call this after the page was read. An earlier answer could be older than the page's ids.
    pub(super) async fn check_phase(
        &mut self,
        page: &Page<S::Location, O, N>,
    ) -> Outcome<(), S::Error> {
        let phase = self.stay.phase();
        match self.store.recorded_phase().await.map_err(BackfillError::Store)? {
            Some(recorded) if recorded != phase => {
                Err(BackfillError::OtherPhase { phase, recorded })
            }
            None if phase < Phase::Verified => self.check_for_later_records(page).await,
            _ => Ok(()),
        }
    }

    /// Fails if a record on the page, or the target of a lone new id, has only a new id. No legal
    /// order of phases leaves such a record before `verified`.
    async fn check_for_later_records(
        &mut self,
        page: &Page<S::Location, O, N>,
    ) -> Outcome<(), S::Error> {
        let phase = self.stay.phase();
        let has_only_new =
            |entry: &Entry<O, N, S>| entry.ids.old.is_none() && entry.ids.new.is_some();
        let refusal = |record: &Entry<O, N, S>| BackfillError::LaterRecord {
            phase,
            record: format!("{:?}", record.location),
        };
        if let Some(record) = page.records.iter().find(|record| has_only_new(record)) {
            return Err(refusal(record));
        }
        for reference in &page.references {
            if has_only_new(reference)
                && let Some(target) = self.target(reference).await?
                && has_only_new(&target)
            {
                return Err(refusal(&target));
            }
        }
        Ok(())
    }

    /// Gives a record the id that it lacks. Returns its ids, or `None` if the record has changed
    /// since it was read.
    pub(super) async fn record(
        &mut self,
        record: &Entry<O, N, S>,
    ) -> Outcome<Option<Known<O, N>>, S::Error> {
        let ids = record.ids.clone();
        if ids.old.is_some() && ids.new.is_some() {
            return Ok(Some(ids));
        }
        let ids = if self.is_blocking {
            self.dual.complete(ids)
        } else {
            self.dual.complete_async(ids).await
        };
        let ids = ids.map_err(BackfillError::Mint)?;
        Ok(self.replace(record, &ids).await?.then_some(ids))
    }

    /// Gives a reference the ids of its target.
    pub(super) async fn reference(&mut self, reference: &Entry<O, N, S>) -> Outcome<(), S::Error> {
        let Known { old, new } = &reference.ids;
        let old_decides = self.stay.phase() < Phase::Verified;
        if old.is_none() && new.is_none() {
            return Ok(());
        }
        if old.is_none() && old_decides {
            return self.erase_new_id(reference).await;
        }
        let Some(target) = self.target(reference).await? else {
            self.progress.dangling += 1;
            return Ok(());
        };
        let has_other_old = old.is_some() && *old != target.ids.old;
        let has_other_new = new.is_some() && *new != target.ids.new;
        if !old_decides && (has_other_old || has_other_new) {
            return Err(BackfillError::Conflict { reference: format!("{:?}", reference.location) });
        }
        if has_other_old {
            // The target is deleted, and a read would fall back to the former target.
            return self.erase_new_id(reference).await;
        }
        if let Some(ids) = self.record(&target).await?
            && ids != reference.ids
        {
            self.replace(reference, &ids).await?;
        }
        Ok(())
    }

    /// Finds the record that has the reference's old id, or else its new id.
    async fn target(
        &mut self,
        reference: &Entry<O, N, S>,
    ) -> Outcome<Option<Entry<O, N, S>>, S::Error> {
        let Known { old, new } = reference.ids.clone();
        for id in [old.map(Either::Old), new.map(Either::New)] {
            let Some(id) = id else { continue };
            let found = self.store.find(&reference.location, id.clone()).await;
            let Some(record) = found.map_err(BackfillError::Store)? else { continue };
            let has_id = match id {
                Either::Old(old) => record.ids.old == Some(old),
                Either::New(new) => record.ids.new == Some(new),
            };
            if !has_id {
                return Err(BackfillError::WrongRecord {
                    record: format!("{:?}", record.location),
                });
            }
            return Ok(Some(record));
        }
        Ok(None)
    }

    async fn erase_new_id(&mut self, reference: &Entry<O, N, S>) -> Outcome<(), S::Error> {
        let ids = Known { old: reference.ids.old.clone(), new: None };
        self.replace(reference, &ids).await.map(drop)
    }

    async fn replace(
        &mut self,
        read: &Entry<O, N, S>,
        ids: &Known<O, N>,
    ) -> Outcome<bool, S::Error> {
        // The rules of another phase could ask for another write.
        if self.dual.stay() != self.stay {
            return Err(PhaseError::Changed.into());
        }
        // Count first: a write that fails or is cancelled may still have happened.
        self.progress.found += 1;
        let is_replaced = self.store.replace(read, ids).await.map_err(BackfillError::Store)?;
        self.progress.repaired += u64::from(is_replaced);
        Ok(is_replaced)
    }
}
