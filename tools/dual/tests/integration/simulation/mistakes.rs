//! An app with a job that does not use `Dual`, or a store whose `find` is wrong.
//!
//! Instances can read wrongly while such a mistake lasts. The operator does only what each error
//! advises, and every reference must be right once the migration is in `contracted`.

use std::collections::BTreeSet;

use idgen_dual::{BackfillError, Dual, Known, Old, Phase};

use super::world::{JobError, World};
use super::{Outcome, seeds};
use crate::memory::Memory;

const ROUNDS: usize = 6;

#[test]
fn prop_no_mistake_of_the_app_ends_with_a_lost_reference() {
    let mut events = BTreeSet::new();
    for seed in 0..seeds() {
        let store = Memory::default();
        let mut world = World::new(seed, &store);
        assert_eq!(world.play_mistakes(), Ok(()), "seed {seed}");
        events.extend(world.events);
    }

    for event in
        ["a conflict", "a lone new id", "an incomplete entry", "a wrong find", "a deletion"]
    {
        assert!(events.contains(event), "no run had {event}");
    }
}

impl World<'_> {
    fn play_mistakes(&mut self) -> Outcome {
        self.fill(Phase::Planned);
        for record in self.store.records.borrow_mut().values_mut() {
            record.reference.new = None;
        }
        self.operator().create(&mut self.store).unwrap();

        // A wrong `find` cannot repair or notice the stale new ids of a forgotten job.
        let has_job = self.below(3) > 0;
        self.store.finds_nothing.set(!has_job);
        if self.below(4) == 0 {
            self.delete_record()?;
        }

        for _ in 0..ROUNDS {
            let to = Phase::ALL[2 + self.below(8)];
            self.go(to)?;
            for _ in 0..self.below(3) * usize::from(has_job) {
                self.write_without_dual(to);
            }
        }

        self.go(Phase::Contracted)?;
        self.check_end()
    }

    /// Inserts a record, or changes a reference, as the app did before the migration.
    fn write_without_dual(&mut self, phase: Phase) {
        let Some((key, target)) = self.any_key().zip(self.any_key()) else { return };
        let target = match self.below(3) {
            0 => return self.insert(Old(self.generator()()).into()),
            // After `verified`, this is what the guarantees exclude.
            1 if phase <= Phase::Verified => None,
            _ => Some(target),
        };

        let old = target.and_then(|target| self.store.get(target).ids.old);
        self.store.records.borrow_mut().get_mut(&key).unwrap().reference.old = old;
        self.plain.insert(key, target);
    }

    /// Advances or rolls back, and follows the advice of each error.
    fn go(&mut self, to: Phase) -> Outcome {
        let ids = Dual::for_test(self.generator(), self.generator(), to);
        let mut operator = self.operator();
        for _ in 0..20 {
            let outcome = if self.store.phase_record().unwrap().phase() <= to {
                operator.advance(&ids, &mut self.store, to, |_| {})
            } else {
                operator.rollback(&ids, &mut self.store, to, |_| {})
            };
            self.record = self.store.phase_record().unwrap();

            match outcome {
                Ok(_) => return Ok(()),
                Err(BackfillError::Dangling { .. }) if self.store.finds_nothing.take() => {
                    self.events.insert("a wrong find");
                }
                Err(BackfillError::Dangling { count, .. }) => {
                    self.events.insert("a deletion");
                    operator = operator.max_dangling(count);
                }
                Err(error) => self.follow_advice(&error)?,
            }
        }
        Err(format!("the migration is stuck at {}", self.record))
    }

    fn follow_advice(&mut self, error: &JobError) -> Outcome {
        match error {
            BackfillError::LoneNewId { .. } => self.resolve_lone_new_ids(),
            BackfillError::Incomplete { .. } => {
                self.events.insert("an incomplete entry");
                self.go(Phase::Swapped)?;
            }
            BackfillError::Conflict { reference } => {
                self.events.insert("a conflict");
                let key = reference.trim_matches(|c: char| !c.is_ascii_digit()).parse().unwrap();
                let target = self.plain[&key].map(|target| self.store.get(target).ids);
                let ids = target.unwrap_or(Known { old: None, new: None });
                self.store.records.borrow_mut().get_mut(&key).unwrap().reference = ids;
            }
            _ => return Err(error.to_string()),
        }
        Ok(())
    }
}
