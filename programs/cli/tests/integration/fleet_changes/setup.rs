//! `idgen store setup`, and the fleet that its address gives.

use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::Duration;
use std::{env, thread};

use idgen::Recipe;
use idgen::clock::{Clock, SystemClock};
use idgen_rig::{Postgres, Redis, wait_until};

use super::load::EndsLoad;
use super::machine::{Machine, Replica, assert_unique};
use super::servers::{every_shared, shared};
use crate::program::Run;

/// A process that had to wait would say so, and so would one with a warning about equal ids.
fn every_scheme_begins_at_once(address: &str) {
    let machine = Machine::new();
    let store =
        machine.setup(&format!("{address} --namespace orders --for twitter·--namespace·posts"));
    assert!(store.contains("outage=1h") && !store.contains("durable"), "{store}");
    let report = machine.ok(&format!("store check --strict --store {store}"));
    assert!(!report.contains("twitter"), "{report}");
    let own = ["twitter", "--namespace orders", "twitter --namespace posts"].map(String::from);
    let is_leased = |it: &Recipe| it.needs_node() && !it.scheme.has_ended(SystemClock.wall());
    let built_in = Recipe::built_in().filter(is_leased).map(|it| it.scheme.name.to_string());
    for (index, scheme) in own.into_iter().chain(built_in).enumerate() {
        let output = machine.command(&format!("generate {scheme} --store {store}")).run();
        let notes = &output.stderr;
        assert!(output.succeeded() && !notes.contains("wait"), "{scheme}, {store}: {notes}");
        assert!(index > 2 || notes.is_empty(), "{notes}");
    }
    machine.ok(&format!("sequence create orders --store {store}"));
}

#[test]
fn a_strict_check_passes_while_the_reserve_waits() {
    let machine = Machine::new();
    let store = machine.setup(&format!("sqlite:{}", machine.path("ids").display()));
    machine.ok(&format!("generate --store {store}"));
    machine.ok(&format!("store recover --none-missing --yes --store {store}"));

    let report = machine.ok(&format!("store check --strict --json --store {store}"));
    assert!(report.contains("not fully usable before"), "{report}");
}

#[test]
fn a_setup_prepares_a_new_file_of_sqlite() {
    let machine = Machine::new();
    let [new, other] = ["new", "other"].map(|it| format!("sqlite:{}", machine.path(it).display()));
    machine.refuses(&format!("generate --store {new}"), "correct the path");
    every_scheme_begins_at_once(&new);
    machine.init(&other);
}

#[test]
#[ignore = "needs servers: scripts/test stores"]
fn a_setup_prepares_each_kind_of_server() {
    every_shared().iter().for_each(|address| every_scheme_begins_at_once(address));
    let primary = Redis::start();
    let sentinel = Redis::sentinel(&format!("sentinel monitor ids 127.0.0.1 {} 1", primary.port));
    every_scheme_begins_at_once(&format!("redis+sentinel://127.0.0.1:{}/ids", sentinel.port));
}

#[test]
#[ignore = "needs MySQL: scripts/test mysql"]
fn a_setup_prepares_oracles_mysql() {
    every_scheme_begins_at_once(&shared("IDGEN_TEST_MYSQL"));
}

#[test]
#[ignore = "needs Kubernetes: scripts/test kubernetes"]
fn a_setup_prepares_kubernetes() {
    every_scheme_begins_at_once(&shared("IDGEN_TEST_KUBERNETES"));
}

#[test]
fn only_an_address_with_a_fleet_can_be_set_up_again() {
    let machine = Machine::new();
    let bare = machine.sqlite("store");
    let store = machine.setup(&format!("{bare}&nodes=32-511"));
    let again = machine.command(&format!("store setup {bare}")).run();
    assert_eq!((again.code, again.stdout), (1, format!("IDGEN_STORE='{store}'\n")));
    assert_eq!(machine.setup(&store), store);
    machine.refuses(&format!("store setup {}", store.replace("store?", "typo?")), "another place");
    let durable = store.replace("store?", "typo?durable=true&");
    machine.refuses(&format!("generate --store {durable}"), "&durable=true'`");
    std::fs::remove_file(machine.path("store")).unwrap();
    machine.refuses(&format!("store setup {store}"), "store recover");
    machine.refuses(&format!("sequence create orders --store {store}"), "store recover");
}

#[test]
fn a_used_store_gets_only_an_identity_and_a_reserve_can_be_declined() {
    let machine = Machine::new();
    let used = machine.sqlite("used");
    machine.ok(&format!("sequence create orders --first 1 --store {used}"));
    for arguments in [used, machine.sqlite("new") + " --no-reserve"] {
        let store = machine.setup(&arguments);
        assert!(store.contains("fleet=") && !store.contains("outage="), "{store}");
    }
}

