//! Mistakes that must not end with a lost reference, for an operator who takes single steps.

use std::ops::ControlFlow::Continue;

use idgen_dual::{Backfill, BackfillError, Dual, New, Old, Operator, Phase};

use crate::memory::{EMPTY, Ids, Memory, Record, both, clock, job};

const ADA: Ids = both(1, 101);
const GRACE: Ids = both(2, 102);

/// Takes single steps, and runs a pass only if the record insists. Returns the first error.
fn go(mut store: &Memory, goal: Phase) -> Result<(), BackfillError<&'static str>> {
    let operator = Operator::new().clock(clock());
    loop {
        let record = operator.settle(&mut store)?;
        let phase = record.phase();
        if phase == goal {
            return Ok(());
        }

        let to = if phase < goal { phase.next() } else { phase.previous() }.unwrap();
        if record.needs_clean_pass(to) {
            Backfill::new(&job()).run(&mut store, |_, _| Continue(()))?;
        }
        operator.set_phase(&mut store, to)?;
    }
}

/// Ada, Grace, and an order of Ada.
fn shop_in(phase: Phase) -> Memory {
    let store = Memory::with(&[(ADA, EMPTY), (GRACE, EMPTY), (both(3, 103), ADA)]);
    store.enter(phase);
    store
}

fn phase_of(store: &Memory) -> Phase {
    store.phase_record().unwrap().phase()
}

#[test]
fn an_order_that_a_job_without_dual_has_added_keeps_its_customer() {
    for phase in [Phase::Verified, Phase::ReadingNew, Phase::Swapped] {
        let store = shop_in(phase);
        let added = Record { ids: Old(4).into(), reference: Old(2).into() };
        store.records.borrow_mut().insert(3, added);
        go(&store, Phase::Contracted).unwrap();
        assert_eq!(store.get(3), Record { ids: both(4, 109), reference: GRACE });
    }
}

#[test]
fn an_order_that_a_job_without_dual_has_moved_stops_the_migration() {
    for phase in [Phase::Verified, Phase::Swapped, Phase::OldWritesStopped] {
        let store = shop_in(phase);
        store.records.borrow_mut().get_mut(&2).unwrap().reference.old = GRACE.old;
        let error = go(&store, Phase::Contracted).unwrap_err().to_string();
        assert!(error.contains("Reference(2)") && error.contains("without `Dual`"), "{error}");
        assert_eq!(phase_of(&store), phase);
    }
}

#[test]
fn in_verified_a_reference_that_a_job_without_dual_has_cleared_stops_the_migration() {
    let store = shop_in(Phase::Verified);
    store.records.borrow_mut().get_mut(&2).unwrap().reference.old = None;
    assert!(matches!(go(&store, Phase::Contracted), Err(BackfillError::LoneNewId { .. })));

    store.allow_erasures();
    go(&store, Phase::Contracted).unwrap();
    assert_eq!(store.get(2).reference, EMPTY);
}

#[test]
fn in_verified_a_dangling_reference_with_only_a_new_id_stops_nothing() {
    let store = shop_in(Phase::Verified);
    store.records.borrow_mut().get_mut(&2).unwrap().reference = New(150).into();
    go(&store, Phase::Contracted).unwrap();
}

#[test]
fn a_find_among_the_wrong_records_never_reaches_contracted() {
    let store = Memory::with(&[(ADA, EMPTY), (GRACE, Old(1).into())]);
    store.finds_nothing.set(true);
    let error = go(&store, Phase::Contracted).unwrap_err().to_string();
    assert!(error.contains("found 1, such as Reference(1)"), "{error}");

    store.finds_nothing.set(false);
    go(&store, Phase::Swapped).unwrap();
    go(&store, Phase::Contracted).unwrap();
    assert_eq!(store.get(1).reference, ADA);
}

#[test]
fn a_link_with_a_new_id_works_after_a_rollback_to_dual_write() {
    let mut store = &shop_in(Phase::OldWritesStopped);
    go(store, Phase::DualWrite).unwrap();
    let ids = Dual::open(|| 9, || 109, &mut store).unwrap();
    let found = ids.lookup(New(102)).unwrap().read(|id| Ok::<_, ()>(store.key_of(id)));
    assert_eq!(found, Ok(Some(1)));
}
