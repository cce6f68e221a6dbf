//! The call that runs passes until one is clean, and what it reports.

use std::ops::ControlFlow::{Break, Continue};

use idgen_dual::{Backfill, BackfillError, Declaration, New, Old, Operator, Phase, PhaseError};

use crate::memory::{EMPTY, Memory, both, job};

/// Two pages, of which the first needs a repair.
fn store() -> Memory {
    Memory::with(&[(both(1, 101), Old(2).into()), (both(2, 102), EMPTY), (both(3, 103), EMPTY)])
}

#[test]
fn the_caller_sees_each_page_until_a_whole_pass_is_clean() {
    let ids = job();
    let mut pass = Backfill::resume(&ids, "2").max_passes(2);
    let mut seen = Vec::new();
    let outcome = pass.run(&mut &store(), |progress, cursor| {
        seen.push((progress.found, cursor == Some("2")));
        Continue(())
    });
    outcome.unwrap();
    assert_eq!(seen, [(0, false), (1, true), (1, false), (0, true), (0, false)]);
    pass.check(Phase::Backfilled).unwrap();
}

#[test]
fn a_pass_that_reads_nothing_is_clean_only_by_declaration() {
    let ids = job();
    let mut store = &Memory::with(&[]);
    let mut pass = Backfill::new(&ids);
    let outcome = pass.run(&mut store, |_, _| Continue(()));
    assert!(matches!(outcome, Err(BackfillError::NothingRead)));
    assert!(pass.check(Phase::Backfilled).is_err());
    assert!(Operator::new().set_phase(&mut store, Phase::Backfilled).is_err());

    Operator::new().declare(&mut store, Declaration::StoreIsEmpty).unwrap();
    pass.run(&mut store, |_, _| Continue(())).unwrap();
    Operator::new().set_phase(&mut store, Phase::Backfilled).unwrap();
}

#[test]
fn a_stopped_run_fails_and_the_next_call_continues() {
    let ids = job();
    let mut store = &store();
    let mut pass = Backfill::new(&ids);
    for _ in 0..3 {
        assert!(matches!(pass.run(&mut store, |_, _| Break(())), Err(BackfillError::Stopped)));
        assert!(pass.check(Phase::Backfilled).is_err());
    }
    pass.run(&mut store, |_, _| Break(())).unwrap();
}

#[test]
fn a_writer_that_ignores_the_phase_ends_the_run_and_its_entry_is_named() {
    let ids = job();
    for (mut pass, limit) in [(Backfill::new(&ids), 10), (Backfill::new(&ids).max_passes(3), 3)] {
        let store = store();
        let mut passes = 0;
        let outcome = pass.run(&mut &store, |_, cursor| {
            passes += u32::from(cursor.is_none());
            store.records.borrow_mut().get_mut(&0).unwrap().reference.new = None;
            Continue(())
        });
        let error = outcome.unwrap_err().to_string();
        assert!(error.starts_with(&format!("pass {limit} ")) && error.contains("Reference(0)"));
        assert_eq!(passes, limit);
        pass.run(&mut &store, |_, _| Continue(())).unwrap();
    }
}

#[test]
fn a_change_of_phase_between_two_passes_ends_the_run() {
    let ids = job();
    let store = store();
    let outcome = Backfill::new(&ids).run(&mut &store, |_, cursor| {
        if cursor.is_none() {
            store.enter(Phase::Backfilled);
        }
        Continue(())
    });
    assert!(matches!(outcome, Err(BackfillError::Phase(PhaseError::Changed))));
}

#[test]
fn a_pass_counts_erasures_and_names_five_dangling_references() {
    let mut records = Vec::from_iter((0..7).map(|id| (both(id, 100 + id), Old(50).into())));
    records[0].1 = New(101).into();
    let mut store = &Memory::with(&records);
    store.allow_erasures();
    let ids = job();
    let mut pass = Backfill::new(&ids);
    while pass.next_page(&mut store).unwrap() {}
    let named = [1, 2, 3, 4, 5].map(|key| format!("\n  dangling: Reference({key})")).concat();
    assert_eq!(
        pass.to_string(),
        format!("14 checked, 1 of 1 repaired, 6 dangling, 1 erased{named}")
    );
}

#[test]
fn the_report_includes_the_repairs_of_earlier_passes() {
    let mut store =
        &Memory::with(&[(Old(1).into(), Old(1).into()), (both(2, 102), New(102).into())]);
    store.allow_erasures();
    let ids = job();
    let mut pass = Backfill::new(&ids);
    pass.run(&mut store, |_, _| Continue(())).unwrap();
    assert_eq!(pass.progress().found, 0);
    assert_eq!(pass.to_string(), "4 checked, 3 of 3 repaired, 0 dangling, 1 erased");
}
