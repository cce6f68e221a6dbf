//! What a replica reports about its sequences and its fleet, and what that costs the store.

use std::fs;
use std::time::Duration;

use idgen::clock::{Clock, SystemClock};
use idgen_rig::{Redis, wait_until};
use serde_json::Value;

use super::machine::{Machine, Replica, request};

/// Starts a replica with a buffer for `orders` that lasts for the whole test.
fn replica_with_buffer(machine: &Machine, redis: &Redis) -> (Replica, String) {
    fs::write(machine.path("server.toml"), "").unwrap();
    let store = machine.setup(&redis.address());
    let replica = Replica::start(&mut machine.serve(&format!("--store {store}")));
    wait_until("it is healthy", || replica.numbers().and(replica.page("/health")).is_some());
    (replica, store)
}

fn status(replica: &Replica) -> Value {
    replica.page("/v1/status").unwrap().parse().unwrap()
}

fn alert(replica: &Replica, name: &str) -> Option<Value> {
    status(replica)["alerts"].as_array().unwrap().iter().find(|it| it["name"] == name).cloned()
}

fn stopped_sequences(replica: &Replica) -> usize {
    let metrics = replica.page("/metrics").unwrap();
    metrics
        .lines()
        .filter(|it| it.starts_with("idgen_sequence_ready{") && it.ends_with("} 0.0"))
        .count()
}

#[test]
#[ignore = "needs Redis: scripts/test stores"]
fn a_replica_with_a_buffer_reports_a_loss_and_its_recovery() {
    let (machine, mut redis) = (Machine::new(), Redis::start());
    let (replica, store) = replica_with_buffer(&machine, &redis);
    redis.send("SAVE");
    machine.ok(&format!("sequence next orders -n 100 --store {store}"));
    redis.restart();

    wait_until("the metrics show the stop", || stopped_sequences(&replica) == 1);
    assert!(replica.page("/health").is_none());
    let alert = alert(&replica, "IdgenSequenceFailing").unwrap();
    assert!(alert["detail"].as_str().unwrap().contains("idgen store recover"), "{alert}");
    // The store still shows this replica's range.
    assert!(replica.numbers().is_some());
    wait_until("it issues ids", || replica.ids().is_some());
    assert!(replica.page("/health/ready").is_some());

    machine.ok(&format!("store recover --issued orders=2000 --none-missing --yes --store {store}"));
    wait_until("the metrics show the recovery", || stopped_sequences(&replica) == 0);
    assert!(replica.numbers().unwrap()[0] > 2_000);
}

#[test]
#[ignore = "needs Redis: scripts/test stores"]
fn a_probe_causes_few_requests_however_many_sequences_are_stopped() {
    const PROBES: u64 = 4;
    let (machine, mut redis) = (Machine::new(), Redis::start());
    let (replica, _) = replica_with_buffer(&machine, &redis);
    for name in 1..200 {
        request(&replica.address, "POST", &format!("/v1/sequences/s{name}/numbers")).unwrap();
    }
    redis.send("SAVE");
    redis.restart();
    wait_until("all are stopped", || stopped_sequences(&replica) == 200);

    let scripts = || -> u64 {
        let counts = redis.send("INFO commandstats");
        let (_, calls) = counts.split_once("cmdstat_evalsha:calls=").unwrap();
        calls.split(',').next().unwrap().parse().unwrap()
    };
    let before = scripts();
    for _ in 0..PROBES {
        replica.page("/health/ready");
        SystemClock.wait(Duration::from_millis(1_100));
    }
    // The lease makes requests too.
    assert!(scripts() - before < 200, "{} requests", scripts() - before);
}

#[test]
#[ignore = "needs Redis: scripts/test stores"]
fn the_dashboard_counts_no_node_id_of_the_reserve() {
    let (machine, redis) = (Machine::new(), Redis::start());
    let store = machine.setup(&redis.address());
    let file = machine.path("orders.toml");
    fs::write(
        &file,
        "[scheme]\nname = 'orders'\nlike = 'snowflake'\n[generator]\nblock-bits = 8\n",
    )
    .unwrap();
    let flags = format!("--store {store} --generator {}", file.display());
    let replicas = [(); 2].map(|()| Replica::start(&mut machine.serve(&flags)));
    wait_until("no node id is left", || alert(&replicas[0], "IdgenNodeIdsLow").is_some());
    let orders = &status(&replicas[0])["fleet"]["namespaces"][0];
    assert!(orders["held"] == 512.0 && orders["capacity"] == 512.0, "{orders}");
}
