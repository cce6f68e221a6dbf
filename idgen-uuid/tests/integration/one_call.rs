//! Tests functions such as `UuidV7::generate()`, which need no explicit generator.

use std::collections::HashSet;
use std::sync::Mutex;
use std::time::Duration;

use idgen_core::clock::{Clock, SystemClock};
use idgen_core::{Id, IdScheme, UnixTime};
use idgen_rig::{output_of, rerun};
use idgen_uuid::{UuidV1, UuidV4, UuidV6, UuidV7};

/// Ids that four threads generate at the same time.
fn ids_of_threads<S: IdScheme>(generate: fn() -> Id<S>) -> HashSet<Id<S>> {
    let all = Mutex::new(HashSet::new());
    std::thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| {
                let made: Vec<_> = (0..50_000).map(|_| generate()).collect();
                all.lock().unwrap().extend(made);
            });
        }
    });
    all.into_inner().unwrap()
}

#[test]
fn threads_get_distinct_ids() {
    assert_eq!(ids_of_threads(UuidV1::generate).len(), 200_000);
    assert_eq!(ids_of_threads(UuidV4::generate).len(), 200_000);
    assert_eq!(ids_of_threads(UuidV6::generate).len(), 200_000);
    assert_eq!(ids_of_threads(UuidV7::generate).len(), 200_000);
}

/// Checks that ids increase across threads. Four threads take turns, and each id must be greater
/// than the previous one, even if another thread made that one.
fn check_order_over_threads<S: IdScheme>(generate: fn() -> Id<S>) {
    let last = Mutex::new(generate());
    std::thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| {
                for _ in 0..10_000 {
                    let mut last = last.lock().unwrap();
                    let next = generate();
                    assert!(*last < next, "{next} after {last}");
                    *last = next;
                }
            });
        }
    });
}

#[test]
fn versions_6_and_7_are_in_order_over_threads() {
    check_order_over_threads(UuidV6::generate);
    check_order_over_threads(UuidV7::generate);
}

/// How far an id's time may be from the clock on a busy machine: 5 s.
const FRESH_NANOS: i128 = 5_000_000_000;

fn check_time<S: IdScheme>(generate: fn() -> Id<S>) {
    let after = |nanos| UnixTime::from_nanos(SystemClock.wall().as_nanos() + nanos);
    let earliest = after(-FRESH_NANOS);
    let id = generate();
    let latest = after(FRESH_NANOS);
    let time = id.time().unwrap();
    assert!(earliest < time && time < latest, "{id} has the time {time}");
}

#[test]
fn ids_have_the_present_time() {
    check_time(UuidV1::generate);
    check_time(UuidV6::generate);
    check_time(UuidV7::generate);
}

/// An environment variable that the test below sets when it runs this program again.
const WITHOUT_THREADS: &str = "IDGEN_TEST_WITHOUT_THREADS";

/// Ids must have the current time even if the ticker thread (which caches the time) cannot be
/// started. To test this, the test runs itself again with a stack size so large that no thread can
/// start.
#[test]
#[cfg_attr(windows, ignore = "the test harness panics there if no thread can start")]
fn without_a_ticker_thread_ids_have_the_present_time() {
    if std::env::var_os(WITHOUT_THREADS).is_some() {
        assert!(std::thread::Builder::new().spawn(|| ()).is_err(), "threads still start");
        check_time(UuidV7::generate);
        // Enough ids that the generator tries to start the thread.
        assert!((0..50_000).map(|_| UuidV7::generate()).is_sorted_by(|a, b| a < b));
        let before = UuidV7::generate();
        let later = before.time().unwrap().as_millis() + 50;
        while SystemClock.wall().as_millis() < later {
            SystemClock.wait(Duration::from_millis(10));
        }
        let after = UuidV7::generate();
        assert!(before.tick() < after.tick(), "{after} has the time of {before}");
        return;
    }
    let huge_stacks = [(WITHOUT_THREADS, "1"), ("RUST_MIN_STACK", "1152921504606846976")];
    run_again(&huge_stacks);
}

/// An environment variable that the test below sets when it runs this program again.
#[cfg(target_os = "linux")]
const ALONE: &str = "IDGEN_TEST_ALONE";

/// Makes at most 100,000 ids of each version a second. A slow machine only lowers that rate. The
/// test runs itself again, because other tests start threads.
#[cfg(target_os = "linux")]
#[test]
fn ordinary_rates_start_no_thread() {
    if std::env::var_os(ALONE).is_none() {
        return run_again(&[(ALONE, "1")]);
    }
    let threads = || std::fs::read_dir("/proc/self/task").unwrap().count();
    let before = threads();
    for _ in 0..20 {
        for _ in 0..1_000 {
            _ = (UuidV1::generate(), UuidV4::generate(), UuidV7::generate());
        }
        SystemClock.wait(Duration::from_millis(10));
    }
    assert_eq!(threads(), before);
}

/// Runs the calling test in a child process, with these environment variables.
fn run_again(variables: &[(&str, &str)]) {
    let shown = output_of(rerun().envs(variables.iter().copied()));
    assert!(shown.contains("1 passed"), "{shown}");
}
