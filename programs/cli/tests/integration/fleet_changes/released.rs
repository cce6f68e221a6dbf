//! The last release's command, running beside this one.

use std::thread;

use idgen_rig::wait_until;

use super::machine::{Machine, Replica, assert_unique, now};
use super::servers::every_shared;
use crate::program;

pub(super) fn released() -> Machine {
    Machine::with_program(program::last_release())
}

/// Runs a check on a folder and on each kind of server at once. It gets the store's flag and place.
/// The released command has prepared the store.
fn on_every_store(check: impl Fn(&Machine, &Machine, &str, &str) + Sync) {
    let host = Machine::new();
    let servers = every_shared().into_iter().chain([host.sqlite("store")]);
    let stores = servers.map(|server| ("--store", server)).chain([("--state", host.folder())]);
    thread::scope(|scope| {
        for (flag, place) in stores {
            let check = &check;
            scope.spawn(move || {
                let old = released();
                if flag == "--store" {
                    old.ok(&format!("store init --store {place}"));
                }
                old.ok(&format!("sequence create orders {flag} {place}"));
                check(&old, &Machine::new(), flag, &place);
            });
        }
    });
}

#[test]
#[ignore = "needs the release and servers: scripts/test released"]
fn an_upgrade_stalls_no_id_and_stops_no_sequence() {
    on_every_store(|old, new, flag, place| {
        let start = |machine: &Machine| {
            let replica = Replica::start(&mut machine.serve(&format!("{flag} {place}")));
            wait_until("the replica is ready", || replica.ids().is_some());
            replica
        };
        let mut replicas = vec![start(old), start(new)];
        if flag == "--store" {
            new.init(place);
        }
        replicas.push(start(old));
        // Each window is renewed at least twice in this time.
        let (mut ids, mut numbers, end) = (Vec::new(), Vec::new(), now() + 13_000);
        wait_until("the time is up", || {
            for replica in &replicas {
                ids.extend(replica.ids().unwrap_or_else(|| panic!("no ids from {place}")));
                numbers.extend(replica.numbers().unwrap_or_else(|| panic!("no numbers: {place}")));
            }
            now() > end
        });
        assert_unique(&ids);
        assert_unique(&numbers);
        for machine in [old, new] {
            let list = machine.ok(&format!("sequence list {flag} {place}"));
            assert!(list.lines().count() == 2 && list.contains("ready"), "{list}");
        }
    });
}
