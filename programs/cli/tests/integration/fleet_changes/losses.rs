//! Stores that lose writes without a sign, and stores whose clock is wrong.

use std::fs;
use std::process::Command;

use idgen_rig::{Redis, wait_until};
use serde_json::Value;

use super::machine::{Machine, Replica, assert_unique, millis_of, now, parsed};
use crate::program::Run;

/// Writes the record of node id 1 as if its counter were this far ahead of the microseconds.
fn set_counter_ahead(redis: &Redis, seconds: i128) {
    let record = format!("0 {} 1 0 test", (now() + seconds * 1_000) * 1_000);
    let mut set = Command::new("redis-cli");
    set.args(["-u", &redis.address(), "HSET", "idgen:lamport", "node 1 0 1", &record]);
    set.run();
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_fast_counter_repeats_nothing_after_a_restart() {
    let (machine, mut redis) = (Machine::new(), Redis::start());
    let line = format!("generate lamport --node 1 --store {}", redis.address());
    machine.ok(&line);
    // An emptied server skips 12 s. A build for tests is too slow to get further ahead by itself.
    set_counter_ahead(&redis, 20);
    let mut last = Vec::new();
    wait_until("the counter goes on", || machine.run(&line).map(|it| last = parsed(&it)).is_ok());
    redis.restart();
    assert!(parsed(&machine.ok(&line)) > last);
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn only_a_durable_store_lets_a_counter_run_ahead() {
    let (machine, redis) = (Machine::new(), Redis::start());
    let line = format!("generate lamport --node 1 --store {}", redis.address());
    machine.ok(&line);
    set_counter_ahead(&redis, 3_600);
    machine.refuses(&line, "add durable=true");
    machine.ok(&format!("{line}?durable=true"));
}

#[test]
#[ignore = "needs libfaketime: scripts/test stores"]
fn a_store_whose_clock_disagrees_records_no_loss() {
    let (machine, redis) = (Machine::new(), Redis::start());
    let line = format!("generate --store {}", redis.address());
    for (offset, way) in [("-1h", "ahead of"), ("+1h", "behind")] {
        let output = machine.with_clock(offset, &line).run();
        let error = output.stderr;
        assert!(output.stdout.is_empty() && error.contains(&format!("s {way} this")), "{error}");
    }
    assert_eq!(redis.send("KEYS *"), "idgen:fleet.d");
}

#[test]
#[ignore = "needs libfaketime: scripts/test stores"]
fn a_first_client_that_is_seconds_ahead_warns_and_waits_by_its_own_clock() {
    let (machine, redis, began) = (Machine::new(), Redis::start(), now());
    let line = format!("generate --max-wait 1m --store {}", redis.address());
    let output = machine.with_clock("+6", &line).run();
    assert!(output.stderr.contains("s behind this"), "{output:?}");
    // If it is the store's clock that fell behind, lost windows reach 11 s past the client's time.
    let ids = parsed(&output.stdout);
    assert!(millis_of(ids[0]) >= began + 6_000 + 11_000);
}

/// Redis cannot notice that `COPY … REPLACE` has brought back an old hash.
#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_holder_is_the_witness_of_a_restore() {
    let (machine, redis) = (Machine::new(), Redis::start());
    let store = machine.init(&redis.address());
    machine.ok(&format!("sequence create orders --store {store}"));
    redis.send("COPY idgen:snowflake backup");
    let incarnation = || redis.send("HGET idgen:snowflake incarnation");
    let before = incarnation();
    let mut witness = machine.stream(&format!("--max-wait 60s --store {store}"));
    assert_eq!(redis.send("COPY backup idgen:snowflake REPLACE"), "1");
    let restored_at = now();
    wait_until("the loss is recorded", || witness.next().is_some() && incarnation() != before);
    machine.refuses(&format!("sequence next orders --store {store}"), "is stopped");
    let id = parsed(&machine.ok(&format!("generate --store {store}")))[0];
    assert!(millis_of(id) >= restored_at + 12_000);
}

#[test]
fn a_holder_is_the_witness_of_a_restored_folder() {
    let machine = Machine::new();
    let generate = || parsed(&machine.ok("generate lamport -n 1000 --node 2"));
    let mut ids = generate();
    let copy =
        Command::new("cp").arg("-a").arg(machine.folder()).arg(machine.path("backup")).status();
    assert!(copy.unwrap().success());
    ids.extend(generate());
    let mut witness = machine.stream("lamport --node 1 --max-wait 60s");
    let created = || {
        let record = fs::read_to_string(machine.path("state/lamport/namespace.json")).unwrap();
        record.lines().next().unwrap().parse::<Value>().unwrap()["founded_unix_ms"].clone()
    };
    let before = created();
    fs::rename(machine.folder(), machine.path("newer")).unwrap();
    fs::rename(machine.path("backup"), machine.folder()).unwrap();
    fs::remove_dir_all(machine.path("newer")).unwrap();
    wait_until("the loss is recorded", || witness.next().is_some() && created() != before);
    ids.extend(generate());
    assert_unique(&ids);
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn after_a_restart_of_redis_resume_and_confirm_need_a_declaration() {
    let (machine, mut redis) = (Machine::new(), Redis::start());
    let store = format!("--store {}", machine.init(&redis.address()));
    machine.ok(&format!("sequence create orders {store}"));
    redis.send("SAVE");
    redis.restart();
    machine.refuses(&format!("sequence next orders {store}"), "stopped");
    machine.refuses(&format!("sequence confirm {store}"), "--none-missing");
    machine.refuses(&format!("sequence resume {store}"), "--nothing-was-lost");
    machine.ok(&format!("sequence resume --nothing-was-lost {store}"));
    assert_eq!(machine.ok(&format!("sequence next orders {store}")), "1\n");
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn after_a_witness_has_seen_a_loss_only_the_flag_confirms() {
    let (machine, mut redis) = (Machine::new(), Redis::start());
    let store = format!("--store {}", machine.init(&redis.address()));
    machine.ok(&format!("sequence create orders --ordered {store}"));
    redis.send("SAVE");
    let replica = Replica::start(&mut machine.serve(&store));
    wait_until("the replica issues numbers", || replica.numbers().is_some());
    redis.restart();
    wait_until("the replica records the loss", || {
        replica.numbers().is_none()
            && machine
                .run(&format!("sequence next orders {store}"))
                .is_err_and(|it| it.contains("forgotten"))
    });
    machine.refuses(&format!("sequence resume {store}"), "forgotten");
    machine.refuses(&format!("sequence confirm {store}"), "--none-missing");
}
