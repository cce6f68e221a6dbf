//! The steps that the phase record accepts and refuses.

use std::future::ready;
use std::pin::pin;
use std::time::Duration;

use idgen_core::clock::Clock;
use idgen_dual::{Backfill, Declaration, Operator, Phase, PhaseError};
use idgen_testkit::block_on;

use crate::memory::{EMPTY, LIMIT, Memory, Slow, both, clock, job, poll};

fn operator() -> Operator {
    Operator::new().clock(clock())
}

fn store_in(phase: Phase) -> Memory {
    let store = Memory::with(&[(both(1, 101), EMPTY)]);
    store.phase.take();
    store.enter(phase);
    store
}

#[test]
fn a_record_is_created_once_and_no_other_call_creates_it() {
    let mut store = &Memory::default();
    assert!(matches!(operator().settle(&mut store), Err(PhaseError::Missing)));
    assert!(matches!(operator().set_phase(&mut store, Phase::Planned), Err(PhaseError::Missing)));

    let record = operator().create(&mut store).unwrap();
    assert_eq!((record.phase(), record.limit()), (Phase::Planned, LIMIT));
    assert!(matches!(operator().create(&mut store), Err(PhaseError::Exists { .. })));
    let imported = operator().import(&mut store, Phase::Swapped);
    assert!(matches!(imported, Err(PhaseError::Exists { phase: Phase::Planned })));
    assert_eq!(operator().status(&mut store).unwrap(), record);
}

#[test]
fn a_limit_of_zero_is_refused_and_any_other_is_rounded_up() {
    let create = |limit| operator().limit(limit).create(&mut &Memory::default());
    assert!(matches!(create(Duration::ZERO), Err(PhaseError::ZeroLimit)));
    assert_eq!(create(Duration::from_nanos(1)).unwrap().limit(), Duration::from_millis(1));
}

#[test]
fn a_step_skips_no_phase_needs_its_pass_and_never_leaves_contracted() {
    for (from, to) in Phase::ALL.into_iter().flat_map(|from| Phase::ALL.map(|to| (from, to))) {
        let mut store = &store_in(from);
        let is_step = (from as u8).abs_diff(to as u8) == 1 && from != Phase::Contracted;
        let outcome = operator().set_phase(&mut store, to);

        if from != to && !is_step {
            assert!(matches!(outcome, Err(PhaseError::Unreachable { .. })), "{from} to {to}");
        } else if from.needs_clean_pass(to) {
            assert!(matches!(outcome, Err(PhaseError::NeedsCleanPass { .. })), "{from} to {to}");
            Backfill::new(&job()).next_page(&mut store).unwrap();
            assert_eq!(operator().set_phase(&mut store, to).unwrap().phase(), to);
        } else {
            assert_eq!(outcome.unwrap().phase(), to);
        }
    }
}

#[test]
fn a_step_raises_the_version_and_clears_both_marks() {
    let mut store = &store_in(Phase::Backfilling);
    Backfill::new(&job()).next_page(&mut store).unwrap();
    let record = operator().set_phase(&mut store, Phase::Backfilled).unwrap();
    assert_eq!(record.to_string(), "format=1 phase=backfilled version=2 limit-ms=10000");
    assert_eq!(operator().set_phase(&mut store, Phase::Backfilled).unwrap(), record);
}

#[test]
fn a_phase_settles_once_after_three_times_the_limit_of_the_record() {
    let mut store = &Memory::default();
    operator().limit(Duration::from_secs(2)).create(&mut store).unwrap();
    let clock = clock();
    let operator = Operator::new().clock(clock.clone());
    let early = operator.set_phase(&mut store, Phase::Expanded);
    assert!(matches!(early, Err(PhaseError::Unsettled { .. })));

    for _ in 0..2 {
        assert!(operator.settle(&mut store).unwrap().is_settled());
        assert_eq!(clock.monotonic(), Duration::from_secs(6));
    }
    operator.set_phase(&mut store, Phase::Expanded).unwrap();
}

#[test]
fn a_timer_that_ends_early_does_not_shorten_the_wait() {
    let store = Memory::default();
    let clock = clock();
    let operator = Operator::new().clock(clock.clone());
    operator.create(&mut &store).unwrap();
    let sleep = |_| {
        clock.advance(Duration::from_secs(1));
        ready(())
    };
    block_on(operator.settle_async(&mut Slow(&store), sleep)).unwrap();
    assert_eq!(clock.monotonic(), 3 * LIMIT);
}

#[test]
fn a_wait_settles_no_later_phase() {
    let mut store = &Memory::default();
    operator().create(&mut store).unwrap();
    let clock = clock();
    let late = Operator::new().clock(clock.clone());
    let mut slow = Slow(store);
    let mut wait = pin!(late.settle_async(&mut slow, |time| {
        clock.advance(time);
        ready(())
    }));
    for _ in 0..3 {
        assert!(poll(wait.as_mut()).is_pending());
    }

    operator().settle(&mut store).unwrap();
    operator().set_phase(&mut store, Phase::Expanded).unwrap();
    assert!(matches!(block_on(wait), Err(PhaseError::Changed)));
    assert!(!store.phase_record().unwrap().is_settled());
}

#[test]
fn only_a_settled_swapped_can_be_final_and_it_never_moves_again() {
    let mut store = &store_in(Phase::ReadingNew);
    let declare = |mut store| operator().declare(&mut store, Declaration::SwappedIsFinal);
    assert!(matches!(declare(store), Err(PhaseError::NotSwapped { .. })));
    operator().set_phase(&mut store, Phase::Swapped).unwrap();
    assert!(matches!(declare(store), Err(PhaseError::Unsettled { .. })));

    operator().settle(&mut store).unwrap();
    assert!(declare(store).unwrap().is_final());
    Backfill::new(&job()).next_page(&mut store).unwrap();
    for to in [Phase::ReadingNew, Phase::OldWritesStopped] {
        assert!(matches!(operator().set_phase(&mut store, to), Err(PhaseError::Final)));
    }
}