#[test]
fn the_zone_of_each_machine_gets_a_warning() {
    let output =
        Machine::new().command("sequence create a --format {date}{n} --zone localtime").run();
    assert!(output.stderr.contains("differs between machines"));
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_fault_or_a_false_claim_refuses_a_setup_before_it_writes() {
    let (machine, redis) = (Machine::new(), Redis::start());
    let setup = format!("store setup {}", redis.address());
    machine.refuses(&format!("{setup} --durable"), "set appendfsync to always");
    redis.send("CONFIG SET maxmemory 1gb maxmemory-policy allkeys-lru");
    machine.refuses(&setup, "can evict");
    assert_eq!(redis.send("DBSIZE"), "0");
    redis.send("CONFIG SET maxmemory-policy noeviction");
    machine.warns(&setup, "set appendonly to yes");
}

#[derive(Clone, Copy)]
enum Event {
    Stop,
    Crash,
    Start,
    /// To a replica that has every number.
    Failover,
}

/// Three servers answer every request for ids, and sequences go on without an operator.
fn outlasts(address: &str, mut cause: impl FnMut(Event)) {
    let (machine, is_over) = (Machine::new(), AtomicBool::new(false));
    let store = machine.setup(&format!("{address} --durable"));
    let replicas =
        [(); 3].map(|()| Replica::start(&mut machine.serve(&format!("--store {store}"))));
    let reserves = || machine.ok(&format!("node list --json --store {store}"));
    wait_until("all have a reserve", || reserves().matches("seconds_left").count() == 6);
    let outage = env::var("IDGEN_TEST_OUTAGE_SECONDS").map_or(0, |it| it.parse().unwrap()).max(11);
    let mut numbers = Vec::new();
    let ids = thread::scope(|scope| {
        let ends = EndsLoad(&is_over);
        let load = |replica: &Replica| {
            let pauses = std::iter::repeat_with(|| SystemClock.wait(Duration::from_millis(100)));
            let requests = pauses.take_while(|()| !is_over.load(SeqCst));
            Vec::from_iter(requests.flat_map(|()| replica.ids().unwrap()))
        };
        let loads = replicas.each_ref().map(|replica| scope.spawn(move || load(replica)));
        for (event, seconds) in
            [(Event::Stop, 0), (Event::Crash, 0), (Event::Failover, 0), (Event::Crash, outage)]
        {
            cause(event);
            SystemClock.wait(Duration::from_secs(seconds));
            cause(Event::Start);
            // More than a buffer holds.
            for replica in replicas.iter().cycle().take(30) {
                wait_until("numbers come", || {
                    replica.numbers().map(|it| numbers.extend(it)).is_some()
                });
            }
        }
        drop(ends);
        loads.map(|load| load.join().unwrap()).concat()
    });
    assert_unique(&ids);
    assert_unique(&numbers);
}

/// Makes the server the standby of a copy of itself, and promotes it once it has streamed a write.
const FAILOVER: &str = r#"stop; cp -a data other
    pg_ctl -D other -l other.log -o "-h '' -k $PWD -p 1" start
    echo "primary_conninfo = 'host=$PWD port=1 user=idgen'" >>data/postgresql.auto.conf
    touch data/standby.signal; start
    psql -h "$PWD" -p 1 -c 'CREATE TABLE streamed ()'
    until psql -c 'SELECT FROM streamed'; do sleep 0.1; done
    pg_ctl -D other stop; pg_ctl promote"#;

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn a_fleet_outlasts_the_faults_of_postgres() {
    let postgres = Postgres::start();
    outlasts(&postgres.address(), |event| {
        postgres.run(match event {
            Event::Stop => "stop",
            Event::Crash => "crash",
            Event::Failover => FAILOVER,
            Event::Start => "pg_ctl status || start",
        });
    });
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_fleet_outlasts_the_faults_of_redis() {
    let mut redis = Redis::durable();
    outlasts(&redis.address(), |event| match event {
        Event::Stop => drop(redis.send("SHUTDOWN")),
        Event::Crash => redis.kill(),
        Event::Failover => {
            let replica = Redis::start();
            redis.send("CONFIG SET repl-diskless-sync-delay 0");
            replica.send(&format!("REPLICAOF 127.0.0.1 {}", redis.port));
            for (from, to) in [(&redis, &replica), (&replica, &redis)] {
                wait_until("the failover begins", || from.send("FAILOVER") == "OK");
                wait_until("the failover ends", || to.send("ROLE").starts_with("master"));
            }
        }
        Event::Start if redis.send("PING") == "PONG" => {}
        Event::Start => redis.restart(),
    });
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_setup_warns_if_it_cannot_see_whether_the_server_is_in_use() {
    let machine = Machine::new();
    let redis = Redis::start();
    let setup = format!("store setup {}", redis.address());
    let warning = "if processes already use it";
    assert!(!machine.command(&format!("{setup}?idgen=seen")).run().stderr.contains(warning));

    redis.send("ACL SETUSER default -scan");
    machine.ok(&format!("generate --namespace posts --store {}?window=2s", redis.address()));
    machine.warns(&format!("{setup}?window=2s"), warning);
}
