//! Follows the manual's steps for adding a server, while an app keeps inserting rows.

use std::collections::{BTreeMap, BTreeSet};

use idgen_core::Id;
use idgen_instagram::{Change, Host, HostError, Instagram, Router, Shard};

type Rows = BTreeSet<Id<Instagram>>;

/// What the numbered steps tell the operator to do, in the order of the page.
fn actions() -> Vec<&'static str> {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/README.md");
    let page = std::fs::read_to_string(path).unwrap().to_lowercase();
    let (_, section) = page.split_once("**adding a server.**").unwrap();
    let steps = section.split("\n\n").nth(1).unwrap();
    let words = ["copy", "old.release", "new.accept", "router::apply"];
    let found: BTreeMap<_, _> = words
        .iter()
        .flat_map(|&word| steps.match_indices(word).map(move |(at, _)| (at, word)))
        .collect();
    found.into_values().collect()
}

#[test]
fn the_steps_of_the_manual_lose_no_row() {
    let mut router = Router::new(["old"]).unwrap();
    let plan = router.plan(&Change::Add("new".into())).unwrap();
    let shard: Shard = plan.moves()[0].shard();
    let mut hosts = BTreeMap::from(["old", "new"].map(|name| (name, Host::new())));
    let mut tables = BTreeMap::from(["old", "new"].map(|name| (name.to_owned(), Rows::new())));
    hosts.get_mut("old").unwrap().start(shard).unwrap();

    let mut written = Rows::new();
    let mut handover = None;
    for action in actions() {
        match action {
            "copy" => drop(tables.insert("new".into(), tables["old"].clone())),
            "old.release" => handover = hosts.get_mut("old").unwrap().release(shard).ok(),
            "new.accept" => hosts.get_mut("new").unwrap().accept(handover.take().unwrap()).unwrap(),
            _ => router.apply(&plan).unwrap(),
        }
        let server = router.physical_of_shard(shard);
        match hosts[server].generate(shard) {
            Ok(id) => {
                tables.get_mut(server).unwrap().insert(id);
                assert!(written.insert(id));
            }
            Err(error) => assert!(matches!(error, HostError::NotHere { .. }), "{error}"),
        }
    }
    assert_eq!(router.physical_of_shard(shard), "new");
    assert_eq!(tables["new"], written);
    assert_eq!(written.len(), 2, "one row before the release, and one on the new server");
}
