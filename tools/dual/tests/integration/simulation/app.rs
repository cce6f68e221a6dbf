//! What the instances do.

use std::rc::Rc;

use idgen_core::clock::Clock;
use idgen_dual::{Known, Moment, Phase};

use super::Outcome;
use super::world::{Instance, Request, World, Write};
use crate::memory::{EMPTY, Ids, LIMIT, Record, Slow};

const MOST_RECORDS: usize = 6;

impl World<'_> {
    fn any_instance(&mut self) -> Instance {
        let index = self.below(self.instances.len());
        Rc::clone(&self.instances[index])
    }

    pub(super) fn any_key(&mut self) -> Option<usize> {
        let index = self.below(self.plain.len());
        self.plain.keys().nth(index).copied()
    }

    pub(super) fn refresh(&mut self) -> Outcome {
        let instance = self.any_instance();
        let before = instance.phase();
        if instance.refresh(&mut self.store).is_ok() && distance(before, instance.phase()) > 1 {
            self.events.insert("an instance that missed a phase");
        }
        Ok(())
    }

    /// Starts a refresh whose request or answer can be delayed.
    pub(super) fn start_refresh(&mut self) -> Outcome {
        let instance = self.any_instance();
        let mut store = Slow(self.store);
        let refresh = async move { Ok(instance.refresh_async(&mut store).await.map(drop)?) };
        let steps = self.below(3);
        self.run(Box::pin(refresh), steps)
    }

    pub(super) fn begin_request(&mut self) -> Outcome {
        let instance = self.any_instance();
        // Most instances refresh often, so most requests find a fresh phase.
        if self.below(2) == 0 && instance.moment().is_err() {
            _ = instance.refresh(&mut self.store);
        }

        let write = if self.plain.len() < MOST_RECORDS && self.below(3) == 0 {
            instance.mint().ok().map(Write::Insert)
        } else if let Ok(moment) = instance.moment() {
            self.any_reference(moment)
        } else {
            self.events.insert("a stale instance");
            None
        };
        let began = self.clock.monotonic();
        self.requests.extend(write.map(|write| Request { phase: instance.phase(), began, write }));
        Ok(())
    }

    fn any_reference(&mut self, moment: Moment) -> Option<Write> {
        let key = self.any_key()?;
        if self.below(4) == 0 {
            return Some(Write::Refer { key, target: None, update: moment.clear_reference() });
        }

        // A request that knows only one id of the target tries to do without the other.
        let target = self.any_key()?;
        let ids = self.store.get(target).ids;
        let attempt = match self.below(3) {
            0 => Known { old: None, ..ids },
            1 => Known { new: None, ..ids },
            _ => ids,
        };
        let update = moment.set_reference(attempt).or_else(|_| moment.set_reference(ids)).ok()?;
        Some(Write::Refer { key, target: Some(target), update })
    }

    pub(super) fn time_out_requests(&mut self) {
        let now = self.clock.monotonic();
        self.requests.retain(|request| now - request.began < 2 * LIMIT);
    }

    pub(super) fn finish_request(&mut self) -> Outcome {
        self.time_out_requests();
        if self.requests.is_empty() {
            return Ok(());
        }

        let index = self.below(self.requests.len());
        match self.requests.swap_remove(index).write {
            Write::Insert(ids) => self.insert(ids),
            Write::Refer { key, target, update } => {
                if let Some(record) = self.store.records.borrow_mut().get_mut(&key) {
                    record.reference = update.apply(record.reference);
                    self.plain.insert(key, target);
                }
            }
        }
        Ok(())
    }

    pub(super) fn insert(&mut self, ids: Ids) {
        self.store.records.borrow_mut().insert(self.next_key, Record { ids, reference: EMPTY });
        self.plain.insert(self.next_key, None);
        self.next_key += 1;
    }

    pub(super) fn delete_record(&mut self) -> Outcome {
        if let Some(key) = self.any_key() {
            self.store.records.borrow_mut().remove(&key);
            self.plain.remove(&key);
        }
        Ok(())
    }
}

pub(super) fn distance(one: Phase, other: Phase) -> u8 {
    (one as u8).abs_diff(other as u8)
}
