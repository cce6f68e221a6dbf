//! How an instance follows the phase record, and what it does while it cannot.

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use idgen_core::clock::{Clock, ScriptedClock};
use idgen_core::{ErrorKind, UnixTime};
use idgen_dual::{
    Declaration, Dual, MemoryPhase, MintError, New, Old, Operator, Phase, PhaseError,
};
use idgen_testkit::block_on;

use crate::memory::{LIMIT, Memory, Slow, both, clock, poll, settled, yield_once};

const MOMENT: Duration = Duration::from_nanos(1);

fn open(store: &Memory, clock: Arc<dyn Clock>) -> Dual<u32, u32> {
    block_on(Dual::open_on(|| 1, || 101, &mut Slow(store), clock)).unwrap()
}

fn start_in(phase: Phase) -> (Memory, Arc<ScriptedClock>, Dual<u32, u32>) {
    let store = Memory::default();
    store.enter(phase);
    let clock = clock();
    let ids = open(&store, clock.clone());
    (store, clock, ids)
}

#[test]
fn no_instance_starts_without_a_record_that_it_can_follow() {
    let error = Dual::open(|| 1, || 101, &mut &Memory::default()).unwrap_err();
    assert!(matches!(error, PhaseError::Missing));
    assert_eq!(error.kind(), ErrorKind::Refused);
    let outcome = Dual::open(|| 1, || 101, &mut MemoryPhase::new());
    assert!(matches!(outcome, Err(PhaseError::ZeroLimit)));
}

#[test]
fn a_stale_instance_only_looks_up_records_until_it_refreshes() {
    let (store, clock, ids) = start_in(Phase::Constrained);
    clock.advance(LIMIT);
    assert_eq!(ids.mint().unwrap(), both(1, 101));

    clock.advance(MOMENT);
    for minted in [
        ids.mint(),
        ids.mint_with(|| "7".parse()),
        ids.complete(Old(7)),
        block_on(ids.mint_async()),
        block_on(ids.mint_with_async(|| async { "7".parse() })),
    ] {
        let error = minted.unwrap_err();
        assert!(matches!(error, MintError::Stale(_)) && error.kind() == ErrorKind::Unavailable);
    }
    assert!(ids.moment().is_err() && ids.follow(both(1, 101)).is_err());
    assert!(ids.lookup(Old(1)).is_ok() && ids.lookup(New(101)).is_ok());

    // The instance has missed three phases.
    store.enter(Phase::OldWritesStopped);
    ids.refresh(&mut &store).unwrap();
    assert_eq!(ids.mint().unwrap(), New(101).into());
}

#[test]
fn a_stale_instance_does_not_report_a_new_id_as_missing() {
    let (_, clock, ids) = start_in(Phase::Expanded);
    clock.advance(LIMIT + MOMENT);
    assert_eq!(ids.lookup(New(101)).unwrap_err().kind(), ErrorKind::Unavailable);
    assert!(ids.lookup(Old(1)).is_ok());
}

#[test]
fn the_task_of_connect_follows_the_record_through_failures_until_the_dual_is_dropped() {
    let store = Memory::default();
    let missing = block_on(Dual::connect_async(|| 1, || 101, Slow(&store), |_| yield_once()));
    assert!(matches!(missing, Err(PhaseError::Missing)) && store.phase_record().is_none());

    store.enter(Phase::Planned);
    let sleep = |interval| {
        assert_eq!(interval, LIMIT / 10);
        yield_once()
    };
    let (ids, task) = block_on(Dual::connect_async(|| 1, || 101, Slow(&store), sleep)).unwrap();
    let mut task = pin!(task);
    let mut runs = || (0..10).all(|_| poll(task.as_mut()).is_pending());

    store.phase.take();
    assert!(runs());
    store.phase.replace(Some(settled(Phase::Expanded, 2)));
    assert!(runs());
    assert_eq!(ids.phase(), Phase::Expanded);

    drop(ids);
    assert!(!runs());
}

