//! Fleets that move to another store.

use std::process::Stdio;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering::SeqCst};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use idgen::clock::{Clock, SystemClock};
use idgen_rig::{Fate, Proxy, Redis, wait_until};
use idgen_testkit::Deadline;
use serde_json::Value;

use super::load::{EndsLoad, Member, load};
use super::machine::{Machine, Process, Replica, assert_unique, millis_of, node_of, now, parsed};
use super::servers::{every_shared, shared};

#[test]
fn a_moved_folder_names_its_successor_and_a_follower_keeps_its_node_id() {
    let machine = Machine::new();
    let (folder, target) = (machine.folder(), machine.sqlite("target"));
    machine.ok("sequence create orders --first 500");
    let mut command = machine.command("generate -n 1000000000000 --node 7 --max-wait 60s");
    command.env("IDGEN_NEXT_STORE", &target);
    let (mut follower, stays) =
        (super::machine::Stream::start(command), machine.stream("--node 8"));
    let (line, began) = (format!("store move {folder} {target}"), now());
    assert!(machine.ok(&line).contains("snowflake: 2 records, 2 held"));
    assert!(stays.until_it_stops().1.contains("has moved to sqlite:"));
    for line in ["generate", "generate twitter", "sequence next orders", "sequence create new"] {
        machine.refuses(line, "moved");
    }
    wait_until("the follower goes on", || millis_of(follower.next().unwrap()) > began + 12_000);
    machine.refuses(&format!("generate --node 7 --store {target}"), "is held");
    assert_eq!(machine.ok(&format!("sequence next orders --store {target}")), "500\n");
    assert!(machine.ok(&line).contains("nothing has changed"));
    machine.refuses(&format!("store move {folder} {}", machine.sqlite("other")), "already");
}

#[test]
fn a_move_that_cannot_work_seals_nothing() {
    let machine = Machine::new();
    let (source, other) = (machine.sqlite("source"), machine.sqlite("other"));
    machine.refuses(&format!("store move {source} {other}"), "nothing to move");
    machine.ok(&format!("store init --namespace orders --store {source}"));
    machine.ok(&format!("store init twitter --namespace orders --store {other}"));
    machine.refuses(&format!("store move {source} {other}"), "namespace orders has twitter");
    machine.refuses(&format!("store move {source} {source}&cache=private"), "the same store");
    machine.refuses(&format!("store move {source} {}", machine.folder()), "address of a server");
    machine.ok(&format!("generate --namespace orders --store {source}"));
}

#[test]
#[ignore = "needs servers: scripts/test stores"]
fn a_fleet_moves_through_every_kind_of_server_and_back() {
    let machine = Machine::new();
    let mut from = machine.sqlite("first");
    let fleet = machine.init(&from).rsplit('&').next().unwrap().to_owned();
    machine.ok(&format!("store init lamport --store {from}"));
    machine.ok(&format!("generate --node 16 --block 2 --store {from}"));
    machine.ok(&format!("generate --node 7 --store {from}"));
    machine.ok(&format!("sequence create orders --stride odd --store {from}"));
    let (mut numbers, mut counts, servers) = (Vec::new(), Vec::new(), every_shared());
    for to in servers.iter().chain([&servers[3]]) {
        machine.ok(&format!("store move {from} {to}"));
        machine.refuses(&format!("generate --store {from}"), "is sealed");
        machine.refuses(&format!("sequence next orders --store {from}"), "is sealed");
        from = format!("{to}&{fleet}");
        numbers.extend(parsed(&machine.ok(&format!("sequence next orders --store {from}"))));
        counts.extend(parsed(&machine.ok(&format!("generate lamport --node 1 --store {from}"))));
    }
    assert_eq!(numbers, [1, 3, 5, 7, 9, 11]);
    assert!(counts.is_sorted_by(|one, next| one < next), "{counts:?}");
    let seven: Value = machine.ok(&format!("node show 7 --json --store {from}")).parse().unwrap();
    assert!(seven["mark"].as_u64() > Some(0), "{seven}");
}

/// Passes on to a server each request for which `is_open` holds. Returns its own address.
fn gate(server: &str, is_open: impl Fn() -> bool + Send + 'static) -> String {
    let proxy = Proxy::in_front_of(server);
    proxy.set_rule(move |chunk| if chunk.is_answer || is_open() { Fate::Pass } else { Fate::Lose });
    proxy.address().into()
}

