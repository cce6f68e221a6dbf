//! Fleets that change their configuration by vote.

use std::net::UdpSocket;
use std::process::Stdio;
use std::sync::Mutex;
use std::sync::atomic::AtomicBool;
use std::{fs, thread};

use idgen::snowflake::Snowflake;
use idgen::succession::Succession;
use idgen::{AnyIds, Ids};
use idgen_rig::{Redis, wait_until};
use rustix::process::Signal;
use serde_json::Value;

use super::load::{EndsLoad, Member, load};
use super::machine::{Machine, Replica, assert_unique, millis_of, now, parsed};
use super::servers::{every_shared, shared};
use crate::program::{Ended, Run};

fn status(machine: &Machine, store: &str) -> Value {
    machine.ok(&format!("fleet status --json {store}")).parse().unwrap()
}

/// How many holders have this answer.
fn count(status: &Value, key: &str, answer: bool) -> usize {
    status["holders"].as_array().unwrap().iter().filter(|it| it[key] == answer).count()
}

/// Both layouts, from the file `next.toml` that the command writes.
fn layouts(machine: &Machine, store: &str) -> Succession {
    let file = machine.path("next.toml");
    machine.ok(&format!("fleet status --write {} {store}", file.display()));
    idgen::config::read_config(&fs::read_to_string(file).unwrap()).unwrap().succession.unwrap()
}

fn is_new(both: &Succession, id: u64) -> bool {
    both.successor_ids().contains(&id.into())
}

/// The vote knows nothing of the file's node id, as if an earlier release had committed it.
#[test]
fn the_written_file_lacks_the_settings_that_the_voted_layout_cannot_take() {
    let machine = Machine::new();
    let old = machine.path("old.toml");
    let scheme = "[scheme]\nname = 'orders'\nlike = 'snowflake'\n";
    fs::write(&old, scheme).unwrap();
    let flags = format!("--config {}", old.display());
    machine.ok(&format!("generate {flags}"));
    machine.ok(&format!("fleet propose --new-layout 49:8:6 --in 1h {flags}"));
    let settings = "[generator]\nnode = 512\nblock-bits = 9\nspread = true\nmax-wait = '3s'\n";
    fs::write(&old, format!("{scheme}{settings}")).unwrap();
    let next = machine.path("next.toml");
    let line = format!("fleet status --write {} {flags}", next.display());
    machine.warns(&line, "the file omits node");
    let kept = idgen::config::read_config(&fs::read_to_string(next).unwrap()).unwrap().settings;
    assert_eq!((kept.node, kept.block_bits, kept.spread), (None, 0, false));
    assert_eq!(kept.max_wait, Some(std::time::Duration::from_secs(3)));
}

/// A replica, a handle and the command follow a new layout and window. `store` is a flag and a place.
fn all_follow(store: &str) {
    let (machine, (flag, place)) = (Machine::new(), store.split_once(' ').unwrap());
    if flag == "--store" {
        machine.init(place);
    }
    let replica = Replica::start(&mut machine.serve(&format!("--always-renew {store}")));
    let handle = AnyIds::open("snowflake", place).unwrap();
    wait_until("the replica is ready", || replica.ids().is_some());
    let first = handle.generate().unwrap();
    let line = format!("fleet propose --new-layout 43:10:10 --window 2s --in 40s {store}");
    let result = machine.ok(&line);
    assert!(result.contains("committed: 2 of 2 holders can follow"), "{result}");
    let both = layouts(&machine, store);
    let file = machine.path("next.toml").display().to_string();
    machine.refuses(&format!("generate --config {file} {store}"), &both.change().to_string());
    wait_until("the replica follows", || replica.ids().is_some_and(|ids| is_new(&both, ids[0])));
    wait_until("the handle follows", || {
        handle.generate().is_ok_and(|id| id.scheme() != first.scheme())
    });

    let id = handle.generate().unwrap();
    assert!(id.time() >= Some(both.change()) && id.time().unwrap().as_millis() <= now() + 1_000);
    assert_eq!(handle.parse(&first.to_string()), Ok(first));
    assert_eq!(handle.parse(&id.to_string()), Ok(id));
    for flags in [store.to_owned(), format!("--config {file} {store}")] {
        assert!(is_new(&both, parsed(&machine.ok(&format!("generate {flags}")))[0]), "{flags}");
    }
    wait_until("both have applied it", || count(&status(&machine, store), "settled", false) == 2);
    assert!(machine.ok(&format!("node list {store}")).matches("process").count() >= 2);
    let inspected = replica.page(&format!("/v1/inspect?id={id}")).unwrap();
    assert!(inspected.contains(&id.time().unwrap().to_string()), "{inspected}");
    let gauge = "idgen_configuration_unsettled{generator=\"snowflake\"} 1";
    assert!(replica.page("/metrics").unwrap().contains(gauge));
    machine.refuses(&format!("fleet abort {store}"), "is already in use");

    if flag == "--store" {
        let target = machine.sqlite("target");
        machine.ok(&format!("store move {place} {target}"));
        assert_eq!(status(&machine, &format!("--store {target}"))["configuration"]["number"], 1);
    }
}

