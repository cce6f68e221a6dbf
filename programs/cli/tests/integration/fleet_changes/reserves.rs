//! Stores with a reserve, which keeps ids available while the store is unreachable.

use std::time::Duration;
use std::{env, thread};

use idgen::clock::{Clock, SystemClock};
use idgen_rig::{Redis, wait_until};

use super::machine::{Machine, Replica, assert_unique, node_of, parsed};
use super::servers::every_shared;

#[test]
fn an_address_must_name_the_reserve_of_its_store() {
    let machine = Machine::new();
    let bare = machine.sqlite("store");
    let store = machine.init(&format!("{bare}&outage=1h&window=3s"));
    assert!(store.contains("&outage=1h&window=3s"), "{store}");
    assert!(node_of(parsed(&machine.ok(&format!("generate --store {store}")))[0]) < 512);
    for (line, advice) in [
        (format!("generate --store {bare}"), "add outage=1h to the address"),
        (format!("generate --store {bare}&outage=2h"), "has outage=1h, but the address says"),
        (format!("generate --store {bare}&outage=1h&window=2s"), "has window=3s"),
        (format!("generate --node 512 --store {store}"), "grants only the node ids 0..=511"),
        (format!("store range 0-63 --store {store}"), "`idgen store reserve off --store "),
        (format!("store reserve 2h --store {store}"), "`idgen store reserve off --store "),
        (format!("store move {store} {}&nodes=0-63", machine.sqlite("next")), "the same range"),
    ] {
        machine.refuses(&line, advice);
    }
    let used = machine.init(&machine.sqlite("used"));
    let advice = "`idgen store reserve 90m --percent 25 --store ";
    machine.refuses(&format!("generate --store {used}&outage=90m&reserve=25"), advice);
}

/// The operator would otherwise remove `outage=`, while a process that is cut off uses the reserve.
#[test]
fn an_emptied_store_does_not_report_the_end_of_its_reserve() {
    let machine = Machine::new();
    let store = format!("--store {}&outage=1h&window=1s", machine.sqlite("emptied"));
    machine.refuses(&format!("store reserve off {store}"), "idgen store recover");
    machine.ok(&format!("store recover --none-missing --yes {store}"));
    assert!(machine.ok(&format!("store reserve off {store}")).contains("only after that time"));
    assert!(machine.ok(&format!("store check {store}")).contains("its windows last until"));
    machine.refuses(&format!("store range 0-99 --yes {store}"), "after that time");
}

#[test]
fn a_move_takes_the_reserve_along() {
    let machine = Machine::new();
    let store = machine.init(&format!("{}&outage=1h&window=1s", machine.sqlite("store")));
    let next = machine.sqlite("next");
    assert!(machine.ok(&format!("store move {store} {next}")).contains("&outage=1h"));
    assert!(machine.ok(&format!("store reserve --store {next}")).ends_with("has outage=1h\n"));
}

/// Opens a reserve under running processes, and ends it again.
fn open_and_end(machine: &Machine, bare: &str) {
    let store = machine.init(&format!("{bare}&window=2s"));
    let (place, list) = (format!("--store {store}"), format!("node list --store {store}"));
    let fixed = machine.stream(&format!("--node 900 {place}"));
    let mut free = machine.stream(&format!("--max-wait 60s {place}"));
    machine.refuses(&format!("store reserve 20s {place}"), "loses node id 900");
    assert!(machine.ok(&format!("store reserve 20s --yes {place}")).contains("&outage=20s"));
    assert!(fixed.until_it_stops().1.contains("stopped after"));
    wait_until("the process has a reserve", || {
        free.next().is_some_and(|id| node_of(id) < 512) && machine.ok(&list).contains(", reserve")
    });

    let end = format!("store reserve off {place}");
    assert!(machine.ok(&end).contains("run this command again"));
    machine.refuses(&format!("generate --node 901 {place}"), "grants only the node ids");
    wait_until("the reserve is over", || machine.ok(&end).contains("has no reserve"));
    assert_eq!(node_of(parsed(&machine.ok(&format!("generate --node 901 {place}")))[0]), 901);
    assert!(free.next().is_some());
}

#[test]
#[ignore = "needs servers: scripts/test stores"]
fn a_reserve_is_opened_and_ended_on_every_server() {
    let machine = &Machine::new();
    thread::scope(|scope| {
        for store in every_shared() {
            scope.spawn(move || open_and_end(machine, &store));
        }
    });
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn replicas_stay_ready_while_redis_is_away_and_after_it_returns_empty() {
    let (machine, mut redis) = (Machine::new(), Redis::start());
    let store = machine.init(&format!("{}?outage=1h&window=2s", redis.address()));
    machine.ok(&format!("sequence set orders 1 --store {store}"));
    let start = |()| Replica::start(&mut machine.serve(&format!("--store {store}")));
    let replicas = [(); 3].map(start);
    let all_show = |line: &str| {
        replicas.iter().all(|it| it.page("/metrics").is_some_and(|page| page.contains(line)))
    };
    let remaining = r#"idgen_reserve_remaining_seconds{generator="snowflake"} 3"#;
    wait_until("all have a reserve", || all_show(remaining));
    let mut numbers = replicas[0].numbers().unwrap();

    let mut ids = Vec::new();
    // Returns how many replicas answered from their reserve.
    let mut ask_all = || {
        assert!(replicas.iter().all(|replica| replica.page("/health/ready").is_some()));
        let batches = replicas.each_ref().map(|replica| replica.ids().expect("ids"));
        ids.extend(batches.iter().flatten());
        batches.iter().filter(|batch| node_of(batch[0]) >= 512).count()
    };
    redis.kill();
    let seconds = env::var("IDGEN_TEST_OUTAGE_SECONDS").map_or(5, |it| it.parse().unwrap());
    let end = SystemClock.monotonic() + Duration::from_secs(seconds);
    while SystemClock.monotonic() < end {
        ask_all();
        SystemClock.wait(Duration::from_millis(50));
    }
    wait_until("all answer from their reserve", || ask_all() == 3);
    assert!(all_show(r#"idgen_reserve_in_use{generator="snowflake"} 1"#));
    assert!(replicas[0].page("/v1/status").unwrap().contains("IdgenReserveInUse"));
    redis.restart();
    wait_until("all are back on usual node ids", || ask_all() == 0);
    wait_until("the sequence stops", || {
        replicas[0].numbers().map(|it| numbers.extend(it)).is_none()
    });
    // The store grants no reserve for an hour, and lists none.
    assert!(!machine.ok(&format!("node list --store {store}")).contains(", reserve"));
    assert_unique(&ids);
    assert_unique(&numbers);
}
