//! Stores that forget writes.

use std::fs;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;

use idgen_range::{Error, Loss, MAX_NUMBER, Sequences, State, Stride};

use crate::faulty::Store;
use crate::{take, tens};

#[test]
fn a_new_incarnation_stops_a_sequence_until_it_is_set() {
    let store = Store::new();
    let (user, operator) = (store.process(), store.process());
    assert_eq!(take(&user, 1), Ok(1));
    store.faults.incarnation.store(1, SeqCst);
    assert_eq!(operator.list().unwrap()[0].state, State::Stopped);
    // The first call needs more numbers than the buffer has, so it asks the store and discovers the
    // loss. The buffer could have served the second call, so its failure shows that the buffer was
    // dropped.
    assert_eq!([take(&user, 20), take(&user, 1)], [Err(Loss::NewIncarnation); 2]);
    operator.set_next("orders", 100).unwrap();
    assert_eq!(take(&user, 1), Ok(100));
}

#[test]
fn a_new_incarnation_stops_first_uses_until_the_store_is_confirmed() {
    let store = Store::new();
    store.process().open_or_create("older").unwrap();
    store.faults.incarnation.store(1, SeqCst);
    let sequences = store.process();
    sequences.set_next("older", 100).unwrap();
    assert_eq!(take(&sequences, 1), Err(Loss::PossiblyForgotten));
    assert!(matches!(sequences.create_if_new("orders", 7), Err(Error::Stopped { .. })));
    store.process().confirm().unwrap();
    assert_eq!(take(&sequences, 1), Ok(1));
}

#[test]
fn a_process_that_sees_a_restored_backup_stops_all_others() {
    let store = Store::new();
    let witness = store.process();
    witness.open_or_create("orders").unwrap();
    let backup = fs::read(store.record("orders")).unwrap();
    assert_eq!(take(&witness, 1), Ok(1));
    fs::write(store.record("orders"), backup).unwrap();
    assert_eq!([take(&witness, 20), take(&store.process(), 1)], [Err(Loss::Forgotten); 2]);
    for next in [5, store.process().status("orders").unwrap().next] {
        assert!(matches!(store.process().set_next("orders", next), Err(Error::TooLow { .. })));
    }
}

#[test]
fn a_sequence_that_began_again_is_stopped_even_after_it_has_caught_up() {
    let store = Store::new();
    let (witness, newcomer) = (store.process(), store.process());
    assert_eq!(take(&witness, 1), Ok(1));
    store.forget_everything();
    newcomer.open_or_create("orders").unwrap();
    newcomer.take_unbuffered("orders", 100).unwrap();
    assert_eq!([take(&witness, 20), take(&newcomer, 1)], [Err(Loss::Forgotten); 2]);
}

#[test]
fn a_process_that_knew_the_store_creates_nothing_after_it_was_emptied() {
    let store = Store::new();
    store.process().open_or_create("older").unwrap();
    let witness = store.process();
    witness.open("older").unwrap();
    store.forget_everything();
    assert_eq!(witness.list().unwrap()[0].state, State::Stopped);
    assert_eq!([take(&witness, 1), take(&store.process(), 1)], [Err(Loss::PossiblyForgotten); 2]);
}

#[test]
fn a_loss_that_the_status_shows_stops_all_processes() {
    for by_list in [true, false] {
        let store = Store::new();
        let witness = store.process();
        assert_eq!(take(&witness, 1), Ok(1));
        store.forget_everything();
        store.process().open_or_create("orders").unwrap();
        let status =
            if by_list { witness.list().unwrap().pop() } else { witness.status("orders").ok() };
        assert_eq!(status.unwrap().state, State::Stopped);
        assert_eq!([take(&store.process(), 1), take(&witness, 1)], [Err(Loss::Forgotten); 2]);
    }
}

#[test]
fn a_forgotten_move_is_noticed() {
    let store = Store::new();
    let sequences = store.process();
    sequences.create("orders", 1).unwrap();
    let backup = fs::read(store.record("orders")).unwrap();
    sequences.set_next("orders", 900).unwrap();
    fs::write(store.record("orders"), backup).unwrap();
    assert_eq!(take(&sequences, 1), Err(Loss::Forgotten));
}

#[test]
fn a_forgotten_stride_is_noticed_and_restored() {
    let store = Store::new();
    store.process_with(tens().stride(Stride::ODD)).create("orders", 1).unwrap();
    let witness = store.process();
    witness.open("orders").unwrap();
    store.forget_everything();
    for (next, expected) in [(100, Err(Loss::Forgotten)), (200, Ok(201))] {
        store.process().set_next("orders", next).unwrap();
        assert_eq!(take(&witness, 1), expected);
    }
}

#[test]
fn a_forgotten_limit_is_noticed_and_restored() {
    for by_operator in [false, true] {
        let store = Store::new();
        let witness = witness_of_a_lost_limit(&store);
        if by_operator {
            store.process().set_next("orders", 50).unwrap();
        }
        store.process().open_or_create("orders").unwrap();
        assert_eq!(take(&witness, 1), Err(Loss::Forgotten));
        store.process().set_next("orders", 100).unwrap();
        assert!(matches!(witness.take_unbuffered("orders", 2), Err(Error::Exhausted { .. })));
    }
}

#[test]
fn setting_a_recreated_sequence_restores_its_limit() {
    let store = Store::new();
    let witness = witness_of_a_lost_limit(&store);
    store.process().open_or_create("orders").unwrap();
    witness.set_next("orders", 100).unwrap();
    assert!(matches!(witness.take_unbuffered("orders", 2), Err(Error::Exhausted { .. })));
}

#[test]
fn a_limit_that_the_operator_lifts_is_no_loss() {
    let store = Store::new();
    let witness = witness_of_a_lost_limit(&store);
    store.process_with(tens().limit(MAX_NUMBER)).set_next("orders", 500).unwrap();
    assert_eq!(take(&witness, 1), Ok(500));
}

/// Creates the sequence `orders` with a limit of 100, lets a process open it, and empties the
/// store. Returns that process, which still remembers the limit.
fn witness_of_a_lost_limit(store: &Arc<Store>) -> Sequences {
    store.process_with(tens().limit(100)).create("orders", 1).unwrap();
    let witness = store.process();
    witness.open("orders").unwrap();
    store.forget_everything();
    witness
}