#[test]
#[ignore = "needs servers: scripts/test stores"]
fn a_change_works_on_every_store() {
    let host = Machine::new();
    let servers = every_shared().into_iter().chain([host.sqlite("store")]);
    let stores =
        servers.map(|it| format!("--store {it}")).chain([format!("--state {}", host.folder())]);
    thread::scope(|scope| stores.for_each(|store| drop(scope.spawn(move || all_follow(&store)))));
}

#[test]
#[ignore = "needs a server: scripts/test --thorough mysql"]
fn a_change_works_on_oracles_mysql() {
    all_follow(&format!("--store {}", shared("IDGEN_TEST_MYSQL")));
}

#[test]
#[ignore = "needs a server: scripts/test --thorough kubernetes"]
fn a_change_works_on_kubernetes() {
    all_follow(&format!("--store {}", shared("IDGEN_TEST_KUBERNETES")));
}

#[test]
#[ignore = "waits for a fence: scripts/test stores"]
fn gossip_and_the_old_name_work_through_a_change_and_its_deployment() {
    let (machine, elsewhere) = (Machine::new(), Machine::new());
    let seed = UdpSocket::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let (store, gossip) = (format!("--state {}", machine.folder()), format!("--gossip {seed}"));
    let serve = |machine: &Machine, flags: &str| {
        let replica =
            Replica::start(&mut machine.serve(&format!("--always-renew {gossip} {flags}")));
        wait_until("the replica is ready", || replica.ids().is_some());
        replica
    };
    let witness = serve(&machine, &format!("--gossip-listen {seed} --node 7 {store}"));
    let follower = serve(&machine, &format!("--gossip-listen 0 {store}"));
    machine.ok(&format!("fleet propose --new-layout 43:10:10 --window 3s --in 20s {store}"));
    let both = layouts(&machine, &store);
    wait_until("the other member's rate is known in the new namespace", || {
        follower.ids();
        let status: Value = witness.page("/v1/status").unwrap().parse().unwrap();
        let members = status["gossip"]["members"].as_array().unwrap().clone();
        members.iter().flat_map(|it| it["holdings"].as_array().unwrap()).any(|holding| {
            holding["namespace"] == both.successor().name.as_str()
                && holding["rate"].as_u64() > Some(0)
        })
    });
    let has = |replica: &Replica, line: &str| replica.page("/metrics").unwrap().contains(line);
    assert!(has(&witness, "idgen_gossip_conflicts_total 0"));

    drop(follower);
    let file = format!("--gossip-listen 0 --generator {}", machine.path("next.toml").display());
    let deployed = serve(&machine, &format!("{file} --window 3s {store}"));
    let id = deployed.page("/v1/ids/snowflake?format=text").unwrap();
    assert!(is_new(&both, parsed(&id)[0]));
    assert!(has(&deployed, "idgen_configuration_unsettled{generator=\"snowflake\"} 0"));
    elsewhere.refuses(&format!("serve --listen 0 {gossip} {file} --node 7"), "node id 7");
    wait_until("the witness reports it", || has(&witness, "idgen_gossip_conflicts_total 1"));

    machine.ok(&format!("fleet propose --new-layout 44:10:9 --in 20s {store}"));
    let file = machine.path("next.toml").display().to_string();
    machine.refuses(&format!("fleet status --write {file} {store}"), "choose another file");
    let oldest = format!("/v1/inspect?namespace=snowflake&id={}", both.predecessor().last_id);
    assert!(deployed.page(&oldest).is_some());
    wait_until("the oldest ids are refused", || deployed.page(&oldest).is_none());
}

