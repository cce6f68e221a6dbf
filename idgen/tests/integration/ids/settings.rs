//! The builder applies each setting, or refuses it.

use std::time::Duration;
use std::{fs, thread};

use idgen::clock::{Clock, SystemClock};
use idgen::prelude::*;
use idgen::{ErrorKind, OpenError, Place, Recipe};
use tempfile::tempdir;

use super::{OwnRandom, block_on};

#[track_caller]
fn assert_invalid<H>(opened: Result<H, OpenError>, words: &[&str]) {
    let error = opened.err().unwrap();
    assert_eq!(error.kind(), ErrorKind::Invalid, "{error}");
    assert!(words.iter().all(|word| error.to_string().contains(word)), "{error}");
}

#[test]
fn a_setting_that_the_scheme_cannot_use_is_refused() {
    let folder = tempdir().unwrap();
    let store = folder.path().to_str().unwrap();
    let second = Duration::from_secs(1);
    assert_invalid(Ids::<UuidV7>::builder().node(7).open(store), &["uuid-v7", "node id"]);
    assert_invalid(Ids::<UuidV7>::builder().namespace("a").open(store), &["namespace"]);
    assert_invalid(Ids::<UuidV4>::builder().max_wait(second).open(store), &["wait"]);
    assert_invalid(Ids::<UuidV4>::builder().max_drift(second).open(store), &["drift"]);
    assert_invalid(Ids::<Lamport>::builder().max_drift(second).open(store), &["drift"]);
    assert_invalid(Ids::<Hlc>::builder().spread(true).open(store), &["spread"]);
    assert_invalid(Ids::<Sonyflake>::builder().spread(true).open(store), &["spread"]);
    assert_invalid(Ids::<Sharded>::builder().spread(true).open(store), &["spread"]);
    assert_invalid(Ids::<Sharded>::builder().node(64).open(store), &["0..=63"]);
    assert_invalid(Ids::<OwnRandom>::builder().node(7).open(store), &["node id 7"]);
    assert_invalid(Ids::<Snowflake>::builder().namespace("../a").open(store), &["../a"]);
    assert_invalid(AnyIds::builder("uuid-v7").namespace("a").open(store), &["namespace"]);
    assert_invalid(AnyIds::builder("lamport").max_drift(second).open(store), &["drift"]);
}

#[test]
fn each_namespace_has_all_node_ids() {
    let folder = tempdir().unwrap();
    let store = folder.path().to_str().unwrap();
    let in_namespace = |name| Ids::<Lamport>::builder().node(7).namespace(name).open(store);
    let _held = [in_namespace("orders").unwrap(), in_namespace("users").unwrap()];
    assert!(in_namespace("orders").is_err());
    assert!(AnyIds::builder("lamport").node(7).namespace("users").open(store).is_err());
}

#[test]
fn the_wait_the_drift_and_the_spread_reach_the_generator() {
    let folder = tempdir().unwrap();
    let store = folder.path().to_str().unwrap();
    thread::scope(|scope| {
        scope.spawn(|| {
            let ids = Ids::<Snowflake>::builder().spread(true).open(store).unwrap();
            assert_ne!(first_sequences(|| ids.generate().unwrap().sequence()), [0; 4]);
        });
        scope.spawn(|| {
            // 51 ticks of 256 ids fit into the drift, and no call waits for more.
            let builder = Ids::<Sonyflake>::builder().max_drift(Duration::from_millis(500));
            let ids = builder.max_wait(Duration::ZERO).open(store).unwrap();
            idgen_testkit::eventually(|| {
                SystemClock.wait(Duration::from_millis(500));
                ids.generate_batch(6_000).is_ok()
            });
            assert!(ids.generate_batch(1_000_000).is_err());
            assert!(block_on(ids.generate_batch_async(1_000_000)).is_err());
        });
    });
}

/// The sequence numbers of four ids that each begin a tick.
fn first_sequences(sequence: impl Fn() -> u64) -> [u64; 4] {
    [(); 4].map(|()| {
        SystemClock.wait(Duration::from_millis(3));
        sequence()
    })
}

#[test]
fn the_builder_wins_over_a_file() {
    let folder = tempdir().unwrap();
    let file = folder.path().join("orders.toml");
    let text =
        "[scheme]\nname = 'orders'\nlike = 'snowflake'\n[generator]\nnode = 3\nspread = true";
    fs::write(&file, text).unwrap();
    let builder = AnyIds::builder(file.to_str().unwrap()).node(4).spread(false);
    let ids = builder.open(folder.path().to_str().unwrap()).unwrap();
    assert_eq!(ids.node(), Some(4));
    assert!(first_sequences(|| ids.generate().unwrap().parts().sequence).iter().all(|&it| it < 4));
}

#[test]
fn the_node_id_chooses_the_shard_of_instagram() {
    let folder = tempdir().unwrap();
    let builder = Ids::<Instagram>::builder().node(1_341);
    let ids = builder.clone().open(folder.path().to_str().unwrap()).unwrap();
    assert_eq!(ids.generate().unwrap().field("shard"), Some(1_341));
    assert!(builder.open(folder.path().to_str().unwrap()).is_err());
}

#[test]
fn a_lease_for_another_scheme_is_refused_with_both_names() {
    let folder = tempdir().unwrap();
    let lease = Place::in_folder(folder.path()).lease(Recipe::named("snowflake").unwrap());
    assert_invalid(Ids::<Sonyflake>::start(lease), &["sonyflake", "snowflake"]);
}
