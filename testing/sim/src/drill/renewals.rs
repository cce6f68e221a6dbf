//! How often a process with the default settings writes, if its clock differs from the store's.

use idgen_core::clock::ClockTicks;
use idgen_core::generator::Builder;
use idgen_lease::Lease;
use idgen_lease::fleet::Reserve;

use super::*;

/// How often the keeper thread checks its window.
const POLL: Duration = Duration::from_millis(50);

const MINUTE: Duration = Duration::from_secs(60);

/// Runs a process whose clock is ahead by `offset_millis`, and returns its writes in one minute.
/// Panics if a call would have had to wait.
fn writes_per_minute(offset_millis: i128, reserve: Option<Reserve>) -> u64 {
    let mut drill = Drill::new(2);
    let scheme = Scheme { layout: "41:10:12".parse().unwrap(), ..Scheme::of::<Flake<1>>() };
    let realm = Realm::of(scheme);
    drill.address = drill.new_store();
    let store = drill.store().unwrap();
    store.set_up(&[realm], &[], reserve).unwrap();
    drill.address = store.address_to_deploy().unwrap();
    drill.true_time.pass(MINUTE);

    let clock = Arc::new(HostClock::new(Arc::clone(&drill.true_time)));
    clock.jump(offset_millis * 1_000_000);
    let connection = Arc::into_inner(drill.connection(&drill.network(), &drill.address)).unwrap();
    let connection = Connection { time: Arc::<HostClock>::clone(&clock), ..connection };
    let store = RemoteStore::simulated(&drill.address, connection.into()).unwrap();
    let started = Lease::new(realm, store).without_keeper().start(move |settings| {
        let ticks = ClockTicks::new(Arc::clone(&clock), scheme.timebase.unwrap());
        Builder::of(scheme).ticks(ticks).settings(settings).erased()
    });
    let ids = started.unwrap();

    let run_a_minute = || {
        for _ in 0..MINUTE.as_millis() / POLL.as_millis() {
            drill.true_time.pass(POLL);
            ids.try_generate_word().unwrap_or_else(|stall| panic!("{offset_millis} ms: {stall}"));
            assert!(ids.reserve().is_none_or(|reserve| !reserve.is_in_use));
            ids.keep();
        }
        drill.home().writes
    };
    // The reserve is acquired in the first minute.
    let before = run_a_minute();
    run_a_minute() - before
}

#[test]
fn a_wrong_clock_causes_few_extra_writes_and_no_stall() {
    let reserve = Reserve::new(60 * MINUTE).unwrap();
    for offset_millis in [-15_000, -5_000, 0, 1_500, 5_000, 6_000, 7_000, 8_500, 10_000] {
        let alone = writes_per_minute(offset_millis, None);
        let with_reserve = writes_per_minute(offset_millis, Some(reserve));
        println!("{offset_millis} ms: {alone} writes per minute, {with_reserve} with a reserve");

        let most = if offset_millis <= 7_000 { 36 } else { 150 };
        assert!((12..=most).contains(&alone));
        assert!(with_reserve <= alone + 24);
    }
}
