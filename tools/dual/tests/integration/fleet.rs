//! Several instances share a store without triggers. Their operator moves them forwards and
//! backwards one at a time, and the app has its own backfill with `Dual::complete`.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use idgen_dual::{Dual, Either, Known, Phase};
use proptest::prelude::*;

const INSTANCES: usize = 3;

type Ids = Known<u32, u32>;

struct Fleet {
    instances: [Dual<u32, u32>; INSTANCES],
    records: Vec<Ids>,
    /// For each record, the id that its writer gave to a client, and the writer's phase.
    given: Vec<(Either<u32, u32>, Phase)>,
    /// The phase in which the operator omits the backfill.
    forgotten: Option<Phase>,
}

impl Fleet {
    fn new(forgotten: Option<Phase>) -> Self {
        let last = Arc::new(AtomicU32::new(0));
        let next = move || last.fetch_add(1, Ordering::Relaxed);
        let instances =
            [(); INSTANCES].map(|()| Dual::new(next.clone(), next.clone(), Phase::Planned));
        Self { instances, records: Vec::new(), given: Vec::new(), forgotten }
    }

    /// Moves the instances to `to` in the order that begins with `first`. After each switch, the
    /// instance in `writers` adds a record, and all instances read all records.
    fn switch(
        &mut self,
        to: Phase,
        first: usize,
        writers: [usize; INSTANCES],
    ) -> Result<(), String> {
        for (turn, writer) in writers.into_iter().enumerate() {
            self.instances[(first + turn) % INSTANCES].set_phase(to);
            let writer = &self.instances[writer];
            let ids = writer.mint().unwrap();
            self.records.push(ids);
            self.given.push((writer.moment().choose(ids).unwrap(), writer.moment().phase()));
            self.check()?;
        }
        Ok(())
    }

    /// Runs the backfill if the step needs it, and then moves all instances by one phase.
    fn step(&mut self, to: Phase, first: usize, writers: [usize; INSTANCES]) -> Result<(), String> {
        let from = self.phase();
        let needs_backfill = matches!(
            (from, to),
            (Phase::Backfilling, Phase::Backfilled) | (Phase::Swapped, Phase::ReadingNew)
        );
        if needs_backfill && self.forgotten != Some(from) {
            for record in &mut self.records {
                *record = self.instances[first].complete(*record).unwrap();
            }
        }
        self.switch(to, first, writers)
    }

    /// The phase between two steps, when all instances agree.
    fn phase(&self) -> Phase {
        self.instances[0].moment().phase()
    }

    fn check(&self) -> Result<(), String> {
        for (index, (&record, &(given, written_in))) in
            self.records.iter().zip(&self.given).enumerate()
        {
            for reader in &self.instances {
                let phase = reader.moment().phase();
                // A message has all ids. A client has the id that any instance gives out now, or
                // the one that it got from the writer, if the phase has hardly changed since.
                let mut ways = vec![record];
                ways.extend(
                    self.instances
                        .iter()
                        .filter_map(|it| it.moment().choose(record))
                        .map(Ids::from),
                );
                if (phase as u8).abs_diff(written_in as u8) <= 1 {
                    ways.push(given.into());
                }
                if let Some(way) = ways.iter().find(|&&way| self.find(reader, way) != Some(index)) {
                    return Err(format!(
                        "{phase} does not find a record of {written_in} by {way:?}"
                    ));
                }
            }
        }
        Ok(())
    }

    fn find(&self, reader: &Dual<u32, u32>, known: Ids) -> Option<usize> {
        let get = |id| {
            Ok::<_, Infallible>(self.records.iter().position(|record| match id {
                Either::Old(old) => record.old == Some(old),
                Either::New(new) => record.new == Some(new),
            }))
        };
        reader.lookup(known).ok()?.shadow_read(get).unwrap()
    }

    /// Steps towards `goal`, or stays in `contracted`, which has no way back.
    fn go_to(
        &mut self,
        goal: Phase,
        first: usize,
        writers: [usize; INSTANCES],
    ) -> Result<(), String> {
        while self.phase() != goal {
            let phase = self.phase();
            let Some(to) = (if phase < goal { phase.next() } else { phase.previous() }) else {
                break;
            };
            self.step(to, first, writers)?;
        }
        Ok(())
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn prop_instances_one_phase_apart_find_each_others_records_also_through_rollbacks(
        goals in prop::collection::vec(
            (prop::sample::select(&Phase::ALL[..10]), 0..INSTANCES, prop::array::uniform3(0..INSTANCES)),
            1..5,
        ),
    ) {
        let mut fleet = Fleet::new(None);
        for (goal, first, writers) in goals.into_iter().chain([(Phase::Contracted, 0, [0, 2, 1])]) {
            prop_assert_eq!(fleet.go_to(goal, first, writers), Ok(()));
        }
        for instance in &fleet.instances {
            let counts = instance.shadow_reads();
            prop_assert!(counts.agreed > 0 && counts.disagreed == 0, "{counts:?}");
        }
    }
}

/// The longest rollback works. It loses records without either of the two backfills.
#[test]
fn a_rollback_from_old_writes_stopped_needs_both_backfills() {
    let there_and_back = |forgotten| {
        let mut fleet = Fleet::new(forgotten);
        fleet.go_to(Phase::OldWritesStopped, 0, [0, 2, 1])?;
        fleet.go_to(Phase::Planned, 0, [0, 2, 1])
    };
    assert_eq!(there_and_back(None), Ok(()));
    let lost = there_and_back(Some(Phase::Backfilling)).unwrap_err();
    assert!(lost.starts_with("old-writes-stopped does not find"), "{lost}");
    let lost = there_and_back(Some(Phase::Swapped)).unwrap_err();
    assert!(lost.starts_with("backfilled does not find"), "{lost}");
}
