//! Processes that know more than a restored store.

use std::fs;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;

use idgen_range::{Error, Loss, Sequences, State};

use crate::faulty::Store;
use crate::{take, tens};

/// Creates `orders`, runs `work` in a process with one open sequence at most, restores the record,
/// and closes the process. Returns the store.
fn restored_after(work: impl Fn(&Sequences)) -> Arc<Store> {
    let store = Store::new();
    store.process().create("orders", 1).unwrap();
    let backup = fs::read(store.record("orders")).unwrap();
    let witness = store.process_with(tens().max_open(1));
    work(&witness);
    fs::write(store.record("orders"), backup).unwrap();
    witness.close().unwrap();
    store
}

#[test]
fn a_process_records_a_loss_before_it_ends() {
    let ways: [fn(&Sequences); 5] = [
        |witness| _ = take(witness, 1),
        |witness| _ = (take(witness, 1), witness.close()),
        |witness| _ = witness.take_unbuffered("orders", 1),
        |witness| _ = (take(witness, 1), witness.create("other", 1)),
        |witness| {
            take(witness, 1).unwrap();
            for name in 0..101 {
                witness.create(&name.to_string(), 1).unwrap().take(1).unwrap();
            }
        },
    ];
    for (index, work) in ways.into_iter().enumerate() {
        assert_eq!(take(&restored_after(work).process(), 1), Err(Loss::Forgotten), "{index}");
    }
}

#[test]
fn a_rollback_stops_other_sequences_and_new_names_too() {
    let store = restored_after(|witness| _ = (witness.create("other", 1), take(witness, 1)));
    assert_eq!(store.process().status("other").unwrap().state, State::Stopped);
    let new = store.process().open_or_create("new");
    assert!(matches!(new, Err(Error::Stopped { loss: Loss::PossiblyForgotten, .. })));
}

/// The store has noticed a restart. The witness knows that it also lost writes.
#[test]
fn no_sequence_is_resumed_after_a_witness_has_proven_the_loss() {
    let store = Store::new();
    let witness = store.process();
    for name in ["orders", "other", "repaired"] {
        store.process().create(name, 1).unwrap();
    }
    let backup = fs::read(store.record("orders")).unwrap();
    take(&witness, 1).unwrap();
    fs::write(store.record("orders"), backup).unwrap();
    store.faults.incarnation.store(1, SeqCst);
    store.process().set_next("repaired", 500).unwrap();
    witness.close().unwrap();
    store.process().set_next("orders", 500).unwrap();
    let refused = store.process().declare_nothing_lost();
    assert!(matches!(refused, Err(Error::Stopped { loss: Loss::Forgotten, .. })), "{refused:?}");
    assert_eq!(store.process().status("repaired").unwrap().state, State::Ready);
    store.process().set_next("other", 500).unwrap();
    store.process().declare_nothing_lost().unwrap();
    assert!(store.process().check_new("missing").is_err());
}

#[test]
fn a_rollback_stops_other_sequences_though_the_store_is_unconfirmed() {
    let store = Store::new();
    store.faults.needs_confirmation.store(true, SeqCst);
    let witness = store.process();
    for name in ["orders", "other"] {
        store.process().create(name, 1).unwrap();
    }
    let backup = fs::read(store.record("orders")).unwrap();
    take(&witness, 1).unwrap();
    fs::write(store.record("orders"), backup).unwrap();
    witness.close().unwrap();
    assert_eq!(store.process().status("other").unwrap().state, State::Stopped);
}

#[test]
fn numbers_that_were_given_back_are_no_loss() {
    let store = Store::new();
    let (one, other) = (store.process(), store.process());
    for (process, expected) in [(&one, 1), (&other, 2), (&one, 3)] {
        assert_eq!(take(process, 1), Ok(expected));
        for process in [process, &one, &other] {
            process.close().unwrap();
        }
    }
    assert_eq!(take(&store.process(), 1), Ok(4));
}

#[test]
fn a_missing_record_is_recorded_at_the_end_or_at_the_next_use() {
    for at_the_end in [true, false] {
        let store = Store::new();
        let witness = store.process_with(tens().max_open(1));
        assert_eq!(take(&witness, 1), Ok(1));
        witness.create("other", 1).unwrap();
        let record = store.record("orders");
        fs::remove_file(record.with_extension("lock")).unwrap();
        fs::remove_file(record).unwrap();
        match at_the_end {
            true => witness.close().unwrap(),
            false => assert_eq!(take(&witness, 1), Err(Loss::Forgotten)),
        }
        assert_eq!(take(&store.process(), 1), Err(Loss::Forgotten));
        assert!(store.process().open_or_create("new").is_err());
    }
}

#[test]
fn a_number_that_was_set_too_low_is_noticed_after_others_have_passed_it() {
    let store = Store::new();
    let (witness, operator) = (store.process(), store.process());
    operator.create("other", 1).unwrap();
    witness.open_or_create("orders").unwrap();
    let backup = fs::read(store.record("orders")).unwrap();
    witness.take_unbuffered("orders", 50).unwrap();
    fs::write(store.record("orders"), backup).unwrap();
    operator.set_next("orders", 20).unwrap();
    operator.take_unbuffered("orders", 100).unwrap();
    witness.close().unwrap();
    assert_eq!(take(&store.process(), 1), Err(Loss::Forgotten));
    assert_eq!(operator.status("other").unwrap().state, State::Ready);
}
