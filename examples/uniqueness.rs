//! Finds a planted bug in a generator, and tests that idgen's generator repeats no id.
//!
//! `cargo run -p idgen-examples --example uniqueness`

use std::sync::atomic::{AtomicU64, Ordering::SeqCst};

use idgen::prelude::*;
use idgen_testkit::{any_scheme, unique};

/// The bug: two threads can load the same number before either stores the next one.
fn next_id(last: &AtomicU64) -> u64 {
    let id = last.load(SeqCst) + 1;
    last.store(id, SeqCst);
    id
}

/// Any function that returns ids can be tested.
fn test_the_counter() {
    let last = AtomicU64::new(0);
    unique(|| next_id(&last));
}

/// The generators of a scheme also meet clock jumps, full ticks and restarts. Any scheme works here.
fn test_snowflakes() {
    any_scheme::<Snowflake>();
}

fn main() {
    assert!(std::panic::catch_unwind(test_the_counter).is_err(), "the bug was not found");
    test_snowflakes();
}

#[test]
#[should_panic = "was issued twice"]
fn the_counter_repeats_ids() {
    test_the_counter();
}

#[test]
fn no_id_of_the_shop_repeats() {
    test_snowflakes();
}
