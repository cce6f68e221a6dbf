//! A fleet's identity, and commands that must not undo a guard.

use idgen_rig::{Redis, wait_until};

use super::machine::{Machine, Replica, assert_unique, millis_of, now, parsed};
use super::servers::every_shared;
use crate::program::Run;

#[test]
fn a_pinned_address_refuses_another_fleet_and_an_empty_store() {
    let machine = Machine::new();
    let (ours, theirs) = (machine.sqlite("ours"), machine.sqlite("theirs"));
    let deployed = machine.init(&ours);
    assert_eq!(machine.init(&ours), deployed, "a second init keeps the identity");
    machine.ok(&format!("generate --store {deployed}"));
    let astray = deployed.replace(&ours, &theirs);
    for line in ["generate", "sequence create orders"] {
        machine.refuses(&format!("{line} --store {astray}"), "has no record of the fleet");
    }
    machine.init(&theirs);
    for line in ["generate", "sequence create orders", "store init", "store range 1-2"] {
        machine.refuses(&format!("{line} --store {astray}"), "belongs to the fleet");
    }
}

#[test]
fn a_misspelt_option_is_refused_and_an_unknown_one_is_named() {
    let machine = Machine::new();
    let store = machine.init(&machine.sqlite("store"));
    machine.refuses(&format!("generate --store {store}&idgne=shop"), "write idgen");
    machine.refuses("generate --store mysql://127.0.0.1:1/a?sslMode=VERIFY_IDENTITY", "ssl-mode");
    let output = machine.command(&format!("generate --store {store}&timeout=5")).run();
    let notes = &output.stderr;
    assert!(output.succeeded() && notes.contains("'timeout' in the address has no"), "{notes}");
}

#[test]
#[ignore = "needs servers: scripts/test stores"]
fn a_listing_leaves_a_new_store_new() {
    let machine = Machine::new();
    for store in every_shared() {
        machine.ok(&format!("node list --store {store}"));
        machine.ok(&format!("sequence list --store {store}"));
        let released = machine.ok(&format!("node release 7 --yes --store {store}"));
        assert!(machine.ok(&format!("store init --store {store}")).contains("is ready"), "{store}");
        assert!(released.contains("no holder"), "{released}");
    }
}

#[test]
fn a_part_of_a_held_block_is_not_reported_as_released() {
    let machine = Machine::new();
    let store = machine.init(&machine.sqlite("store"));
    let _holder = machine.stream(&format!("--node 16 --block 4 --store {store}"));
    let advice = "`idgen node release 16 --block 4 snowflake --store ";
    machine.refuses(&format!("node release 16 --yes --store {store}"), advice);
    let released = machine.ok(&format!("node release 16 --block 4 --yes --store {store}"));
    assert!(released.contains("is released"), "{released}");
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn init_does_not_let_the_numbers_of_an_emptied_redis_begin_again() {
    let (machine, mut redis) = (Machine::new(), Redis::start());
    let store = machine.init(&redis.address());
    machine.ok(&format!("sequence create orders --store {store}"));
    redis.restart();
    machine.refuses(&format!("sequence next orders --store {store}"), "store recover");
    machine.ok(&format!("store init leaf --store {store}"));
    machine.refuses(&format!("sequence create orders --store {store}"), "store recover");
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn init_with_a_fleet_restores_the_identity_and_keeps_the_wait() {
    let (machine, mut redis) = (Machine::new(), Redis::start());
    let store = machine.init(&redis.address());
    redis.restart();
    let lost_at = now();
    machine.refuses(&format!("generate --store {store}"), "run `idgen store recover --store");
    assert_eq!(redis.send("DBSIZE"), "0", "the refused process has written something");
    assert_eq!(machine.init(&store), store);
    machine.refuses(&format!("sequence create orders --store {store}"), "store recover");
    let id = parsed(&machine.ok(&format!("generate --store {store}")))[0];
    assert!(millis_of(id) >= lost_at + 12_000);
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_running_process_restores_the_identity_and_the_range() {
    let (machine, mut redis) = (Machine::new(), Redis::start());
    let store = machine.init(&format!("{}?nodes=7-7", redis.address()));
    let replica = Replica::start(&mut machine.serve(&format!("--store {store}")));
    let mut ids = Vec::new();
    wait_until("ids come", || replica.ids().map(|new| ids.extend(new)).is_some());
    redis.restart();
    let lost_at = now();
    wait_until("ids come again", || {
        ids.extend(replica.ids().unwrap_or_default());
        millis_of(*ids.last().unwrap()) >= lost_at + 12_000
    });
    assert_unique(&ids);
    assert!(machine.ok(&format!("store range --store {store}")).contains("nodes=7-7"));
    machine.refuses(&format!("generate --store {store}"), "all node ids of snowflake are held");
    assert_eq!(replica.numbers(), None, "a sequence has begun at 1");
}
