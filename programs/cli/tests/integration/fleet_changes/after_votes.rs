//! What a vote means for the commands and the processes that come after it.

use std::thread;

use idgen_rig::{Redis, wait_until};

use super::combined::{deployed, status, vote};
use super::machine::{Machine, Replica, millis_of, node_of, now, parsed};
use crate::program::Run;

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn no_command_takes_all_node_ids_of_a_voted_range() {
    let (machine, redis) = (Machine::new(), Redis::start());
    let address = machine.init(&format!("{}?window=1s", redis.address()));
    let store = format!("--store {address}");
    vote(&machine, "--nodes 512-1023", &store);
    let narrow = machine.sqlite("narrow") + "&nodes=0-511";
    for line in [
        format!("store reserve 1h --yes {store}"),
        format!("store range 0-511 --yes {store}"),
        format!("store move {address} {narrow}"),
    ] {
        machine.refuses(&line, "`idgen fleet propose --nodes all --store ");
    }
    assert!(machine.ok(&format!("store reserve {store}")).contains("has no reserve"));
    assert!(node_of(parsed(&machine.ok(&format!("generate {store}")))[0]) >= 512);

    vote(&machine, "--nodes all", &store);
    let address = deployed(&machine.ok(&format!("store reserve 1h --yes {store}")));
    assert!(node_of(parsed(&machine.ok(&format!("generate --store {address}")))[0]) < 512);
}

#[test]
fn the_check_finds_a_voted_range_without_a_reserve_or_without_any_node_id() {
    let machine = Machine::new();
    let [low, high] = ["low", "high"].map(|name| machine.init(&machine.sqlite(name)));
    machine.ok(&format!("fleet propose --nodes 0-99 --store {low}"));
    machine.warns(&format!("store reserve 1h --store {low}"), "none of the reserve, 512..=1023");
    let check = |address: &str| {
        let output = machine.command(&format!("store check --json --store {address}")).run();
        (output.succeeded(), output.stdout)
    };
    let (passes, report) = check(&format!("{low}&outage=1h"));
    assert!(passes && report.contains("so an outage stops its ids"), "{report}");

    // A recovery must restore the range of the address, or another region's ids could repeat.
    machine.ok(&format!("fleet propose --nodes 512-1023 --store {high}"));
    let narrowed = format!("{high}&nodes=0-511");
    machine.ok(&format!("store recover --none-missing --yes --store {narrowed}"));
    let (passes, report) = check(&narrowed);
    assert!(!passes && report.contains("so its ids stop"), "{report}");
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn the_first_process_after_a_vote_without_holders_does_not_wait() {
    let (machine, redis) = (Machine::new(), Redis::start());
    let store = format!("--store {}", machine.init(&format!("{}?window=1s", redis.address())));
    vote(&machine, "--window 6s", &store);
    let output = machine.command(&format!("generate {store}")).run();
    let notes = &output.stderr;
    assert!(output.succeeded() && !notes.contains("wait"), "{output:?}");
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_vote_without_holders_passes_after_a_restart() {
    let (machine, mut redis) = (Machine::new(), Redis::start());
    let store = machine.init(&format!("{}?window=1s", redis.address()));
    redis.send("SAVE");
    redis.restart();
    assert!(
        machine.ok(&format!("fleet propose --nodes 0-99 --store {store}")).contains("committed")
    );
}

#[test]
#[ignore = "waits for a fence: scripts/test stores"]
fn an_abort_ends_the_later_of_two_changes_that_no_process_has_followed() {
    let machine = Machine::new();
    let store = format!("--store {}", machine.init(&(machine.sqlite("store") + "&window=1s")));
    vote(&machine, "--nodes 0-99", &store);
    machine.ok(&format!("fleet propose --nodes 100-199 {store}"));
    machine.ok(&format!("fleet abort {store}"));
    assert_eq!(status(&machine, &store)["configuration"]["number"], 1);
    assert!(node_of(parsed(&machine.ok(&format!("generate {store}")))[0]) < 100);
}

#[test]
#[ignore = "waits for a reserve: scripts/test stores"]
fn a_move_brings_no_vote_that_would_wait_for_the_reserve_of_the_target() {
    let machine = Machine::new();
    let target = machine.init(&(machine.sqlite("target") + "&outage=1h&window=1s"));
    let replica = Replica::start(&mut machine.serve(&format!("--always-renew --store {target}")));
    machine.ok("generate");
    machine.ok("fleet propose --window 1s");
    let remaining = r#"idgen_reserve_remaining_seconds{generator="snowflake"} 3"#;
    wait_until("the replica has a reserve", || {
        replica.page("/metrics").is_some_and(|page| page.contains(remaining))
    });
    let line = format!("store move {} {target}", machine.folder());
    machine.refuses(&line, "would wait for the windows of a reserve");
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_move_does_not_undo_the_vote_of_another_folder() {
    let (machines, redis) = ([Machine::new(), Machine::new()], Redis::start());
    let target = format!("{}?window=4s", redis.address());
    let replicas = machines.each_ref().map(|machine| {
        Replica::start(machine.serve("--always-renew").env("IDGEN_NEXT_STORE", &target))
    });
    // The two votes must differ, if only in their time.
    thread::scope(|scope| {
        for ((machine, replica), lead) in machines.iter().zip(&replicas).zip(["15s", "20s"]) {
            scope.spawn(move || {
                wait_until("the replica is ready", || replica.ids().is_some());
                machine.ok(&format!("fleet propose --window 4s --in {lead}"));
                let folder = format!("--state {}", machine.folder());
                wait_until("the change has come", || status(machine, &folder)["next"].is_null());
            });
        }
    });
    let [first, second] = &machines;
    first.ok(&format!("store move {} {target}", first.folder()));
    second.refuses(&format!("store move {} {target}", second.folder()), "different votes");
    let later = now() + 5_000;
    for replica in &replicas {
        wait_until("ids go on", || replica.ids().is_some_and(|ids| millis_of(ids[0]) > later));
    }
    // The way out that the error names.
    second.ok(&format!("generate --store {target}"));
}