#[test]
fn a_holder_that_cannot_follow_is_named_and_nothing_changes() {
    let machine = Machine::new();
    machine.refuses("fleet propose --nodes 0-9", "no records");
    machine.refuses("fleet status", "no records");
    assert_eq!(machine.command("fleet propose --window 2h").run().code, 2);
    let replica = Replica::start(&mut machine.serve("--always-renew --node 700"));
    wait_until("the replica is ready", || replica.ids().is_some());
    let line = "fleet propose --new-layout 43:8:12 --leave-behind";
    machine.refuses(line, "stops at the change: its fixed node id 700 is not in 0..=255");
    assert_eq!(status(&machine, "--color never")["next"]["stage"], "aborted");
    assert!(machine.ok("fleet propose --nodes 512-1023 --in 1h").contains("committed"));
    machine.refuses("fleet propose --nodes all", "another change is under way");
    assert!(machine.ok("fleet abort").contains("snowflake continues unchanged"));
    assert!(replica.ids().is_some());
}

/// Nineteen replicas, and this process with a layout that is compiled in.
#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn twenty_processes_change_their_layout_through_kills_a_pause_and_a_failover() {
    let (machine, mut redis) = (Machine::new(), Redis::start());
    let address = machine.init(&redis.address());
    let store = format!("--store {address}");
    let members: Vec<Mutex<Member>> = (0..19).map(|_| Mutex::default()).collect();
    let restart = |member: &Mutex<Member>| {
        member.lock().unwrap().replica = None;
        let replica = Replica::start(&mut machine.serve(&store));
        member.lock().unwrap().replica = Some(replica);
    };
    let all_issue = |members: &[Mutex<Member>], is_wanted: &dyn Fn(u64) -> bool| {
        let issues =
            |it: &Mutex<Member>| it.lock().unwrap().ids.last().is_some_and(|&id| is_wanted(id));
        wait_until("every process goes on", || members.iter().all(issues));
    };
    let signal = |signal| members[0].lock().unwrap().replica.as_ref().unwrap().signal(signal);
    let (compiled, mut own) = (Ids::<Snowflake>::open(&address).unwrap(), Vec::new());
    let (began, is_over) = (now(), AtomicBool::new(false));
    let both = thread::scope(|scope| {
        let _ends_load = EndsLoad(&is_over);
        members.iter().for_each(|member| drop(scope.spawn(|| load(member, &is_over, false))));
        members.iter().for_each(restart);
        all_issue(&members, &|_| true);
        // The replica gets neither the proposal nor the ballots.
        let replica = redis.lagging_replica();
        signal(Signal::STOP);
        let _continues = Continues(&signal);
        let line = format!(
            "fleet propose --new-layout 43:10:10 --in 60s --wait 25s --leave-behind {store}"
        );
        let operator = machine.command(&line).stdout(Stdio::piped()).spawn().unwrap();
        wait_until("a majority has voted", || count(&status(&machine, &store), "vote", true) > 10);
        redis.fail_over(replica);
        members[1..3].iter().for_each(restart);
        let result = Ended::wait_for(operator).stdout;
        println!("{result}");
        assert!(
            result.contains("committed")
                && result.contains("stops at the change: its layout is compiled in")
        );

        let both = layouts(&machine, &store);
        members[3..5].iter().for_each(restart);
        wait_until("the change has come", || {
            own.extend(compiled.generate().map(|id| id.word()));
            now() > both.change().as_millis()
        });
        members[5..7].iter().for_each(restart);
        all_issue(&members[1..], &|id| is_new(&both, id));
        signal(Signal::CONT);
        all_issue(&members, &|id| is_new(&both, id));
        both
    });
    wait_until("the other is told why", || {
        compiled.generate().is_err_and(|error| error.to_string().contains("configuration 1 begins"))
    });
    own.extend(members.into_iter().flat_map(|it| it.into_inner().unwrap().ids));
    assert_unique(&own);
    let (new, old): (Vec<u64>, Vec<u64>) = own.iter().partition(|&&id| is_new(&both, id));
    let (fence, ended) = (both.change().as_millis(), now() + 1_000);
    println!("{} old and {} new ids", old.len(), new.len());
    assert!(old.iter().all(|&id| (began - 1_000..fence).contains(&millis_of(id))));
    assert!(
        new.iter().all(|&id| (fence..ended).contains(&both.time(id.into()).unwrap().as_millis()))
    );
    assert!(old.iter().max() < new.iter().min());
}

/// Wakes the paused process when it is dropped. Otherwise its load would never end after a panic.
struct Continues<'a>(&'a dyn Fn(Signal));

impl Drop for Continues<'_> {
    fn drop(&mut self) {
        self.0(Signal::CONT);
    }
}
