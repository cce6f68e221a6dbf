//! The rules that repair the records and references of a page, in batches.
//!
//! - A record only gains ids. Its own id is never erased or replaced.
//! - Before `verified`, the old id of a reference decides, also by its absence. An instance in
//!   `expanded` may have changed the old id and left the new one. But a phase record that was lost
//!   or restored can hide a later phase, so only a declaration lets a pass erase a lone new id.
//! - From `verified` on, a reference only gains ids. An instance in `swapped` or later may have
//!   written the new id alone. The passes of a rollback complete those references, so one that is
//!   found in `verified` was probably cleared by a job without `Dual`, and is treated as before.
//! - In `old-writes-stopped`, a pass only reads. Instances already ignore the old ids there, so
//!   they have read an incomplete entry wrongly, and the operator must know that.
//!
//! A pass with a stale phase would erase such references, so it reads the phase record again before
//! each batch of writes.
//!
//! **Invariant:** a reference gets only ids that were read from its target. A batch of writes does
//! not say which of them happened, so a target that lacked an id is read again.

use super::error::BackfillError;
use super::progress::{Stranded, Tally};
use super::store::{AsyncBackfillStore, Page, Stored};
use crate::{Dual, Either, Known, New, Phase, PhaseRecord, Writes};

/// Repairs the entries of one page.
pub(super) struct Repair<'a, O, N, S> {
    pub(super) dual: &'a Dual<O, N>,
    /// The phase record, as it was read just before the page.
    pub(super) record: PhaseRecord,
    pub(super) store: &'a mut S,
    pub(super) tally: &'a mut Tally,
    pub(super) stranded: &'a mut Stranded,
    pub(super) waiting: Waiting,
}

/// How a generator waits for an id.
#[derive(Clone, Copy)]
pub(crate) enum Waiting {
    Blocks,
    Yields,
}

type Entry<O, N, S> = Stored<<S as AsyncBackfillStore<O, N>>::Location, O, N>;
type Outcome<T, E> = Result<T, BackfillError<E>>;

/// An entry as it was read, and the ids to store in its place.
type Write<'p, L, O, N> = (&'p Stored<L, O, N>, Known<O, N>);

/// A reference whose target must still be read.
struct Unresolved<'p, L, O, N> {
    reference: &'p Stored<L, O, N>,
    /// Whether an earlier round has tried to give the target its missing id.
    has_tried: bool,
}

/// Takes the old or the new id.
type Choice<O, N> = fn(Known<O, N>) -> Option<Either<O, N>>;

/// What a reference needs.
enum Need<L, O, N> {
    Nothing,
    /// The ids of its target.
    Ids(Known<O, N>),
    /// The erasure of its new id.
    Erasure,
    /// This target must first get the id that it lacks.
    Target(Stored<L, O, N>),
}

