//! The files of the store in a folder.

use std::fs;
use std::sync::Arc;

use idgen_range::{Error, Loss, State};

use crate::faulty::Store;
use crate::take;

/// A store in which the record of `orders` is this JSON, with a correct checksum.
fn store_with(json: &str) -> Arc<Store> {
    let store = Store::new();
    store.process().create("orders", 1).unwrap();
    let line = format!("{json} {:08x}\n", crc32fast::hash(json.as_bytes()));
    fs::write(store.record("orders"), line).unwrap();
    store
}

const FORMAT_1: &str = r#"{"format":1,"name":"orders","next":41,"step":2,"limit":99,"term":7,
    "first":1,"has_stride":true,
    "by_operator":false,"stopped":false,"incarnation":"0","stamp":8}"#;

#[test]
fn reference_record_of_format_1() {
    assert_eq!(take(&store_with(FORMAT_1).process(), 1), Ok(41));
}

#[test]
fn a_newer_format_is_neither_used_nor_replaced() {
    let sequences = store_with(r#"{"format":2,"next":"41"}"#).process();
    assert!(matches!(sequences.open("orders"), Err(Error::NewerFormat { format: 2, .. })));
    assert!(matches!(sequences.set_next("orders", 99), Err(Error::NewerFormat { .. })));
}

#[test]
fn a_damaged_record_is_refused_until_the_sequence_is_set() {
    let store = store_with(FORMAT_1);
    let (path, sequences) = (store.record("orders"), store.process());
    let intact = fs::read(&path).unwrap();
    for index in 0..intact.len() - 1 {
        let mut flipped = intact.clone();
        flipped[index] ^= 1 << (index % 8);
        for damaged in [&intact[..index], &flipped] {
            fs::write(&path, damaged).unwrap();
            assert_eq!(take(&sequences, 1), Err(Loss::Damaged));
        }
    }
    assert_eq!(sequences.list().unwrap()[0].state, State::Stopped);
    sequences.set_next("orders", 100).unwrap();
    assert_eq!(take(&sequences, 1), Ok(100));
}

#[test]
fn the_record_of_another_sequence_is_refused() {
    let store = store_with(&FORMAT_1.replace("orders", "Orders"));
    assert_eq!(take(&store.process(), 1), Err(Loss::Damaged));
}

#[test]
fn a_removed_record_does_not_begin_again() {
    let store = Store::new();
    assert_eq!(take(&store.process(), 1), Ok(1));
    fs::remove_file(store.record("orders")).unwrap();
    assert_eq!(take(&store.process(), 1), Err(Loss::Forgotten));
}

#[test]
fn a_note_that_the_first_writer_missed_is_written_later() {
    let store = Store::new();
    store.process().create("orders", 1).unwrap();
    fs::write(store.record("orders").with_extension("lock"), "").unwrap();

    assert_eq!(take(&store.process(), 1), Ok(1));
    fs::remove_file(store.record("orders")).unwrap();
    assert_eq!(take(&store.process(), 1), Err(Loss::Forgotten));
}

#[cfg(unix)] // Windows reports a folder in place of a file as a permission error
#[test]
fn an_unreadable_earlier_folder_prevents_a_creation_but_a_missing_one_does_not() {
    use idgen_range::{Options, Sequences};

    let earlier = Store::new();
    assert_eq!(take(&earlier.process(), 1), Ok(1));
    let record = earlier.record("orders");
    fs::remove_file(&record).unwrap();
    fs::create_dir(&record).unwrap();

    let after = |folder| Sequences::after_folder(folder, Store::new(), Options::new());
    let sequences = after(record.ancestors().nth(2).unwrap());
    assert!(matches!(sequences.open_or_create("orders"), Err(Error::Unavailable(_))));
    sequences.open_or_create("tickets").unwrap();
    after("/dev/null/state".as_ref()).open_or_create("orders").unwrap();
}
