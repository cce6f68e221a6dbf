//! The last release's command, running beside this one.

use std::{env, thread};

use idgen_rig::wait_until;

use super::machine::{Machine, Replica, assert_unique, millis_of, now};
use super::servers::every_shared;

pub(super) fn released() -> Machine {
    let program = env::var_os("IDGEN_TEST_RELEASED");
    Machine::with_program(
        program.unwrap_or_else(|| panic!("IDGEN_TEST_RELEASED: scripts/test released")),
    )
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

/// Checks that `line` stops a released holder by the end of its window, and refuses its restart.
fn stops(old: &Machine, new: &Machine, store: &str, line: &str) {
    let holder = old.stream(&format!("--node 40 {store}"));
    let (last, changed_at) = thread::scope(|scope| {
        let last = scope.spawn(|| holder.until_it_stops().0);
        new.ok(line);
        let changed_at = now();
        (last.join().unwrap(), changed_at)
    });
    assert!(last.is_none_or(|id| millis_of(id) <= changed_at + 11_000), "{store}");
    old.refuses(&format!("generate --node 41 {store}"), "format 2");
}

#[test]
#[ignore = "needs the release and servers: scripts/test released"]
fn a_range_stops_the_release() {
    on_every_store(|old, new, flag, place| {
        let store = format!("{flag} {place}");
        stops(old, new, &store, &format!("store range 32-511 --yes {store}"));
        new.ok(&format!("store range all --yes {store}"));
        old.ok(&format!("generate {store}"));
    });
}

#[test]
#[ignore = "needs the release and servers: scripts/test released"]
fn a_commit_stops_the_release_and_an_abort_lets_it_in_again() {
    on_every_store(|old, new, flag, place| {
        let store = format!("{flag} {place}");
        let replicas = [old, new, new]
            .map(|it| Replica::start(&mut it.serve(&format!("--always-renew {store}"))));
        wait_until("the replicas are ready", || replicas.iter().all(|it| it.ids().is_some()));
        let line = format!("fleet propose --new-layout 43:10:10 --in 1h --wait 12s {store}");
        new.refuses(&line, "stops at the commit: it is an older release");
        assert!(replicas[0].ids().is_some(), "{store}");
        new.ok(&format!("{line} --leave-behind"));
        wait_until("the release stops", || replicas[0].ids().is_none());
        old.refuses(&format!("generate {store}"), "format 2");
        assert!(replicas[1..].iter().all(|it| it.ids().is_some()), "{store}");
        new.ok(&format!("fleet abort {store}"));
        old.ok(&format!("generate {store}"));
    });
}

#[test]
#[ignore = "needs the release and servers: scripts/test released"]
fn a_seal_stops_the_release() {
    on_every_store(|old, new, flag, place| {
        let (store, target) = (format!("{flag} {place}"), new.sqlite("target"));
        stops(old, new, &store, &format!("store move {place} {target}"));
        old.refuses(&format!("sequence next orders {store}"), "format 2");
        old.refuses(&format!("sequence create other {store}"), "format 2");
        assert_eq!(old.ok(&format!("sequence next orders --store {target}")), "1\n");
        old.ok(&format!("generate --store {target}"));
    });
}

#[test]
#[ignore = "needs the release and servers: scripts/test released"]
fn the_release_refuses_only_the_sequences_that_are_not_plain() {
    on_every_store(|old, new, flag, place| {
        for (name, kind) in [
            ("codes", "--cycle 1..99 --reuse-after 1h"),
            ("invoices", "--format {date}-{n} --zone UTC"),
            ("turns", "--ordered"),
        ] {
            new.ok(&format!("sequence create {name} {kind} {flag} {place}"));
            old.refuses(&format!("sequence next {name} {flag} {place}"), "format 3");
            old.refuses(&format!("sequence set {name} 50 {flag} {place}"), "format 3");
        }
        assert_eq!(old.ok(&format!("sequence next orders {flag} {place}")), "1\n");
    });
}