impl<O, N, S> Repair<'_, O, N, S>
where
    O: Clone + PartialEq,
    N: Clone + PartialEq,
    S: AsyncBackfillStore<O, N>,
{
    pub(super) async fn page(&mut self, page: &Page<S::Location, O, N>) -> Outcome<(), S::Error> {
        self.tally.progress.checked += (page.records.len() + page.references.len()) as u64;
        if self.record.phase() == Phase::OldWritesStopped {
            return self.inspect(page).await;
        }

        self.complete(&page.records).await?;
        if self.doubts_lone_new_ids() && !self.record.may_erase() {
            self.refuse_lone_new_ids(&page.references).await?;
        }
        self.references(&page.references).await
    }

    /// Fails unless the new ids alone are enough to read this page.
    async fn inspect(&mut self, page: &Page<S::Location, O, N>) -> Outcome<(), S::Error> {
        let incomplete = |entry: &Entry<O, N, S>| BackfillError::Incomplete {
            entry: format!("{:?}", entry.location),
        };
        if let Some(record) = page.records.iter().find(|record| record.ids.new.is_none()) {
            return Err(incomplete(record));
        }

        let references = Vec::from_iter(page.references.iter().filter(|entry| has_any(entry)));
        let targets = self.targets(&references).await?;
        for (reference, target) in references.into_iter().zip(targets) {
            let Some(target) = target else {
                self.count_dangling(reference);
                continue;
            };
            if reference.ids.new.is_none() || disagrees(&reference.ids, &target.ids) {
                return Err(incomplete(reference));
            }
        }
        Ok(())
    }

    /// Fails if a reference has only a new id.
    async fn refuse_lone_new_ids(
        &mut self,
        references: &[Entry<O, N, S>],
    ) -> Outcome<(), S::Error> {
        let lone = Vec::from_iter(references.iter().filter(|entry| has_only_new(entry)));
        let targets = self.targets(&lone).await?;

        // A rollback from `swapped` cannot complete a dangling reference, and arrives in `verified`
        // with it.
        let mut found = lone.iter().zip(&targets);
        let Some((first, _)) = found.find(|(_, target)| target.is_some() || self.old_decides())
        else {
            return Ok(());
        };

        // To write such a reference again, the operator needs its target's old id. The target may
        // lack one, and be on a page that the pass cannot reach.
        let reference = format!("{:?}", first.location);
        self.complete(&Vec::from_iter(targets.into_iter().flatten())).await?;
        Err(BackfillError::LoneNewId { reference })
    }

    /// Gives each record the id that it lacks.
    async fn complete(&mut self, records: &[Entry<O, N, S>]) -> Outcome<(), S::Error> {
        let mut writes = Vec::new();
        for record in records {
            if !has_both(record) {
                writes.push((record, self.completed_ids(record).await?));
            }
        }
        self.replace(&writes).await.map(drop)
    }

    async fn completed_ids(&mut self, record: &Entry<O, N, S>) -> Outcome<Known<O, N>, S::Error> {
        let mut ids = record.ids.clone();
        if ids.new.is_none() {
            ids.new = self.store.new_id_for(record).await.map_err(BackfillError::Store)?.map(New);
        }

        let ids = match self.waiting {
            Waiting::Blocks => self.dual.complete_for(ids, Writes::Both),
            Waiting::Yields => self.dual.complete_for_async(ids, Writes::Both).await,
        };
        ids.map_err(BackfillError::Mint)
    }

    /// Gives each reference the ids of its target.
    async fn references(&mut self, references: &[Entry<O, N, S>]) -> Outcome<(), S::Error> {
        let mut writes = Vec::new();
        let mut erasures = Vec::new();
        let mut open = Vec::new();
        for reference in references {
            match reference.ids {
                Known { old: None, new: None } => {}
                Known { old: None, .. } if self.old_decides() => erasures.push(erasure(reference)),
                _ => open.push(Unresolved { reference, has_tried: false }),
            }
        }

        // Each round reads the targets, and completes those that lack an id for the next round.
        while !open.is_empty() {
            let asked = Vec::from_iter(open.iter().map(|entry| entry.reference));
            let targets = self.targets(&asked).await?;

            let mut incomplete: Vec<Entry<O, N, S>> = Vec::new();
            for (Unresolved { reference, has_tried }, target) in
                std::mem::take(&mut open).into_iter().zip(targets)
            {
                match self.need(reference, target)? {
                    Need::Nothing => {}
                    Need::Ids(ids) => writes.push((reference, ids)),
                    Need::Erasure => erasures.push(erasure(reference)),
                    // The write that missed was counted in `found`, so another pass will follow.
                    Need::Target(_) if has_tried => {}
                    Need::Target(target) => {
                        // Targets with equal ids are usually the same record, so complete only the
                        // first. If they are different, say a customer and a product, the next
                        // round completes the second.
                        let is_first = incomplete.iter().all(|other| other.ids != target.ids);
                        if is_first {
                            incomplete.push(target);
                        }
                        open.push(Unresolved { reference, has_tried: is_first });
                    }
                }
            }
            self.complete(&incomplete).await?;
        }

        self.replace(&writes).await?;
        self.tally.progress.erased += self.replace(&erasures).await?;
        Ok(())
    }

    /// Compares a reference with its target, and counts it if it has none.
    fn need(
        &mut self,
        reference: &Entry<O, N, S>,
        target: Option<Entry<O, N, S>>,
    ) -> Outcome<Need<S::Location, O, N>, S::Error> {
        let Some(target) = target else {
            self.count_dangling(reference);
            return Ok(Need::Nothing);
        };

        if !self.old_decides() && disagrees(&reference.ids, &target.ids) {
            return Err(BackfillError::Conflict { reference: format!("{:?}", reference.location) });
        }

        let has_other_old = reference.ids.old.is_some() && reference.ids.old != target.ids.old;
        let is_cleared =
            has_only_new(reference) && self.doubts_lone_new_ids() && self.record.may_erase();
        Ok(if is_cleared {
            Need::Erasure
        } else if has_other_old {
            // The old id's target was deleted. If the stale new id stayed, reads would fall back to
            // the previous target.
            Need::Erasure
        } else if !has_both(&target) {
            Need::Target(target)
        } else if target.ids != reference.ids {
            Need::Ids(target.ids)
        } else {
            Need::Nothing
        })
    }

    fn count_dangling(&mut self, reference: &Entry<O, N, S>) {
        self.tally.count_dangling(&reference.location);
        if reference.ids.new.is_none() {
            self.stranded.add(&reference.location);
        }
    }

    /// For each reference, finds the record that has its old id, or else its new id.
    async fn targets(
        &mut self,
        references: &[&Entry<O, N, S>],
    ) -> Outcome<Vec<Option<Entry<O, N, S>>>, S::Error> {
        let mut targets = Vec::from_iter(references.iter().map(|_| None));
        self.find_missing(references, &mut targets, |ids| ids.old.map(Either::Old)).await?;
        self.find_missing(references, &mut targets, |ids| ids.new.map(Either::New)).await?;
        Ok(targets)
    }

    /// Looks for the targets that are still `None`, by the id that `choose` returns.
    async fn find_missing(
        &mut self,
        references: &[&Entry<O, N, S>],
        targets: &mut [Option<Entry<O, N, S>>],
        choose: Choice<O, N>,
    ) -> Outcome<(), S::Error> {
        let mut lookups = Vec::new();
        let mut missing = Vec::new();
        for (reference, target) in references.iter().zip(targets) {
            if target.is_none()
                && let Some(id) = choose(reference.ids.clone())
            {
                lookups.push((&reference.location, id.clone()));
                missing.push((target, id));
            }
        }
        if lookups.is_empty() {
            return Ok(());
        }

        let answers = self.store.find_many(lookups).await.map_err(BackfillError::Store)?;
        if answers.len() != missing.len() {
            return Err(BackfillError::WrongCount {
                lookups: missing.len(),
                answers: answers.len(),
            });
        }

        for ((target, id), answer) in missing.into_iter().zip(answers) {
            if let Some(record) = &answer
                && choose(record.ids.clone()) != Some(id)
            {
                return Err(BackfillError::WrongRecord {
                    record: format!("{:?}", record.location),
                });
            }
            *target = answer;
        }
        Ok(())
    }

    /// Sends one batch, and returns how many of its writes happened.
    async fn replace(&mut self, writes: &[Write<'_, S::Location, O, N>]) -> Outcome<u64, S::Error> {
        let Some((last, _)) = writes.last() else { return Ok(0) };

        // If the phase has changed, these writes may follow the wrong rules.
        self.dual.refresh_async(self.store).await?.check_pass(self.record)?;

        // Count first: a write that fails or is cancelled may still have happened.
        self.tally.progress.found += writes.len() as u64;
        self.tally.last_found = Some(format!("{:?}", last.location));
        let replaced = self.store.replace_many(writes).await.map_err(BackfillError::Store)?;
        self.tally.progress.repaired += replaced;
        Ok(replaced)
    }

    fn old_decides(&self) -> bool {
        self.record.phase() < Phase::Verified
    }

    fn doubts_lone_new_ids(&self) -> bool {
        self.record.phase() <= Phase::Verified
    }
}

/// Returns `true` if the reference has an id that is not its target's.
fn disagrees<O: PartialEq, N: PartialEq>(reference: &Known<O, N>, target: &Known<O, N>) -> bool {
    let has_other_old = reference.old.is_some() && reference.old != target.old;
    let has_other_new = reference.new.is_some() && reference.new != target.new;
    has_other_old || has_other_new
}

fn has_any<L, O, N>(entry: &Stored<L, O, N>) -> bool {
    entry.ids.old.is_some() || entry.ids.new.is_some()
}

fn has_both<L, O, N>(entry: &Stored<L, O, N>) -> bool {
    entry.ids.old.is_some() && entry.ids.new.is_some()
}

fn has_only_new<L, O, N>(entry: &Stored<L, O, N>) -> bool {
    entry.ids.old.is_none() && entry.ids.new.is_some()
}

fn erasure<L, O: Clone, N>(reference: &Stored<L, O, N>) -> Write<'_, L, O, N> {
    (reference, Known { old: reference.ids.old.clone(), new: None })
}
