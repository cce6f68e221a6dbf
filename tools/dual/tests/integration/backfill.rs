//! What a pass repairs, and what it proves.

use std::future::ready;
use std::ops::ControlFlow;
use std::pin::pin;
use std::task::{Context, Waker};

use idgen_dual::{
    AsyncBackfillStore, Backfill, BackfillError, Dual, Either, Fallible, New, Old, Page, Phase,
    PhaseError,
};
use idgen_testkit::block_on;

use crate::memory::{EMPTY, Entry, Ids, Location, Memory, Slow, both};

const ADA: Ids = both(1, 101);
const GRACE: Ids = both(2, 102);

fn dual(phase: Phase) -> Dual<u32, u32> {
    Dual::new(|| 9, || 109, phase)
}

fn finish(
    pass: &mut Backfill<'_, u32, u32>,
    mut store: &Memory,
) -> Result<(), BackfillError<&'static str>> {
    while pass.next_page(&mut store)? {}
    Ok(())
}

/// The fields of a reference after a pass, which must be the same on both kinds of store.
fn repaired(phase: Phase, reference: Ids) -> Result<Ids, String> {
    let [blocking, asynchronous] = [false, true].map(|is_async| {
        let store = Memory::with(&[(ADA, reference), (GRACE, EMPTY)]);
        let ids = dual(phase);
        let mut pass = Backfill::new(&ids);
        let has_more = match is_async {
            false => pass.next_page(&mut &store),
            true => block_on(pass.next_page_async(&mut Slow(&store))),
        };
        has_more.map(|_| store.get(0).reference).map_err(|error| error.to_string())
    });
    assert_eq!(blocking, asynchronous);
    blocking
}

#[test]
fn before_verified_the_old_id_of_a_reference_decides() {
    for phase in [Phase::Backfilling, Phase::Backfilled, Phase::Constrained] {
        assert_eq!(repaired(phase, Old(2).into()), Ok(GRACE));
        assert_eq!(repaired(phase, both(2, 101)), Ok(GRACE), "changed in expanded");
        assert_eq!(repaired(phase, New(101).into()), Ok(EMPTY), "cleared in expanded");
        assert_eq!(repaired(phase, both(3, 101)), Ok(Old(3).into()), "its target is deleted");
    }
}

#[test]
fn from_verified_on_a_reference_only_gains_ids() {
    for phase in [Phase::Verified, Phase::ReadingNew, Phase::Swapped] {
        assert_eq!(repaired(phase, Old(2).into()), Ok(GRACE));
        assert_eq!(repaired(phase, New(102).into()), Ok(GRACE));
        for conflict in [both(2, 101), both(3, 101), both(2, 103)] {
            let error = repaired(phase, conflict).unwrap_err();
            assert!(error.contains("reference Reference(0) do not belong to one"), "{error}");
        }
    }
}

#[test]
fn no_backfill_runs_before_backfilling_or_after_swapped() {
    for phase in Phase::ALL {
        let runs = Phase::Backfilling <= phase && phase <= Phase::Swapped;
        let refusal = PhaseError::NoBackfill { phase }.to_string();
        assert_eq!(repaired(phase, Old(2).into()), if runs { Ok(GRACE) } else { Err(refusal) });
    }
}

#[test]
fn one_pass_repairs_a_reference_that_comes_before_its_target_and_the_next_is_clean() {
    let store =
        Memory::with(&[(ADA, Old(3).into()), (GRACE, both(4, 104)), (Old(3).into(), EMPTY)]);
    let ids = dual(Phase::Backfilling);
    let mut pass = Backfill::new(&ids);
    finish(&mut pass, &store).unwrap();
    assert_eq!((store.get(0).reference, store.get(2).ids), (both(3, 109), both(3, 109)));
    assert_eq!(pass.progress().to_string(), "6 checked, 2 of 2 repaired, 1 dangling");
    assert_eq!(pass.check(Phase::Backfilled), Err(PhaseError::UncleanPass));
    assert_eq!(pass.check(Phase::DualWrite), Ok(()));

    let mut pass = Backfill::new(&ids);
    assert_eq!(pass.check(Phase::Backfilled), Err(PhaseError::PartialPass));
    finish(&mut pass, &store).unwrap();
    assert_eq!(pass.check(Phase::Backfilled), Ok(()));
    assert!(matches!(pass.check(Phase::Constrained), Err(PhaseError::Unreachable { .. })));
}

#[test]
fn a_resumed_pass_continues_at_its_cursor_and_is_never_clean() {
    let store = Memory::with(&[(ADA, EMPTY), (GRACE, EMPTY), (both(3, 103), EMPTY)]);
    let ids = dual(Phase::Backfilling);
    let mut first = Backfill::new(&ids);
    assert!(first.next_page(&mut &store).unwrap());
    let mut pass = Backfill::resume(&ids, first.cursor().unwrap());
    finish(&mut pass, &store).unwrap();
    assert_eq!((pass.progress().checked, pass.cursor()), (2, None));
    assert_eq!(pass.check(Phase::Backfilled), Err(PhaseError::PartialPass));
}

