//! Events that need not keep a process from its ids.

use std::fs;
use std::io::{BufRead, BufReader};
use std::os::unix::process::ExitStatusExt;
use std::process::{Command, Stdio};
use std::time::Duration;

use idgen::clock::{Clock, SystemClock};
use idgen_rig::{Proxy, Redis, wait_until};
use rustix::process::Signal;

use super::machine::{Machine, Process, Replica, millis_of, node_of, now, parsed};
use super::servers::shared;

#[test]
fn a_terminated_command_gives_back_its_node_id() {
    let machine = Machine::new();
    let flags = format!("--node 7 --store {}", machine.init(&machine.sqlite("store")));
    assert_eq!(machine.stream(&flags).terminate().signal(), Some(15));
    machine.ok(&format!("generate {flags}"));
}

#[test]
fn if_no_node_id_is_free_that_of_a_killed_process_is_taken_after_its_window() {
    let machine = Machine::new();
    let store = machine.init(&format!("{}&nodes=7-7&window=2s", machine.sqlite("store")));
    drop(machine.stream(&format!("--store {store}")));
    SystemClock.wait(Duration::from_millis(2_100));
    assert_eq!(node_of(parsed(&machine.ok(&format!("generate --store {store}")))[0]), 7);
}

#[test]
fn twenty_holders_leave_room_for_a_large_block() {
    let machine = Machine::new();
    let flags = format!("--store {}", machine.init(&machine.sqlite("store")));
    let _holders = [(); 20].map(|()| machine.stream(&flags));

    // A block of 8 bits is a quarter of the node ids. If the holders were scattered over all
    // quarters, these two processes would find no free block.
    let mut blocks = [(); 2].map(|()| machine.stream(&format!("--block 8 {flags}")));
    let quarters = blocks.each_mut().map(|block| node_of(block.next().unwrap()) >> 8);
    assert_ne!(quarters[0], quarters[1]);
}

#[test]
fn a_replaced_pod_does_not_take_its_node_id_back() {
    let machine = Machine::new();
    let store = machine.init(&format!("{}&take-over=true&window=2s", machine.sqlite("store")));
    let old = machine.stream(&format!("--node 7 --max-wait 6s --store {store}"));
    let new = Replica::start(&mut machine.serve(&format!("--node 7 --store {store}")));
    assert!(old.until_it_stops().1.contains("no node id is free"));
    wait_until("the new pod has ids", || new.ids().is_some_and(|ids| node_of(ids[0]) == 7));
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_start_begins_again_if_redis_restarts_during_its_wait() {
    let (machine, mut redis) = (Machine::new(), Redis::start());
    let mut command = machine.command(&format!("generate --store {}?window=3s", redis.address()));
    let mut process =
        Process(command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap());
    let mut notes = BufReader::new(process.0.stderr.take().unwrap()).lines();
    assert!(notes.any(|line| line.unwrap().contains("waiting")));
    redis.restart();
    assert!(process.0.wait().unwrap().success(), "{:?}", Vec::from_iter(notes));
}

#[test]
#[ignore = "needs a Redis and libfaketime: scripts/test stores"]
fn a_replica_that_boots_with_its_clock_ahead_has_ids_once_that_is_corrected() {
    let (machine, redis) = (Machine::new(), Redis::start());
    let mut serve = machine.serve(&format!("--store {}", machine.init(&redis.address())));
    let library = Command::new("faketime").args(["-m", "now", "printenv", "LD_PRELOAD"]).output();
    let offset = machine.path("offset");
    fs::write(&offset, "+120").unwrap();
    serve.env("LD_PRELOAD", String::from_utf8(library.unwrap().stdout).unwrap().trim());
    serve.env("FAKETIME_TIMESTAMP_FILE", &offset).env("FAKETIME_CACHE_DURATION", "1");
    let replica = Replica::start(serve.env("FAKETIME_DONT_FAKE_MONOTONIC", "1"));
    assert_eq!(replica.ids(), None);
    fs::write(&offset, "+0").unwrap();
    wait_until("it has ids", || replica.ids().is_some_and(|ids| millis_of(ids[0]) <= now() + 20));
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn an_idle_replica_has_a_window_when_its_store_goes_away() {
    let (machine, mut redis) = (Machine::new(), Redis::start());
    let store = machine.init(&redis.address());
    let replica = Replica::start(&mut machine.serve(&format!("--store {store}")));
    wait_until("it has started", || replica.ids().is_some());
    // A lease that rests has no window after this time.
    SystemClock.wait(Duration::from_secs(17));
    redis.kill();
    assert!(replica.ids().is_some());
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn a_thawed_process_outwaits_its_dropped_connection() {
    let machine = Machine::new();
    let proxy = Proxy::in_front_of(&shared("IDGEN_TEST_POSTGRES"));
    let mut stream = machine.stream(&format!("--store {}", machine.init(proxy.address())));

    stream.signal(Signal::STOP);
    proxy.silence();
    SystemClock.wait(Duration::from_secs(11));
    let thawed = now();
    stream.signal(Signal::CONT);
    wait_until("a new id comes", || millis_of(stream.next().unwrap()) >= thawed);
}
