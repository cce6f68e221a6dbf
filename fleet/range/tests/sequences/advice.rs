//! Steps of an operator that would repeat numbers.

use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;

use idgen_range::{Error, FileSequences, Loss, Sequences, Stride, moving};

use crate::faulty::Store;
use crate::{take, tens};

#[test]
fn a_stopped_sequence_names_no_number_and_is_not_set_below_its_stale_one() {
    let store = Store::new();
    let user = store.process();
    user.create("orders", 1_001).unwrap();
    store.faults.incarnation.store(1, SeqCst);
    for (process, next) in [(&user, 500), (&store.process(), 500), (&store.process(), 1_000)] {
        let error = process.set_next("orders", next).unwrap_err();
        assert!(matches!(error, Error::TooLow { loss: Loss::NewIncarnation, .. }), "{error}");
        assert!(!error.to_string().contains(char::is_numeric), "{error}");
    }
    assert!(user.status("orders").unwrap().is_stale());
    assert_eq!(store.process().resume().unwrap()[0].next, 1_001);
    assert_eq!(take(&user, 1), Ok(1_001));
    user.open_or_create("new").unwrap();
}

#[test]
fn after_a_restart_a_sequence_refuses_its_stored_number() {
    let store = Store::new();
    let user = store.process();
    user.create("orders", 1_001).unwrap();
    store.faults.incarnation.store(1, SeqCst);
    assert!(matches!(user.set_next("orders", 1_001), Err(Error::TooLow { .. })));
    user.set_next("orders", 1_002).unwrap();
    assert_eq!(take(&user, 1), Ok(1_002));
}

#[test]
fn only_confirm_lets_names_begin_in_an_emptied_store() {
    let steps: [fn(&Sequences); 4] = [
        |operator| assert!(operator.resume().unwrap().is_empty()),
        |operator| operator.set_next("other", 7).unwrap(),
        |operator| _ = operator.create("other", 7).unwrap(),
        |operator| {
            let unknown = operator.take_unbuffered("orders", 1);
            assert!(matches!(unknown, Err(Error::Stopped { loss: Loss::Unconfirmed, .. })));
        },
    ];
    for step in steps {
        let store = Store::new();
        store.faults.needs_confirmation.store(true, SeqCst);
        step(&store.process());
        assert_eq!(moving::survey(&*store).unwrap().loss, Some(Loss::Unconfirmed));
        store.faults.incarnation.store(1, SeqCst);
        store.process().declare_nothing_lost().unwrap();
        assert_eq!(take(&store.process(), 1), Err(Loss::Unconfirmed));
        store.process().confirm().unwrap();
        assert_eq!(take(&store.process(), 1), Ok(1));
    }
}

#[test]
fn resume_does_not_hide_an_emptied_store_from_a_witness() {
    let store = Store::new();
    let witness = store.process();
    witness.create("other", 1).unwrap();
    store.forget_everything();
    store.process().resume().unwrap();
    assert_eq!(take(&witness, 1), Err(Loss::PossiblyForgotten));
}

#[test]
fn a_restore_needs_its_own_declaration_through_restarts_and_confirmations() {
    let store = Store::new();
    let operator = store.process();
    let refuses = || matches!(operator.resume(), Err(Error::Stopped { loss: Loss::Restored, .. }));
    store.process().create("orders", 7).unwrap();
    store.recognise_a_restore();
    assert!(refuses());
    store.faults.incarnation.fetch_add(1, SeqCst);
    operator.confirm().unwrap();
    assert!(refuses());
    assert_eq!(operator.declare_nothing_lost().unwrap()[0].next, 7);
    store.faults.incarnation.fetch_add(1, SeqCst);
    assert_eq!(operator.resume().unwrap()[0].next, 7, "the restore is dealt with");
    store.recognise_a_restore();
    assert!(refuses());
}

#[test]
fn a_backup_from_before_the_first_sequence_is_no_new_store() {
    let store = Store::new();
    store.recognise_a_restore();
    assert_eq!(moving::survey(&*store).unwrap().loss, Some(Loss::Restored));
    assert!(store.process().check_new("orders").is_err());
    store.process().resume().unwrap();
    assert_eq!(take(&store.process(), 1), Err(Loss::PossiblyForgotten));
    store.process().declare_nothing_lost().unwrap();
    assert_eq!(take(&store.process(), 1), Ok(1));
}

#[test]
fn a_stride_only_narrows_unless_the_change_is_declared() {
    let store = Store::new();
    let with = |stride: &str| store.process_with(tens().stride(stride.parse().unwrap()));
    store.process().create("orders", 1).unwrap();
    with("odd").set_next("orders", 1_001).unwrap();
    for wider in ["1/3", "even", "1/1", "2/4"] {
        let refused = with(wider).set_next("orders", 2_001);
        assert!(matches!(refused, Err(Error::WiderStride { .. })), "{wider}");
    }
    with("3/4").set_next("orders", 2_001).unwrap();
    with("1/3").change_stride("orders", 9_000).unwrap();
    assert_eq!(take(&store.process(), 1), Ok(9_001));
}

#[test]
fn a_sequence_of_the_folder_does_not_begin_again_in_another_store() {
    let (folder, store) = (tempfile::tempdir().unwrap(), Store::new());
    let files = Arc::new(FileSequences::new(&folder));
    Sequences::new(files.clone(), tens()).create("orders", 500).unwrap();
    Sequences::new(files.clone(), tens().stride(Stride::ODD)).create("odd", 501).unwrap();
    let with = |options| Sequences::after_folder(folder.path(), store.clone(), options);
    let new = with(tens());
    for refused in [
        new.open_or_create("orders").map(drop),
        new.create("orders", 499).map(drop),
        new.set_next("orders", 7),
        new.take_unbuffered("orders", 1).map(drop),
    ] {
        assert!(matches!(refused, Err(Error::InFolder { next: Some(500), .. })), "{refused:?}");
    }
    assert!(moving::survey(&*store).unwrap().is_blank);
    assert!(matches!(new.set_next("odd", 900), Err(Error::WiderStride { .. })));
    with(tens().stride(Stride::EVEN)).open_or_create("odd").unwrap();
    new.check_folder("orders", Some(500)).unwrap();

    moving::seal(&*files).unwrap();
    assert!(new.check_folder("orders", None).is_err());
    moving::copy(&*files, &*Store::new()).unwrap();
    new.check_folder("orders", None).unwrap();
}
