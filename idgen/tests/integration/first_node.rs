//! Machines with separate state folders begin at different node ids.

use std::collections::HashSet;
use std::thread;

use idgen::Ids;
use idgen::snowflake::Snowflake;

/// Five new folders must not all begin at the same node id. Each picks one of 1,024 at random, so
/// the test fails by chance with a probability of only 2^-40.
#[test]
fn new_folders_begin_at_different_node_ids() {
    let first_node = || {
        let folder = tempfile::tempdir().unwrap();
        let ids = Ids::<Snowflake>::open(folder.path().to_str().unwrap()).unwrap();
        ids.generate().unwrap().node()
    };
    let threads: Vec<_> = (0..5).map(|_| thread::spawn(first_node)).collect();
    let nodes: HashSet<_> = threads.into_iter().map(|thread| thread.join().unwrap()).collect();
    assert!(nodes.len() > 1, "all five began at {nodes:?}");
}
