//! A migration that began without a phase record, or has lost it.

use std::ops::ControlFlow::Continue;
use std::pin::pin;

use idgen_dual::{Backfill, BackfillError, Declaration, New, Old, Operator, Phase, PhaseError};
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
    let mut store = &Memory::with(&[(ADA, EMPTY)]);
    store.phase.take();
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
        let steps = [phase.next(), phase.previous()].into_iter().flatten();
        for to in steps.filter(|to| *to != Phase::Contracted) {
            let mut store = &imported(phase, &[(ADA, EMPTY)]);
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
fn the_old_ids_are_not_given_up_without_a_clean_pass() {
    let mut store = &imported(Phase::OldWritesStopped, &[(Old(1).into(), Old(1).into())]);
    let step = |mut store, to| {
        operator().set_phase(&mut store, to)?;
        operator().settle(&mut store)
    };
    assert!(matches!(step(store, Phase::Contracted), Err(PhaseError::NeedsCleanPass { .. })));
    assert!(matches!(run(store), Err(BackfillError::Incomplete { entry }) if entry == "Record(0)"));

    step(store, Phase::Swapped).unwrap();
    let forwards = operator().set_phase(&mut store, Phase::OldWritesStopped);
    assert!(matches!(forwards, Err(PhaseError::NeedsCleanPass { .. })));
    run(store).unwrap();
    step(store, Phase::OldWritesStopped).unwrap();
    run(store).unwrap();
    step(store, Phase::Contracted).unwrap();
    assert_eq!(store.get(0).reference, both(1, 109));
}

#[test]
fn a_record_that_hides_a_later_phase_erases_no_reference() {
    // The reference is from `contracted`, and the record was created again or restored.
    let store = Memory::with(&[(ADA, New(101).into())]);
    for phase in [Phase::Backfilling, Phase::Backfilled, Phase::Constrained] {
        store.enter(phase);
        assert!(matches!(run(&store), Err(BackfillError::LoneNewId { .. })), "{phase}");
        assert_eq!(store.get(0).reference, New(101).into());
    }
}

#[test]
fn a_declaration_allows_erasures_until_the_phase_changes() {
    let mut store = &Memory::with(&[(ADA, New(101).into())]);
    store.allow_erasures();
    run(store).unwrap();
    assert_eq!(store.get(0).reference, EMPTY);

    operator().set_phase(&mut store, Phase::Backfilled).unwrap();
    operator().settle(&mut store).unwrap();
    store.records.borrow_mut().get_mut(&0).unwrap().reference = New(101).into();
    assert!(matches!(run(store), Err(BackfillError::LoneNewId { .. })));
}

#[test]
fn after_verified_a_lone_new_id_gets_its_old_id() {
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
