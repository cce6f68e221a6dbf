//! Machines with separate state folders begin at different node ids.

use std::collections::HashSet;
use std::thread;

use idgen::generator::Generator;
use idgen::snowflake::Snowflake;

/// Five new folders must not all begin at the same node id. Each picks one of 1,024 at random, so
/// the test fails by chance with a probability of only 2^-40.
#[test]
fn new_folders_begin_at_different_node_ids() {
    let first_node = || {
        let folder = tempfile::tempdir().unwrap();
        #[expect(deprecated, reason = "released programs call it")]
        idgen::leased_in::<Snowflake>(folder.path()).unwrap().generate().unwrap().node()
    };
    let threads: Vec<_> = (0..5).map(|_| thread::spawn(first_node)).collect();
    let nodes: HashSet<_> = threads.into_iter().map(|thread| thread.join().unwrap()).collect();
    assert!(nodes.len() > 1, "all five began at {nodes:?}");
}