#[test]
fn a_change_of_phase_voids_a_pass_also_after_the_way_back() {
    let store = Memory::with(&[(ADA, GRACE), (GRACE, EMPTY)]);
    let ids = dual(Phase::Swapped);
    let mut pass = Backfill::new(&ids);
    finish(&mut pass, &store).unwrap();
    ids.set_phase(Phase::Swapped);
    assert_eq!(pass.check(Phase::ReadingNew), Ok(()));
    ids.set_phase(Phase::OldWritesStopped);
    ids.set_phase(Phase::Swapped);
    assert_eq!(pass.check(Phase::ReadingNew), Err(PhaseError::Changed));
}

#[test]
fn a_change_of_phase_within_a_page_prevents_further_writes() {
    let store = Memory::with(&[(ADA, New(102).into()), (GRACE, EMPTY)]);
    let ids = dual(Phase::Constrained);
    let mut pass = Backfill::new(&ids);
    let mut slow = Slow(&store);
    let mut page = pin!(pass.next_page_async(&mut slow));
    assert!(page.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
    ids.set_phase(Phase::Verified);
    assert!(matches!(block_on(page), Err(BackfillError::Phase(PhaseError::Changed))));
    assert_eq!(store.get(0).reference, New(102).into());
}

#[test]
fn a_failed_page_is_repeated_and_its_lost_write_still_counts() {
    let store = Memory::with(&[(ADA, Old(2).into()), (GRACE, Old(1).into())]);
    store.loses_answer.set(true);
    let ids = dual(Phase::Backfilling);
    let mut pass = Backfill::new(&ids);
    assert!(matches!(finish(&mut pass, &store), Err(BackfillError::Store("timed out"))));
    finish(&mut pass, &store).unwrap();
    assert_eq!((store.get(0).reference, store.get(1).reference), (GRACE, ADA));
    assert_eq!((pass.progress().found, pass.progress().repaired), (3, 1));
}

#[test]
fn a_failing_generator_stops_the_page() {
    let store = Memory::with(&[(Old(1).into(), EMPTY)]);
    let ids = Dual::new(|| 9, Fallible(|| Err("no lease")), Phase::Backfilling);
    let mut pass = Backfill::new(&ids);
    let error = finish(&mut pass, &store).unwrap_err();
    assert_eq!(error.to_string(), "cannot make the new id: no lease");
    assert_eq!(pass.check(Phase::Backfilled), Err(PhaseError::PartialPass));
}

#[test]
fn a_wrong_index_changes_no_reference() {
    let store = Memory::with(&[(ADA, Old(2).into()), (GRACE, EMPTY)]);
    store.wrong_index.set(Some(0));
    let error = finish(&mut Backfill::new(&dual(Phase::Backfilling)), &store).unwrap_err();
    assert!(matches!(error, BackfillError::WrongRecord { record } if record == "Record(0)"));
    assert_eq!(store.get(0).reference, Old(2).into());
}

struct Empty;

impl AsyncBackfillStore<u32, u32> for Empty {
    type Location = Location;
    type Error = ();

    async fn page(&mut self, _: Option<&str>) -> Result<Page<Location, u32, u32>, ()> {
        ready(Ok(Page { records: Vec::new(), references: Vec::new(), next: None })).await
    }

    async fn find(&mut self, _: &Location, _: Either<u32, u32>) -> Result<Option<Entry>, ()> {
        Ok(None)
    }

    async fn replace(&mut self, _: &Entry, _: &Ids) -> Result<bool, ()> {
        Ok(false)
    }
}

/// Runtimes with several threads need that.
#[test]
fn a_task_with_a_backfill_can_move_to_another_thread() {
    let task = async {
        let ids = dual(Phase::Backfilling);
        assert_eq!(ids.mint_async().await.unwrap(), both(9, 109));
        let mut pass = Backfill::new(&ids);
        while pass.next_page_async(&mut Empty).await.unwrap() {}
        let mut cursors = Vec::new();
        let save = |_, cursor| {
            cursors.push(cursor);
            async {
                assert_eq!(ids.moment().phase(), Phase::Backfilling);
                ControlFlow::Continue(())
            }
        };
        Backfill::new(&ids).run_async(&mut Empty, save).await.unwrap();
        assert_eq!(cursors, [None]);
        pass.check(Phase::Backfilled)
    };
    assert_eq!(std::thread::spawn(|| block_on(task)).join().unwrap(), Ok(()));
}
