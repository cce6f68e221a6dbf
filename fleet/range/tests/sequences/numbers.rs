//! Which numbers callers get.

use std::thread;

use idgen_range::{Error, MAX_NUMBER, Sequences, State, Stride};

use crate::faulty::Store;
use crate::{take, tens};

/// Runs four threads that take numbers from the same sequence, in batches of 1 to 25. Each
/// `Sequences` simulates one process, and the threads are spread over them. Returns all numbers,
/// sorted.
fn race(processes: &[Sequences]) -> Vec<u64> {
    let work = |thread: usize| {
        let orders = processes[thread % processes.len()].open_or_create("orders").unwrap();
        let own: Vec<_> =
            (1..=25).flat_map(|count| orders.take(count).unwrap().numbers()).collect();
        assert!(own.is_sorted());
        own
    };
    let mut all = thread::scope(|scope| {
        let threads = [0, 1, 2, 3].map(|thread| scope.spawn(move || work(thread)));
        threads.map(|thread| thread.join().unwrap()).concat()
    });
    all.sort_unstable();
    all
}

#[test]
fn one_process_leaves_no_gap_where_ranges_end() {
    assert_eq!(race(&[Store::new().process()]), Vec::from_iter(1..=1_300));
}

#[test]
fn processes_get_different_numbers() {
    let store = Store::new();
    let mut all = race(&[store.process(), store.process(), store.process()]);
    all.dedup();
    assert_eq!(all.len(), 1_300);
}

#[test]
fn a_run_does_not_reach_into_the_range_of_another_process() {
    let store = Store::new();
    let (one, other) = (store.process(), store.process());
    assert_eq!([take(&one, 3), take(&other, 1), take(&one, 8)], [Ok(1), Ok(11), Ok(21)]);
}

#[test]
fn only_the_latest_range_is_given_back() {
    let store = Store::new();
    let (one, other) = (store.process(), store.process());
    assert_eq!([take(&one, 1), take(&other, 2)], [Ok(1), Ok(11)]);
    one.close().unwrap();
    assert_eq!(store.process().status("orders").unwrap().next, 21);
    other.close().unwrap();
    assert_eq!([take(&store.process(), 1), take(&other, 1)], [Ok(13), Ok(23)]);
}

#[test]
fn a_store_keeps_its_stride() {
    for (stride, expected) in [(Stride::ODD, [1, 3, 5, 101]), (Stride::EVEN, [2, 4, 6, 100])] {
        let store = Store::new();
        store.process_with(tens().stride(stride)).open_or_create("orders").unwrap();
        let plain = store.process();
        let run = plain.open("orders").unwrap().take(3).unwrap();
        plain.set_next("orders", 100).unwrap();
        assert_eq!(Vec::from_iter(run.numbers().chain(take(&plain, 1))), expected);

        let other = store.process_with(tens().stride(Stride::new(2, 3).unwrap()));
        assert!(matches!(other.open("orders").unwrap().take(1), Err(Error::BadValue { .. })));
    }
}

#[test]
fn the_last_numbers_are_issued_and_none_after_them() {
    for limit in [100, MAX_NUMBER] {
        let sequences = Store::new().process_with(tens().limit(limit));
        let orders = sequences.create("orders", limit - 12).unwrap();
        orders.take(1).unwrap();
        for too_many in [13, u64::MAX] {
            assert!(matches!(orders.take(too_many), Err(Error::Exhausted { .. })));
        }
        assert_eq!(orders.take(12).unwrap().last(), limit);
        assert!(matches!(orders.take(1), Err(Error::Exhausted { .. })));
        assert_eq!(orders.status().state, State::Exhausted);
    }
}

#[test]
fn a_sequence_is_only_set_forwards() {
    let store = Store::new();
    let (user, operator) = (store.process(), store.process());
    assert_eq!(take(&user, 2), Ok(1));
    assert!(matches!(operator.set_next("orders", 5), Err(Error::Backwards { least: 11, .. })));
    assert!(matches!(user.set_next("orders", 2), Err(Error::Backwards { least: 3, .. })));
    user.set_next("orders", 5).unwrap();
    assert_eq!(user.open("orders").unwrap().last(), Some(4));
    assert_eq!(take(&user, 1), Ok(5));
}

#[test]
fn bad_names_and_values_are_refused() {
    let sequences = Store::new().process();
    for name in ["", "a\nb", &"x".repeat(201)] {
        assert!(matches!(sequences.open_or_create(name), Err(Error::BadName { .. })));
    }
    assert!(matches!(sequences.create("orders", u64::MAX), Err(Error::BadValue { .. })));
    assert!(matches!(sequences.open("orders"), Err(Error::Unknown { .. })));
    assert!(matches!(sequences.create("orders", 0).unwrap().take(0), Err(Error::BadValue { .. })));
    assert!(matches!(sequences.create("orders", 7), Err(Error::Exists { .. })));
    assert_eq!(take(&sequences, 1), Ok(0));
}

#[test]
#[cfg(unix)]
fn a_child_of_fork_neither_uses_nor_gives_back_its_parents_range() {
    let sequences = Store::new().process();
    let orders = sequences.open_or_create("orders").unwrap();
    orders.take(1).unwrap();
    let child = idgen_testkit::in_child(|| {
        sequences.close().unwrap();
        vec![orders.take(1).unwrap().first.into()]
    });
    assert_eq!((child, take(&sequences, 1)), (vec![11], Ok(2)));
}

#[test]
#[cfg(unix)]
fn a_child_of_fork_gives_back_its_own_range_of_an_inherited_handle() {
    let orders = Store::new().process().open_or_create("orders").unwrap();
    orders.take(1).unwrap();
    let child = idgen_testkit::in_child(|| {
        let first = orders.take(1).unwrap().first;
        orders.close().unwrap();
        vec![
            first.into(),
            orders.try_take(1).is_some().into(),
            orders.take(1).unwrap().first.into(),
        ]
    });
    assert_eq!(child, [11, 0, 12]);
}
