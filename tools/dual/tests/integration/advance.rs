//! The calls that run the whole procedure.

use std::future::ready;
use std::pin::pin;

use idgen_core::clock::Clock;
use idgen_dual::{
    Backfill, BackfillError, Declaration, Dual, Event, New, Old, Operator, Phase, PhaseError,
    PhaseRecord,
};
use idgen_testkit::block_on;

use crate::memory::{EMPTY, Ids, LIMIT, Memory, Slow, both, clock, job, poll};

const ADA: Ids = both(1, 101);

type Outcome = Result<PhaseRecord, BackfillError<&'static str>>;

fn operator() -> Operator {
    Operator::new().clock(clock())
}

fn advance(mut store: &Memory, to: Phase) -> Outcome {
    operator().advance(&job(), &mut store, to, |_| {})
}

fn rollback(mut store: &Memory, to: Phase) -> Outcome {
    operator().rollback(&job(), &mut store, to, |_| {})
}

fn store_in(phase: Phase, records: &[(Ids, Ids)]) -> Memory {
    let store = Memory::with(records);
    store.enter(phase);
    store
}

#[test]
fn advance_waits_in_each_phase_and_reports_each_pass() {
    let mut store = &store_in(Phase::Planned, &[(Old(1).into(), Old(1).into())]);
    let clock = clock();
    let mut passes = Vec::new();
    let report = |event| {
        if let Event::Clean { .. } = event {
            passes.push(event.to_string());
        }
    };
    let operator = Operator::new().clock(clock.clone());
    let record = operator.advance(&job(), &mut store, Phase::Contracted, report).unwrap();

    assert!(record.is_final() && record.is_settled());
    assert_eq!(clock.monotonic(), 10 * 3 * LIMIT);
    assert_eq!(store.get(0).reference, both(1, 109));
    assert_eq!(passes[0], "backfilling: 2 checked, 2 of 2 repaired, 0 dangling");
    let phases = Vec::from_iter(passes.iter().map(|line| line.split(':').next().unwrap()));
    assert_eq!(
        phases,
        ["backfilling", "backfilled", "constrained", "verified", "swapped", "old-writes-stopped"]
    );
}

#[test]
fn a_call_that_is_killed_at_any_request_can_be_repeated() {
    for polls in 0.. {
        let store = store_in(Phase::OldWritesStopped, &[(New(101).into(), New(101).into())]);
        let clock = clock();
        let operator = Operator::new().clock(clock.clone());
        let sleep = |time| {
            clock.advance(time);
            ready(())
        };
        let ids = job();
        let mut slow = Slow(&store);
        let mut call = pin!(async {
            operator.rollback_async(&ids, &mut slow, Phase::Planned, sleep, |_| {}).await.unwrap();
            operator.advance_async(&ids, &mut slow, Phase::Contracted, sleep, |_| {}).await.unwrap()
        });
        if (0..polls).any(|_| poll(call.as_mut()).is_ready()) {
            assert_eq!(store.get(0).reference, both(9, 101));
            break;
        }

        assert!(advance(&store, Phase::Contracted).unwrap().is_settled());
        assert_eq!(store.get(0).reference.new, Some(New(101)));
    }
}

#[test]
fn a_missing_record_is_never_created() {
    let store = Memory::default();
    for outcome in [advance(&store, Phase::Verified), rollback(&store, Phase::Planned)] {
        assert!(matches!(outcome, Err(BackfillError::Phase(PhaseError::Missing))));
    }
    assert_eq!(store.phase_record(), None);
}

#[test]
fn a_goal_in_the_wrong_direction_or_beyond_the_end_changes_nothing() {
    let mut store = &store_in(Phase::Swapped, &[(ADA, EMPTY)]);
    let before = store.phase_record();
    let error = advance(store, Phase::Verified).unwrap_err().to_string();
    assert_eq!(error, "the phase is already swapped; use `rollback` to return to verified");
    let error = rollback(store, Phase::Contracted).unwrap_err().to_string();
    assert_eq!(error, "the phase is only swapped; use `advance` to reach contracted");
    assert_eq!(advance(store, Phase::Swapped).ok(), before);

    let ended = operator().declare(&mut store, Declaration::SwappedIsFinal).unwrap();
    let outcome = advance(store, Phase::Contracted);
    assert!(matches!(outcome, Err(BackfillError::Phase(PhaseError::Final))));
    assert_eq!(store.phase_record(), Some(ended));

    store.enter(Phase::Contracted);
    let outcome = rollback(store, Phase::Swapped);
    assert!(matches!(outcome, Err(BackfillError::Phase(PhaseError::Unreachable { .. }))));
}

#[test]
fn an_earlier_clean_pass_does_not_count() {
    let mut store = &store_in(Phase::Verified, &[(ADA, EMPTY)]);
    Backfill::new(&job()).next_page(&mut store).unwrap();
    store.records.borrow_mut().get_mut(&0).unwrap().reference = Old(1).into();
    advance(store, Phase::ReadingNew).unwrap();
    assert_eq!(store.get(0).reference, ADA);
}

#[test]
fn unexpected_dangling_references_stop_advance_in_swapped_but_no_rollback() {
    // On two pages. The dangling reference with a new id does not count.
    let records =
        [(ADA, Old(50).into()), (both(2, 102), both(51, 151)), (both(3, 103), Old(52).into())];
    let mut store = &store_in(Phase::Swapped, &records);
    let before = store.phase_record();
    let outcome = operator().max_dangling(1).advance(&job(), &mut store, Phase::Contracted, |_| {});
    assert!(matches!(outcome, Err(BackfillError::Dangling { count: 2, .. })));
    assert_eq!(store.phase_record(), before);

    let expecting = operator().max_dangling(2);
    expecting.advance(&job(), &mut store, Phase::OldWritesStopped, |_| {}).unwrap();
    assert!(matches!(advance(store, Phase::Contracted), Err(BackfillError::Dangling { .. })));
    rollback(store, Phase::Planned).unwrap();
    expecting.advance(&job(), &mut store, Phase::Contracted, |_| {}).unwrap();
}

#[test]
fn one_declaration_of_an_empty_store_lasts_for_one_call() {
    let mut store = &store_in(Phase::Planned, &[]);
    assert!(matches!(advance(store, Phase::Verified), Err(BackfillError::NothingRead)));
    operator().declare(&mut store, Declaration::StoreIsEmpty).unwrap();
    advance(store, Phase::Verified).unwrap();
    assert!(matches!(advance(store, Phase::Swapped), Err(BackfillError::NothingRead)));
}

#[test]
fn a_job_can_ask_for_the_moment_with_a_question_mark() {
    fn phase(ids: &Dual<u32, u32>) -> Result<Phase, BackfillError<String>> {
        Ok(ids.moment()?.phase())
    }

    let store = store_in(Phase::Verified, &[]);
    let clock = clock();
    let ids = block_on(Dual::open_on(|| 1, || 101, &mut Slow(&store), clock.clone())).unwrap();
    assert_eq!(phase(&ids).unwrap(), Phase::Verified);
    clock.advance(2 * LIMIT);
    assert!(phase(&ids).unwrap_err().to_string().contains("last refreshed"));
}
