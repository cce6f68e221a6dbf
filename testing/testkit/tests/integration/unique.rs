//! Tests of `unique`, which takes any function.

use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};

use idgen_testkit::unique;

#[test]
fn strings_from_behind_a_lock_pass() {
    let last = Mutex::new(0);
    unique(|| {
        let mut last = last.lock().unwrap();
        *last += 1;
        format!("order-{last:09}")
    });
}

#[test]
#[should_panic = "id 0 was issued twice:\n  to call "]
fn finds_a_counter_that_wraps() {
    let calls = AtomicU64::new(0);
    unique(|| calls.fetch_add(1, SeqCst) % 256);
}

#[test]
#[should_panic = "was issued twice"]
fn finds_a_load_and_a_store() {
    let last = AtomicU64::new(0);
    unique(|| {
        let id = last.load(SeqCst) + 1;
        last.store(id, SeqCst);
        id
    });
}

#[test]
#[should_panic = "a call panicked: the store is away"]
fn a_panic_in_one_thread_ends_all() {
    let calls = AtomicU64::new(0);
    unique(|| {
        let id = calls.fetch_add(1, SeqCst);
        assert!(id != 100, "the store is away");
        id
    });
}