/// The short form stops the move after every fifth request; `IDGEN_TEST_EVERY_REQUEST` after each.
#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_move_that_is_killed_after_any_request_can_be_run_again() {
    let (machine, redis, left) = (Machine::new(), Redis::start(), Arc::new(AtomicI64::new(0)));
    let (direct, counter) = (redis.address(), Arc::clone(&left));
    let gated = gate(&direct, move || counter.fetch_sub(1, SeqCst) > 0);
    let step = if std::env::var_os("IDGEN_TEST_EVERY_REQUEST").is_some() { 1 } else { 5 };
    for requests in (0..).step_by(step) {
        redis.send("FLUSHALL");
        let (source, target) = (format!("{direct}?idgen=old"), format!("{direct}?idgen=new"));
        machine.init(&source);
        machine.ok(&format!("sequence create orders --store {source}"));
        let mark = parsed(&machine.ok(&format!("generate --node 7 --store {source}")))[0] >> 22;
        let line = format!("store move {gated}?idgen=old {gated}?idgen=new");
        left.store(requests, SeqCst);
        let mut command = machine.command(&line);
        let mut mover =
            Process(command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap());
        let deadline = Deadline::start();
        while left.load(SeqCst) >= 0 && mover.0.try_wait().unwrap().is_none() {
            deadline.check();
            SystemClock.wait(Duration::from_millis(1));
        }
        let is_complete = mover.0.try_wait().unwrap().is_some_and(|status| status.success());
        drop(mover);

        let next = |store| machine.run(&format!("sequence next orders --store {store}"));
        let mut numbers: Vec<_> = [next(&source), next(&target)].into_iter().flatten().collect();
        assert!(numbers.len() < 2, "both stores grant after {requests} requests");
        machine.ok(&format!("store move {source} {target}"));
        numbers.push(next(&target).unwrap());
        assert_eq!(numbers, ["1\n", "2\n"][..numbers.len()], "after {requests} requests");
        let record = redis.send("HVALS new:snowflake");
        assert!(record.contains(&format!("0 {} ", mark + 1)), "after {requests}: {record}");
        if is_complete {
            return assert!(requests > 40, "the gate has counted only {requests} requests");
        }
    }
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_holder_keeps_its_node_id_if_the_move_is_killed_when_the_folder_has_forgotten_it() {
    let (machine, redis) = (Machine::new(), Redis::start());
    let (folder, target) = (machine.folder(), redis.address());
    let _holder = machine.stream("--node 7");
    let lock = machine.path("state/snowflake/node-7.lock");
    let is_locked = move || lock.exists();
    let line = format!("store move {folder} {}", gate(&target, is_locked.clone()));
    let mover = Process(machine.command(&line).stdout(Stdio::null()).spawn().unwrap());
    wait_until("the folder is fenced", || !is_locked());
    drop(mover);
    machine.ok(&format!("store move {folder} {target}"));
    machine.refuses(&format!("generate --node 7 --store {target}"), "is held");
}

/// Waits until each member has issued an id with this time, and more numbers than it can buffer.
fn all_go_on(members: &[Mutex<Member>], from: i128) {
    let counts: Vec<_> = members.iter().map(|it| it.lock().unwrap().numbers.len()).collect();
    for (member, count) in members.iter().zip(counts) {
        wait_until("every process goes on", || {
            let member = member.lock().unwrap();
            member.ids.last().is_some_and(|&id| millis_of(id) >= from)
                && member.numbers.len() > count + 60
        });
    }
}

#[test]
#[ignore = "needs servers: scripts/test stores"]
fn twenty_processes_move_from_a_folder_to_redis_and_on_to_postgres() {
    let (machine, mut redis) = (Machine::new(), Redis::start());
    let stores = [machine.folder(), redis.address(), shared("IDGEN_TEST_POSTGRES")];
    let members: Vec<Mutex<Member>> = (0..20).map(|_| Mutex::default()).collect();
    let restart = |member: &Mutex<Member>, step: usize| {
        member.lock().unwrap().replica = None;
        let mut command =
            machine.serve(&format!("{} {}", ["--state", "--store"][step], stores[step]));
        let replica = Replica::start(command.env("IDGEN_NEXT_STORE", &stores[step + 1]));
        member.lock().unwrap().replica = Some(replica);
    };
    let node = |member: &Mutex<Member>| node_of(*member.lock().unwrap().ids.last().unwrap());
    let is_over = AtomicBool::new(false);
    thread::scope(|scope| {
        let _ends_load = EndsLoad(&is_over);
        members.iter().for_each(|member| drop(scope.spawn(|| load(member, &is_over, true))));
        for step in 0..2 {
            members.iter().for_each(|member| restart(member, step));
            all_go_on(&members, now());
            let (killed, survivors) = members.split_at(6);
            let nodes: Vec<_> = survivors.iter().map(node).collect();
            let (line, began) =
                (format!("store move {} {}", stores[step], stores[step + 1]), now());
            // The move is killed later each time, and a process with it.
            for (member, round) in killed.iter().zip(1..) {
                let mover = Process(machine.command(&line).stdout(Stdio::null()).spawn().unwrap());
                SystemClock.wait(Duration::from_millis(40 * round));
                restart(member, step);
                drop(mover);
            }
            machine.ok(&line);
            all_go_on(&members, began + 12_000);
            assert_eq!(survivors.iter().map(node).collect::<Vec<_>>(), nodes);
        }
        // The source forgets its seal. No process returns, and a restarted one finds the target.
        redis.restart();
        restart(&members[0], 1);
        all_go_on(&members, now() + 6_000);
        assert_eq!(redis.send("DBSIZE"), "0");
    });
    let members: Vec<_> = members.into_iter().map(|it| it.into_inner().unwrap()).collect();
    let ids: Vec<_> = members.iter().flat_map(|it| it.ids.clone()).collect();
    let numbers: Vec<_> = members.iter().flat_map(|it| it.numbers.clone()).collect();
    println!("{} ids and {} numbers", ids.len(), numbers.len());
    assert_unique(&ids);
    assert_unique(&numbers);
}
