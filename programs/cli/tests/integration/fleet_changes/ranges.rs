//! Stores that grant only a range of node ids.

use std::collections::HashSet;
use std::thread;

use idgen_rig::wait_until;

use super::machine::{Machine, node_of, parsed};
use super::servers::every_shared;
use crate::program::Run;

#[test]
fn two_regions_share_no_node_id() {
    let machine = Machine::new();
    let mut holders = Vec::new();
    for (name, range) in [("east", "datacenter=1"), ("west", "nodes=64-80")] {
        let store = machine.init(&format!("{}&{range}&window=10m", machine.sqlite(name)));
        holders.extend((0..17).map(|_| machine.stream(&format!("--store {store}"))));
    }
    let nodes: Vec<_> = holders.iter_mut().map(|it| node_of(it.next().unwrap())).collect();
    assert!(nodes[..17].iter().all(|node| (32..=63).contains(node)), "{nodes:?}");
    assert_eq!(nodes[17..].iter().copied().collect::<HashSet<_>>(), (64..=80).collect());
    let west = machine.sqlite("west");
    machine.refuses(&format!("generate --store {west}"), "which grants only 64..=80");
    machine.refuses(&format!("generate --node 7 --store {west}"), "grants only the node ids");
    machine.refuses(&format!("generate --block 5 --store {west}"), "no block of 2^5");
    machine.refuses(&format!("generate js53 --store {west}"), "node ids end at 63");
    machine.refuses(&format!("generate --store {west}&nodes=0-63"), "has nodes=64-80, but");
}

#[test]
fn an_address_gives_no_range_to_a_store_in_use() {
    let machine = Machine::new();
    let store = machine.init(&machine.sqlite("store"));
    for line in ["generate", "generate twitter", "store init"] {
        let advice = "`idgen store range 32-511 --store ";
        machine.refuses(&format!("{line} --store {store}&nodes=32-511"), advice);
    }
    let check = machine.command(&format!("store check --json --store {store}&nodes=32-511")).run();
    let report = check.stdout;
    assert!(report.contains("`idgen store range 32-511 --store "), "{report}");
}

/// Sets a range while one process has the fixed node id 7, and another has any.
fn narrow(machine: &Machine, place: &str) {
    let fixed = machine.stream(&format!("--node 7 {place}"));
    let mut free = machine.stream(&format!("--max-wait 60s {place}"));
    let inside = if node_of(free.next().unwrap()) == 900 { 901 } else { 900 };
    let line = format!("store range {inside}-{inside} {place}");
    machine.refuses(&line, "loses node id 7");
    machine.ok(&format!("{line} --yes"));
    assert!(fixed.until_it_stops().1.contains("stopped after"));
    wait_until("the other process has moved", || node_of(free.next().unwrap()) == inside);
    machine.refuses(&format!("generate --node 7 {place}"), "grants only the node ids");
    drop(free);
    machine.ok(&format!("store range all --yes {place}"));
    assert_eq!(node_of(parsed(&machine.ok(&format!("generate --node 8 {place}")))[0]), 8);
}

#[test]
fn a_new_range_moves_or_stops_the_holders_in_a_folder() {
    let machine = Machine::new();
    narrow(&machine, &format!("--state {}", machine.folder()));
}

#[test]
#[ignore = "needs servers: scripts/test stores"]
fn a_new_range_moves_or_stops_the_holders_on_a_server() {
    let machine = &Machine::new();
    thread::scope(|scope| {
        for store in every_shared() {
            scope.spawn(move || narrow(machine, &format!("--store {}", machine.init(&store))));
        }
    });
}
