//! The `Sequence` handle.

use std::path::Path;

use idgen::ErrorKind;
use idgen::environment::Environment;
use idgen::prelude::*;
use idgen::sequence::{Error, MAX_NUMBER};
use idgen_testkit::block_on;

fn with_variables<T>(variables: &[(&str, &str)], call: impl FnOnce() -> T) -> T {
    let variables = variables.iter().map(|&(name, value)| (name.into(), value.into()));
    Environment::new(variables, true).apply(call)
}

fn tickets(folder: &Path) -> Sequence {
    Sequence::builder("tickets").create_at(100).open(folder.to_str().unwrap()).unwrap()
}

#[test]
fn without_a_store_it_refuses_as_ids_do() {
    with_variables(&[], || {
        let expected = Ids::<Snowflake>::from_env().unwrap_err().to_string();
        assert_eq!(Sequence::from_env("tickets").unwrap_err().to_string(), expected);
        assert_eq!(
            block_on(Sequence::from_env_async("tickets")).unwrap_err().to_string(),
            expected
        );
    });
}

#[test]
fn the_environment_opens_a_sequence_but_creates_none_in_a_blank_store() {
    let folder = tempfile::tempdir().unwrap();
    let state = folder.path().to_str().unwrap();
    with_variables(&[("IDGEN_STORE", "this-machine"), ("IDGEN_STATE", state)], || {
        let unknown = Sequence::from_env("tickets").unwrap_err().to_string();
        assert!(unknown.contains("`idgen sequence create tickets --state "), "{unknown}");
        let blank = Sequence::builder("tickets").create_at(1).from_env().unwrap_err();
        assert_eq!(blank.kind(), ErrorKind::Refused);

        drop(tickets(folder.path()));
        let opened = block_on(Sequence::from_env_async("tickets")).unwrap();
        assert_eq!(u64::from(block_on(opened.generate_async()).unwrap()), 100);
    });
}

#[test]
fn closing_ends_all_clones_and_gives_the_unused_numbers_back() {
    let folder = tempfile::tempdir().unwrap();
    let first = tickets(folder.path());
    let clone = first.clone();
    assert!(clone.can_generate() && clone.take(2).unwrap().numbers().eq([100, 101]));

    first.close();
    assert!(!clone.can_generate());
    assert_eq!(clone.generate().unwrap_err().kind(), ErrorKind::Invalid);

    // On a busy machine, the store may take longer than `close` waits.
    let store = idgen::Place::in_folder(folder.path()).sequences(Default::default());
    idgen_testkit::eventually(|| store.status("tickets").unwrap().next == 102);

    assert_eq!(u64::from(tickets(folder.path()).generate().unwrap()), 102);
    idgen_testkit::eventually(|| store.status("tickets").unwrap().next == 103);
}

#[test]
fn a_test_handle_counts_and_refuses_like_a_real_one() {
    let tickets = Sequence::for_test(MAX_NUMBER - 1);
    assert!(matches!(tickets.take(0), Err(Error::BadValue { .. })));
    assert!(matches!(tickets.take(3), Err(Error::Exhausted { .. })));
    assert_eq!(u64::from(block_on(tickets.clone().generate_async()).unwrap()), MAX_NUMBER - 1);
    assert!(tickets.take_texts(1).unwrap().iter().eq([MAX_NUMBER.to_string()]));
    assert!(!tickets.can_generate());
}

#[cfg(feature = "metrics")]
#[test]
fn a_measured_sequence_is_reported_until_it_is_dropped() {
    let folder = tempfile::tempdir().unwrap();
    let metrics = idgen::metrics::Metrics::new();
    let tickets = tickets(folder.path()).measured(&metrics);
    tickets.take(3).unwrap();
    assert_eq!(metrics.snapshot().sequences[0].issued, 3);

    drop(tickets);
    assert!(metrics.snapshot().sequences.is_empty());
}
