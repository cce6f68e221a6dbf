//! A migration that began without a phase record, or has lost it.

use std::ops::ControlFlow::Continue;
use std::pin::pin;

use idgen_dual::{Backfill, BackfillError, Declaration, New, Operator, Phase, PhaseError};
use idgen_testkit::block_on;

use crate::memory::{EMPTY, Ids, Memory, Slow, both, clock, job, poll};

const ADA: Ids = both(1, 101);

fn operator() -> Operator {
    Operator::new().clock(clock())
}

/// A store whose imported record has settled.
fn imported(phase: Phase, records: &[(Ids, Ids)]) -> Memory {
    let store = Memory::with(records);
    store.phase.take();
    operator().import(&mut &store, phase).unwrap();
    operator().declare(&mut &store, Declaration::NoEarlierProcessRuns).unwrap();
    operator().settle(&mut &store).unwrap();
    store
}

fn run(mut store: &Memory) -> Result<(), BackfillError<&'static str>> {
    Backfill::new(&job()).run(&mut store, |_, _| Continue(()))
}

#[test]
fn nothing_moves_until_the_earlier_processes_have_stopped() {
    let mut store = &Memory::default();
    operator().import(&mut store, Phase::Backfilling).unwrap();
    assert!(matches!(operator().settle(&mut store), Err(PhaseError::Unconfirmed)));
    assert!(matches!(run(store), Err(BackfillError::Phase(PhaseError::Unconfirmed))));
    let step = operator().set_phase(&mut store, Phase::DualWrite);
    assert!(matches!(step, Err(PhaseError::Unconfirmed)));

    operator().declare(&mut store, Declaration::NoEarlierProcessRuns).unwrap();
    operator().settle(&mut store).unwrap();
    run(store).unwrap();
}

#[test]
fn from_backfilling_through_swapped_the_first_step_needs_a_clean_pass() {
    for phase in Phase::ALL {
        for to in [phase.next(), phase.previous()].into_iter().flatten() {
            let mut store = &imported(phase, &[]);
            if (Phase::Backfilling..=Phase::Swapped).contains(&phase) {
                let step = operator().set_phase(&mut store, to);
                assert!(matches!(step, Err(PhaseError::NeedsCleanPass { .. })), "{phase} to {to}");
                run(store).unwrap();
            }
            assert!(!operator().set_phase(&mut store, to).unwrap().is_imported());
        }
    }
}

#[test]
fn a_lone_new_id_stops_the_pass_until_the_reference_is_written_again() {
    // The target was inserted in `old-writes-stopped`, and is on the second page.
    let lone = New(103).into();
    let store = imported(Phase::Constrained, &[(ADA, lone), (both(2, 102), EMPTY), (lone, EMPTY)]);
    let error = run(&store).unwrap_err();
    assert!(matches!(error, BackfillError::LoneNewId { reference } if reference == "Reference(0)"));
    assert_eq!((store.get(0).reference, store.get(2).ids), (lone, both(9, 103)));

    store.records.borrow_mut().get_mut(&0).unwrap().reference = both(9, 103);
    run(&store).unwrap();
}

#[test]
fn the_doubt_outlasts_a_step_and_ends_with_a_declaration() {
    let mut store = &imported(Phase::DualWrite, &[(ADA, New(101).into())]);
    operator().set_phase(&mut store, Phase::Backfilling).unwrap();
    operator().settle(&mut store).unwrap();
    assert!(matches!(run(store), Err(BackfillError::LoneNewId { .. })));

    operator().declare(&mut store, Declaration::LoneNewIdsWereCleared).unwrap();
    run(store).unwrap();
    assert_eq!(store.get(0).reference, EMPTY);
}

#[test]
fn the_doubt_also_ends_with_a_clean_pass() {
    let store = imported(Phase::Backfilling, &[(ADA, EMPTY)]);
    run(&store).unwrap();
    store.records.borrow_mut().get_mut(&0).unwrap().reference = New(101).into();
    run(&store).unwrap();
    assert_eq!(store.get(0).reference, EMPTY);
}

#[test]
fn from_verified_on_a_lone_new_id_gets_its_old_id() {
    let store = imported(Phase::Swapped, &[(New(101).into(), New(101).into())]);
    run(&store).unwrap();
    assert_eq!((store.get(0).ids, store.get(0).reference), (both(9, 101), both(9, 101)));
}

#[test]
fn a_job_from_before_a_second_import_marks_nothing() {
    let mut store = &imported(Phase::Backfilling, &[(ADA, EMPTY)]);
    let ids = job();
    let mut pass = Backfill::new(&ids);
    let mut slow = Slow(store);
    let mut page = pin!(pass.next_page_async(&mut slow));
    for _ in 0..3 {
        assert!(poll(page.as_mut()).is_pending());
    }

    // The second record has the same phase and the same version as the first.
    store.phase.take();
    let second = operator().import(&mut store, Phase::Backfilling).unwrap();
    assert!(matches!(block_on(page), Err(BackfillError::Phase(PhaseError::Unconfirmed))));
    assert_eq!(store.phase_record(), Some(second));
}
