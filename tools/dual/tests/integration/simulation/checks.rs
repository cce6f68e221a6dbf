//! What must hold after every action.

use std::convert::Infallible;

use idgen_dual::{Dual, Known, Lookup, Phase};

use super::Outcome;
use super::app::distance;
use super::world::World;
use crate::memory::{Ids, Record};

impl World<'_> {
    pub(super) fn check(&mut self) -> Outcome {
        if let Some(record) = self.store.phase_record().filter(|_| !self.is_restored) {
            self.record = record;
        }
        self.time_out_requests();
        self.check_phases()?;
        self.confirm_references()?;

        // An instance can start in the recorded phase at any time.
        let newest = Dual::for_test(|| 0, || 0, self.record.phase());
        self.check_reads(&newest)?;
        self.instances.iter().try_for_each(|instance| self.check_reads(instance))
    }

    /// Checks the promise that all else rests on. Breaking it harms a reference only in some orders
    /// of events, so this notices a fault much sooner than the reads do.
    fn check_phases(&self) -> Outcome {
        let instances = self.instances.iter().filter_map(|instance| instance.moment().ok());
        let requests = self.requests.iter().map(|request| request.phase);
        let most = if self.record.is_settled() { 0 } else { 1 };
        for phase in instances.map(|moment| moment.phase()).chain(requests) {
            if distance(phase, self.record.phase()) > most {
                return Err(format!("a process acts in {phase}, at {}", self.record));
            }
        }
        Ok(())
    }

    /// Reads every record and every reference. A stale instance may refuse, but never be wrong.
    fn check_reads(&self, reader: &Dual<u32, u32>) -> Outcome {
        let phase = reader.phase();
        for (&key, target) in &self.plain {
            let Record { ids, reference } = self.store.get(key);
            let expected = target.filter(|target| self.plain.contains_key(target));
            if let Ok(lookup) = reader.follow(reference) {
                let found = self.read(lookup);
                if found != expected {
                    return Err(format!(
                        "in {phase}, the reference of {key} leads to {found:?}, not to {expected:?}"
                    ));
                }
            }

            let old_link = ids.old.map(Known::from);
            let given = reader.moment().ok().map(|_| ids);
            for known in old_link.into_iter().chain(given) {
                if self.read(reader.lookup(known).ok()) != Some(key) {
                    return Err(format!("{phase} does not find {key} by {known:?}"));
                }
            }
        }
        Ok(())
    }

    /// Fails if a reference has an id that no record has had, also if no phase reads that id yet.
    fn confirm_references(&mut self) -> Outcome {
        let records = self.store.records.borrow();
        for Record { ids, .. } in records.values() {
            self.confirmed.extend(numbers(*ids));
        }
        let mut in_references = records.values().flat_map(|record| numbers(record.reference));
        match in_references.find(|id| !self.confirmed.contains(id)) {
            Some(id) => Err(format!("a reference has the unconfirmed id {id}")),
            None => Ok(()),
        }
    }

    /// In `contracted`, removes the references' old fields and reads everything once more.
    pub(super) fn check_end(&mut self) -> Outcome {
        if self.record.phase() == Phase::Swapped {
            self.events.insert("the end in swapped");
            return Ok(());
        }

        self.events.insert("the end in contracted");
        for record in self.store.records.borrow_mut().values_mut() {
            record.reference.old = None;
        }
        self.check()
    }

    fn read(&self, lookup: Option<Lookup<'_, u32, u32>>) -> Option<usize> {
        lookup?.read(|id| Ok::<_, Infallible>(self.store.key_of(id))).unwrap()
    }
}

fn numbers(ids: Ids) -> impl Iterator<Item = u32> {
    ids.old.map(|id| id.0).into_iter().chain(ids.new.map(|id| id.0))
}
