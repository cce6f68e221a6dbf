//! Tests background refills, outages of the store, and the bounds on threads and memory.

use core::time::Duration;
use std::sync::atomic::Ordering::SeqCst;

use idgen_range::{Error, State};
use idgen_testkit::eventually;

use crate::faulty::Store;
use crate::{take, tens};

#[test]
fn the_second_range_comes_early_and_bridges_an_outage() {
    let store = Store::new();
    let orders = store.process().open_or_create("orders").unwrap();
    orders.take(5).unwrap();
    eventually(|| orders.status().buffered == 15);
    store.faults.is_down.store(true, SeqCst);
    assert!((6..=20).all(|number| orders.try_take(1).unwrap().first == number));
    assert!(matches!(orders.take(1), Err(Error::Unavailable(_))));
    assert_eq!(orders.status().state, State::Unavailable);
    store.faults.is_down.store(false, SeqCst);
    eventually(|| orders.take(1).is_ok());
    assert_eq!((orders.last(), orders.status().state), (Some(21), State::Ready));
}

#[test]
fn ranges_grow_under_load() {
    let options = tens().sizes(10, 5_000).unwrap().range_lasts(Duration::MAX);
    let orders = Store::new().process_with(options).open_or_create("orders").unwrap();
    assert!((1..20_000).all(|number| orders.take(1).unwrap().first == number));
    assert_eq!(orders.status().range_size, 5_000);
}

#[test]
fn a_hanging_store_blocks_four_workers_but_no_caller() {
    let store = Store::new();
    let sequences = store.process_with(tens().timeout(Duration::from_millis(20)));
    let all: Vec<_> = (0..40).map(|name| sequences.create(&name.to_string(), 1).unwrap()).collect();
    let closed = store.faults.gate.write();
    assert!(all.iter().all(|sequence| sequence.try_take(1).is_none()));
    eventually(|| store.faults.at_gate.load(SeqCst) >= 4);
    assert!(matches!(all[0].take(1), Err(Error::Unavailable(_))));
    assert_eq!(store.faults.at_gate.load(SeqCst), 4);
    drop(closed);
    eventually(|| all.iter().all(|sequence| sequence.status().buffered == 10));
}

#[test]
fn lost_answers_repeat_no_number() {
    let store = Store::new();
    let sequences = store.process();
    assert_eq!(take(&sequences, 1), Ok(1));
    store.faults.loses_answers.store(true, SeqCst);
    assert!(sequences.close().is_err());
    assert!(sequences.open("orders").unwrap().take(1).is_err());
    store.faults.loses_answers.store(false, SeqCst);
    assert_eq!(take(&sequences, 1), Ok(12));
}

#[test]
fn unused_sequences_make_room_for_new_names() {
    let sequences = Store::new().process_with(tens().max_open(2));
    let _held = sequences.open_or_create("held").unwrap();
    assert_eq!(take(&sequences, 1), Ok(1));
    sequences.open_or_create("new").unwrap();
    assert!(sequences.in_use().iter().map(|sequence| sequence.name()).eq(["held", "new"]));
    assert_eq!(take(&sequences, 1), Ok(11));
}

#[test]
fn the_status_recovers_without_a_refill() {
    let store = Store::new();
    let orders = store.process().open_or_create("orders").unwrap();
    orders.take(1).unwrap();
    store.faults.is_down.store(true, SeqCst);
    assert!(orders.take(50).is_err());
    store.faults.is_down.store(false, SeqCst);
    eventually(|| orders.status().state == State::Ready);
    assert_eq!(orders.status().buffered, 9);
}