#[test]
fn the_age_counts_from_when_the_read_began() {
    let (store, clock, ids) = start_in(Phase::DualWrite);
    let mut slow = Slow(&store);
    let mut refresh = pin!(ids.refresh_async(&mut slow));
    assert!(poll(refresh.as_mut()).is_pending());
    clock.advance(LIMIT + MOMENT);
    block_on(refresh).unwrap();
    assert!(ids.moment().is_err());
}

#[test]
fn a_refresh_that_is_overtaken_succeeds_and_undoes_nothing() {
    let (store, clock, ids) = start_in(Phase::DualWrite);
    let mut slow = Slow(&store);
    let mut overtaken = pin!(ids.refresh_async(&mut slow));
    assert!(poll(overtaken.as_mut()).is_pending() && poll(overtaken.as_mut()).is_pending());

    clock.advance(2 * LIMIT);
    store.enter(Phase::Expanded);
    ids.refresh(&mut &store).unwrap();
    block_on(overtaken).unwrap();
    assert_eq!(ids.moment().unwrap().phase(), Phase::Expanded);
}

#[test]
fn a_missing_older_or_replaced_record_is_a_failed_read() {
    let (store, clock, ids) = start_in(Phase::Verified);
    store.enter(Phase::ReadingNew);
    ids.refresh(&mut &store).unwrap();
    clock.advance(LIMIT + MOMENT);

    let longer_limit = settled(Phase::ReadingNew, 2).replace("10000", "20000");
    for text in [settled(Phase::Verified, 1), settled(Phase::Swapped, 2), longer_limit] {
        store.phase.replace(Some(text));
        assert!(matches!(ids.refresh(&mut &store), Err(PhaseError::Replaced)));
    }
    store.phase.take();
    assert!(matches!(ids.refresh(&mut &store), Err(PhaseError::Missing)));
    assert!(ids.moment().is_err());
    assert_eq!(ids.phase(), Phase::ReadingNew);

    store.phase.replace(Some(settled(Phase::ReadingNew, 2)));
    ids.refresh(&mut &store).unwrap();
    ids.moment().unwrap();
}

#[test]
fn only_a_final_phase_never_expires() {
    for phase in Phase::ALL {
        let (_, clock, ids) = start_in(phase);
        clock.advance(1_000 * LIMIT);
        assert_eq!(ids.mint().is_ok(), phase == Phase::Contracted);
    }

    let (store, clock, ids) = start_in(Phase::Swapped);
    Operator::new().declare(&mut &store, Declaration::SwappedIsFinal).unwrap();
    ids.refresh(&mut &store).unwrap();
    clock.advance(1_000 * LIMIT);
    assert_eq!(ids.mint().unwrap(), both(1, 101));
}

/// Counts its readings. The counter guards no other data.
#[derive(Default)]
struct CountingClock(AtomicU32);

impl Clock for CountingClock {
    fn wall(&self) -> UnixTime {
        unreachable!("staleness does not depend on wall time")
    }

    fn monotonic(&self) -> Duration {
        self.0.fetch_add(1, Ordering::Relaxed);
        Duration::ZERO
    }

    fn wait(&self, _: Duration) {
        unreachable!("an instance never waits for the phase")
    }
}

#[test]
fn mint_and_follow_read_the_clock_once_and_lookup_never() {
    let clock = Arc::new(CountingClock::default());
    let ids = open(&Memory::with(&[]), clock.clone());
    let readings = || clock.0.swap(0, Ordering::Relaxed);
    readings();

    ids.mint().unwrap();
    assert_eq!(readings(), 1);
    block_on(ids.mint_async()).unwrap();
    assert_eq!(readings(), 1);
    assert!(ids.follow(Old(1).into()).unwrap().is_some());
    assert_eq!(readings(), 1);
    assert!(ids.lookup(Old(1)).is_ok());
    assert_eq!(readings(), 0);
}
