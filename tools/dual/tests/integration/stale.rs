//! A job whose phase is stale must stop, and erase nothing.

use std::pin::pin;
use std::task::{Context, Waker};

use idgen_dual::{Backfill, BackfillError, Dual, New, Old, Phase};
use idgen_testkit::block_on;

use crate::memory::{EMPTY, Ids, Memory, Slow, both};

const BEFORE_VERIFIED: [Phase; 3] = [Phase::Backfilling, Phase::Backfilled, Phase::Constrained];

fn dual(phase: Phase) -> Dual<u32, u32> {
    Dual::new(|| 9, || 109, phase)
}

/// The error of a first page, which must leave the store as it was.
fn refusal(phase: Phase, recorded: Option<Phase>, records: &[(Ids, Ids)]) -> String {
    let store = Memory::with(records);
    store.recorded_phase.set(recorded);
    let ids = dual(phase);
    let mut pass = Backfill::new(&ids);
    let error = pass.next_page(&mut &store).unwrap_err().to_string();
    let repeated = block_on(pass.next_page_async(&mut Slow(&store))).unwrap_err();
    assert_eq!(repeated.to_string(), error);
    assert_eq!(store.records, Memory::with(records).records);
    error
}

#[test]
fn a_record_with_only_a_new_id_stops_its_page_before_the_first_write() {
    for phase in BEFORE_VERIFIED {
        let error = refusal(phase, None, &[(Old(1).into(), EMPTY), (New(102).into(), EMPTY)]);
        assert!(error.contains("the record Record(1) has only a new id"), "{error}");
    }
}

#[test]
fn so_does_such_a_target_on_a_later_page() {
    let later = New(103).into();
    for phase in BEFORE_VERIFIED {
        let records = [(Old(1).into(), EMPTY), (both(2, 102), later), (later, EMPTY)];
        let error = refusal(phase, None, &records);
        assert!(error.contains("the record Record(2) has only a new id"), "{error}");
    }
}

#[test]
fn from_verified_on_such_a_record_gets_its_old_id() {
    let mut store = &Memory::with(&[(New(101).into(), New(101).into())]);
    Backfill::new(&dual(Phase::Swapped)).next_page(&mut store).unwrap();
    assert_eq!((store.get(0).ids, store.get(0).reference), (both(9, 101), both(9, 101)));
}

#[test]
fn a_recorded_phase_also_protects_references_to_older_records() {
    let records = [(both(1, 101), New(102).into()), (both(2, 102), EMPTY)];
    for phase in BEFORE_VERIFIED.into_iter().chain([Phase::Swapped]) {
        for recorded in Phase::ALL.into_iter().filter(|recorded| *recorded != phase) {
            let error = refusal(phase, Some(recorded), &records);
            assert!(error.contains(&format!("in {phase}, but the store has recorded {recorded};")));
        }
    }
}

#[test]
fn a_pass_in_the_recorded_phase_erases_a_cleared_reference() {
    let mut store = &Memory::with(&[(both(1, 101), New(101).into())]);
    store.recorded_phase.set(Some(Phase::Backfilling));
    Backfill::new(&dual(Phase::Backfilling)).next_page(&mut store).unwrap();
    assert_eq!(store.get(0).reference, EMPTY);
}

#[test]
fn the_recorded_phase_is_read_after_the_page() {
    let store = Memory::with(&[(both(1, 101), New(101).into())]);
    store.recorded_phase.set(Some(Phase::Backfilling));
    let ids = dual(Phase::Backfilling);
    let mut pass = Backfill::new(&ids);
    let mut slow = Slow(&store);
    let mut page = pin!(pass.next_page_async(&mut slow));
    assert!(page.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
    store.recorded_phase.set(Some(Phase::OldWritesStopped));
    assert!(matches!(block_on(page), Err(BackfillError::OtherPhase { .. })));
}
