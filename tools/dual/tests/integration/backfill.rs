//! What a pass repairs, and what it proves.

use std::future::ready;
use std::ops::ControlFlow;
use std::pin::pin;

use idgen_dual::{
    AsyncBackfillStore, AsyncPhaseStore, Backfill, BackfillError, Declaration, Dual, Either,
    Fallible, MemoryPhase, New, Old, Operator, Page, Phase, PhaseError, PhaseStore,
};
use idgen_testkit::block_on;

use crate::memory::{EMPTY, Entry, Failure, Ids, Location, Memory, Slow, both, clock, job, poll};

const ADA: Ids = both(1, 101);
const GRACE: Ids = both(2, 102);

fn finish(
    pass: &mut Backfill<'_, u32, u32>,
    mut store: &Memory,
) -> Result<(), BackfillError<&'static str>> {
    while pass.next_page(&mut store)? {}
    Ok(())
}

/// Returns `true` if the record's next step needs a clean pass.
fn needs_pass(store: &Memory) -> bool {
    let record = store.phase_record().unwrap();
    record.needs_clean_pass(record.phase().next().unwrap())
}

/// The fields of a reference after a pass, which must be the same on both kinds of store.
fn repaired(phase: Phase, reference: Ids) -> Result<Ids, String> {
    let [blocking, asynchronous] = [false, true].map(|is_async| {
        let store = Memory::with(&[(ADA, reference), (GRACE, EMPTY)]);
        store.enter(phase);
        store.allow_erasures();
        let ids = job();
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
fn from_verified_on_neither_id_of_a_reference_decides() {
    for phase in [Phase::Verified, Phase::ReadingNew, Phase::Swapped] {
        assert_eq!(repaired(phase, Old(2).into()), Ok(GRACE));
        let declared_cleared = if phase == Phase::Verified { EMPTY } else { GRACE };
        assert_eq!(repaired(phase, New(102).into()), Ok(declared_cleared));
        for conflict in [both(2, 101), both(3, 101), both(2, 103)] {
            let error = repaired(phase, conflict).unwrap_err();
            assert!(error.contains("reference Reference(0) do not belong to one"), "{error}");
        }
    }
}

#[test]
fn the_pass_in_old_writes_stopped_only_reads() {
    let inspected = |reference| repaired(Phase::OldWritesStopped, reference);
    for complete in [EMPTY, GRACE, New(102).into(), New(103).into(), both(3, 103)] {
        assert_eq!(inspected(complete), Ok(complete));
    }
    for incomplete in [Old(2).into(), both(2, 101), both(3, 101), both(2, 103)] {
        let error = inspected(incomplete).unwrap_err();
        assert!(error.starts_with("Reference(0) lacks its new id"), "{error}");
    }
}

#[test]
fn no_pass_runs_before_backfilling_or_in_contracted() {
    for phase in Phase::ALL.into_iter().filter(|phase| *phase != Phase::OldWritesStopped) {
        let runs = Phase::Backfilling <= phase && phase <= Phase::Swapped;
        let refusal = PhaseError::NoBackfill { phase }.to_string();
        assert_eq!(repaired(phase, Old(2).into()), if runs { Ok(GRACE) } else { Err(refusal) });
    }
}

#[test]
fn one_pass_repairs_a_reference_that_comes_before_its_target_and_the_next_is_clean() {
    let store =
        Memory::with(&[(ADA, Old(3).into()), (GRACE, both(4, 104)), (Old(3).into(), EMPTY)]);
    let ids = job();
    let mut pass = Backfill::new(&ids);
    finish(&mut pass, &store).unwrap();
    assert_eq!((store.get(0).reference, store.get(2).ids), (both(3, 109), both(3, 109)));
    assert_eq!(pass.progress().to_string(), "6 checked, 2 of 2 repaired, 1 dangling");
    assert!(matches!(pass.check(Phase::Backfilled), Err(PhaseError::UncleanPass)));
    assert!(needs_pass(&store));
    pass.check(Phase::DualWrite).unwrap();

    let mut pass = Backfill::new(&ids);
    assert!(matches!(pass.check(Phase::Backfilled), Err(PhaseError::PartialPass)));
    finish(&mut pass, &store).unwrap();
    pass.check(Phase::Backfilled).unwrap();
    assert!(!needs_pass(&store));
    assert!(matches!(pass.check(Phase::Constrained), Err(PhaseError::Unreachable { .. })));
}

#[test]
fn a_resumed_pass_continues_at_its_cursor_and_is_never_clean() {
    let store = Memory::with(&[(ADA, EMPTY), (GRACE, EMPTY), (both(3, 103), EMPTY)]);
    let ids = job();
    let mut first = Backfill::new(&ids);
    assert!(first.next_page(&mut &store).unwrap());
    let mut pass = Backfill::resume(&ids, first.cursor().unwrap());
    finish(&mut pass, &store).unwrap();
    assert_eq!((pass.progress().checked, pass.cursor()), (2, None));
    assert!(needs_pass(&store));
    assert!(matches!(pass.check(Phase::Backfilled), Err(PhaseError::PartialPass)));
}

#[test]
fn a_pass_waits_for_its_phase_to_settle() {
    let store = Memory::with(&[(ADA, Old(1).into())]);
    store.enter(Phase::DualWrite);
    let operator = Operator::new().clock(clock());
    operator.set_phase(&mut &store, Phase::Backfilling).unwrap();

    let ids = job();
    let mut pass = Backfill::new(&ids);
    let error = finish(&mut pass, &store).unwrap_err();
    assert!(matches!(error, BackfillError::Phase(PhaseError::Unsettled { .. })));
    assert_eq!(store.get(0).reference, Old(1).into());

    operator.settle(&mut &store).unwrap();
    finish(&mut pass, &store).unwrap();
    assert_eq!(store.get(0).reference, ADA);
}

#[test]
fn a_job_takes_its_phase_from_the_record() {
    let store = Memory::with(&[(ADA, New(102).into()), (GRACE, EMPTY)]);
    store.allow_erasures();
    let ids = Dual::open(|| 9, || 109, &mut &store).unwrap();
    store.enter(Phase::Contracted);
    let error = finish(&mut Backfill::new(&ids), &store).unwrap_err();
    assert!(matches!(error, BackfillError::Phase(PhaseError::NoBackfill { .. })));
    assert_eq!(store.get(0).reference, New(102).into());
}

#[test]
fn a_change_of_phase_voids_a_pass_also_after_the_way_back() {
    let store = Memory::with(&[(ADA, GRACE), (GRACE, EMPTY), (both(3, 103), EMPTY)]);
    let ids = job();
    let mut pass = Backfill::new(&ids);
    assert!(pass.next_page(&mut &store).unwrap());
    store.enter(Phase::DualWrite);
    store.enter(Phase::Backfilling);
    assert!(matches!(finish(&mut pass, &store), Err(BackfillError::Phase(PhaseError::Changed))));
    assert!(needs_pass(&store));
}

/// Runs a page in `backfilling`, but moves the record to `phase` just before the page is read.
fn interrupt(store: &Memory, phase: Phase) {
    let ids = job();
    let mut pass = Backfill::new(&ids);
    let mut slow = Slow(store);
    let mut page = pin!(pass.next_page_async(&mut slow));
    for _ in 0..3 {
        assert!(poll(page.as_mut()).is_pending());
    }
    store.enter(phase);
    assert!(matches!(block_on(page), Err(BackfillError::Phase(PhaseError::Changed))));
}

#[test]
fn a_change_of_phase_within_a_page_prevents_its_writes() {
    let store = Memory::with(&[(ADA, New(102).into()), (GRACE, EMPTY)]);
    store.allow_erasures();
    interrupt(&store, Phase::Swapped);
    assert_eq!(store.get(0).reference, New(102).into());
}

#[test]
fn a_clean_pass_marks_no_later_phase() {
    let store = Memory::with(&[(ADA, GRACE), (GRACE, EMPTY)]);
    interrupt(&store, Phase::Constrained);
    assert!(needs_pass(&store));
}

#[test]
fn a_failed_page_is_repeated_and_its_lost_write_still_counts() {
    let store = Memory::with(&[(ADA, Old(2).into()), (GRACE, Old(1).into())]);
    store.loses_answer.set(true);
    let ids = job();
    let mut pass = Backfill::new(&ids);
    assert!(matches!(finish(&mut pass, &store), Err(BackfillError::Store("timed out"))));
    finish(&mut pass, &store).unwrap();
    assert_eq!((store.get(0).reference, store.get(1).reference), (GRACE, ADA));
    assert_eq!((pass.progress().found, pass.progress().repaired), (3, 1));
}

#[test]
fn a_failing_generator_stops_the_page() {
    let store = Memory::with(&[(Old(1).into(), EMPTY)]);
    let ids = Dual::for_test(|| 9, Fallible(|| Err("no lease")), Phase::Backfilling);
    let mut pass = Backfill::new(&ids);
    let error = finish(&mut pass, &store).unwrap_err();
    assert_eq!(error.to_string(), "cannot make the new id: no lease");
    assert!(matches!(pass.check(Phase::Backfilled), Err(PhaseError::PartialPass)));
}

#[test]
fn a_wrong_index_changes_no_reference() {
    let store = Memory::with(&[(ADA, Old(2).into()), (GRACE, EMPTY)]);
    store.wrong_index.set(Some(0));
    let error = finish(&mut Backfill::new(&job()), &store).unwrap_err();
    assert!(matches!(error, BackfillError::WrongRecord { record } if record == "Record(0)"));
    assert_eq!(store.get(0).reference, Old(2).into());
}

struct Empty(MemoryPhase);

impl AsyncPhaseStore for Empty {
    async fn read_phase(&mut self) -> Result<Option<String>, Failure> {
        self.0.read_phase()
    }

    async fn replace_phase(&mut self, read: Option<&str>, record: &str) -> Result<bool, Failure> {
        self.0.replace_phase(read, record)
    }
}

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
        let mut store = Empty(MemoryPhase::new());
        let ids = Dual::in_memory(|| 9, || 109, &store.0);
        let operator = Operator::new();
        for phase in [Phase::Expanded, Phase::DualWrite, Phase::Backfilling, Phase::Backfilled] {
            let record = operator.settle_async(&mut store, |_| ready(())).await.unwrap();
            if record.needs_clean_pass(phase) {
                operator.declare_async(&mut store, Declaration::StoreIsEmpty).await.unwrap();
                let mut cursors = Vec::new();
                let save = |_, cursor| {
                    cursors.push(cursor);
                    ready(ControlFlow::Continue(()))
                };
                Backfill::new(&ids).run_async(&mut store, save).await.unwrap();
                assert_eq!(cursors, [None]);
            }
            operator.set_phase_async(&mut store, phase).await.unwrap();
        }
        ids.mint_async().await.unwrap()
    };
    assert_eq!(std::thread::spawn(|| block_on(task)).join().unwrap(), both(9, 109));
}
