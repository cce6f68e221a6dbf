//! Namespaces that do not know of each other avoid the same node ids.

use std::collections::HashSet;
use std::thread;

use idgen::Ids;
use idgen::lease::{FileStore, Lease, Realm};
use idgen::snowflake::Snowflake;

/// Five new folders must not all begin at the same node id. Each picks one of 1,024 at random, so
/// the test fails by chance with a probability of only 2^-40.
#[test]
fn new_folders_begin_at_different_node_ids() {
    let first_node = || {
        let folder = tempfile::tempdir().unwrap();
        let ids =
            Ids::<Snowflake>::start(Lease::of::<Snowflake>(FileStore::new(folder.path()))).unwrap();
        ids.generate().unwrap().node()
    };
    let threads: Vec<_> = (0..5).map(|_| thread::spawn(first_node)).collect();
    let nodes: HashSet<_> = threads.into_iter().map(|thread| thread.join().unwrap()).collect();
    assert!(nodes.len() > 1, "all five began at {nodes:?}");
}

#[test]
fn each_built_in_scheme_knows_the_other_that_generates_its_ids() {
    let entries = idgen::catalog().iter().chain(idgen::presets());
    let leased = entries.filter(|entry| idgen::Recipe::of(entry.scheme).needs_node());
    let realms: Vec<_> = leased.map(|entry| Realm::of(entry.scheme)).collect();

    for realm in &realms {
        let twins = realms.iter().filter(|other| *other != realm && other.has_same_ids(realm));
        let twins: Vec<_> = twins.map(Realm::namespace).collect();
        assert_eq!(Vec::from_iter(realm.twin().map(|twin| twin.namespace())), twins, "{realm:?}");
    }
}
