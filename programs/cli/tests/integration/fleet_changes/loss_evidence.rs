//! Evidence that overrules `durable=true` or an operator's answer, and what a recovery costs.

mod restarts;
mod timelines;

use std::collections::BTreeMap;

use idgen_rig::{MySql, Postgres, Redis, wait_until};

use super::machine::{Machine, Replica, assert_unique, parsed};
use crate::program::Run;

/// Sets a store up with the sequence `orders`. Returns the flag that selects it.
fn set_up(machine: &Machine, arguments: &str) -> String {
    let store = format!("--store {}", machine.setup(arguments));
    machine.ok(&format!("sequence create orders {store}"));
    store
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn a_point_in_time_recovery_overrules_durable() {
    let (machine, postgres) = (Machine::new(), Postgres::start());
    let store = set_up(&machine, &format!("{} --durable", postgres.address()));
    postgres.run("pg_basebackup -D backup -c fast --no-sync");
    postgres.run("psql -c \"SELECT pg_create_restore_point('before')\"");
    machine.ok(&format!("sequence next orders -n 100 {store}"));
    postgres.run(
        "crash; mv data lost; mv backup data; touch data/recovery.signal
         printf '%s\\n' \"restore_command = 'cp ../lost/pg_wal/%f %p'\" \\
             'recovery_target_name = before' 'recovery_target_action = promote' \\
             >data/postgresql.auto.conf
         start; until psql -c 'SELECT pg_current_wal_lsn()'; do sleep 0.1; done",
    );
    let next = format!("sequence next orders {store}");
    machine.refuses(&next, "point in time");
    postgres.run("crash; start");
    machine.refuses(&next, "point in time");

    // A standby that is promoted from an archive looks the same, so the server is no proven copy.
    let renamed = store.replace("127.0.0.1", "localhost");
    let recover = "store recover --issued orders=100 --all-stopped --none-missing --yes";
    machine.ok(&format!("{recover} {renamed} --from {} --same-server", postgres.address()));
    assert_eq!(machine.ok(&next), "101\n");
    postgres.run("crash; start");
    assert_eq!(machine.ok(&next), "102\n");
}

fn make_safe(redis: &Redis) {
    assert_eq!(redis.send("CONFIG SET appendonly yes appendfsync always"), "OK");
}

/// Makes a Redis durable until its next start, and then loses 100 numbers.
fn lose_the_settings(machine: &Machine, redis: &mut Redis) -> String {
    make_safe(redis);
    let store = set_up(machine, &format!("{} --durable", redis.address()));
    machine.ok(&format!("sequence create idle {store}"));
    redis.send("SAVE");
    machine.ok(&format!("sequence next orders -n 100 {store}"));
    redis.restart();
    store
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn settings_that_are_no_longer_safe_overrule_durable() {
    let (machine, mut redis) = (Machine::new(), Redis::start());
    let store = lose_the_settings(&machine, &mut redis);
    machine.refuses(&format!("sequence next orders {store}"), "settings that can lose writes");
    make_safe(&redis);
    for line in ["next orders", "next idle"] {
        machine.refuses(&format!("sequence {line} {store}"), "settings that can lose writes");
    }
    let answers = "--issued orders=100 --issued idle=0 --all-stopped --none-missing";
    machine.ok(&format!("store recover {answers} --yes {store}"));
    assert_eq!(machine.ok(&format!("sequence next orders {store}")), "101\n");
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_process_that_only_makes_ids_records_unsafe_settings() {
    let (machine, mut redis) = (Machine::new(), Redis::start());
    let store = lose_the_settings(&machine, &mut redis);
    let before = losses(&redis);
    let _replica = Replica::start(&mut machine.serve(&store));
    wait_until("the loss is recorded", || losses(&redis)["snowflake"] != before["snowflake"]);
    make_safe(&redis);
    machine.refuses(&format!("sequence next idle {store}"), "settings that can lose writes");
    // Nothing proves that writes are missing.
    machine.ok(&format!("store recover --nothing-was-lost --yes {store}"));
    assert_eq!(machine.ok(&format!("sequence next idle {store}")), "1\n");
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn no_number_is_issued_under_unsafe_settings_so_a_crash_repeats_none() {
    let (machine, mut redis) = (Machine::new(), Redis::durable());
    let store = set_up(&machine, &format!("{} --durable", redis.address()));
    let next = format!("sequence next orders {store}");
    assert_eq!(machine.ok(&next), "1\n");

    redis.send("CONFIG SET appendonly no");
    machine.refuses(&next, "settings that can lose writes");
    machine.ok(&format!("generate {store}"));

    redis.restart();
    wait_until("Redis has loaded its log", || redis.send("PING") == "PONG");
    assert_eq!(machine.ok(&next), "2\n");
}

#[test]
#[ignore = "needs MariaDB: scripts/test stores"]
fn mariadb_is_safe_if_it_flushes_twice_and_refused_if_it_stops_flushing() {
    let (machine, mut mariadb) = (Machine::new(), MySql::mariadb(&["--skip-log-bin"]));
    let store = set_up(&machine, &format!("{} --durable", mariadb.empty_database("shop")));
    let next = format!("sequence next orders {store}");
    machine.ok(&next);
    mariadb.restart(&[]);
    mariadb.execute("SET GLOBAL innodb_flush_log_at_trx_commit = 3");
    assert_eq!(machine.ok(&next), "2\n");
    machine.ok(&format!("store check {store}"));
    machine.ok(&format!("store setup {}", store.trim_start_matches("--store ")));
    mariadb.execute("SET GLOBAL innodb_flush_log_at_trx_commit = 2");
    machine.refuses(&next, "settings that can lose writes");
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn all_stopped_is_refused_while_a_process_runs() {
    let (machine, mut redis) = (Machine::new(), Redis::start());
    let store = set_up(&machine, &redis.address());
    let replica = Replica::start(&mut machine.serve(&format!("--always-renew {store}")));
    wait_until("ids come", || replica.ids().is_some());
    redis.send("SAVE");
    let mut numbers = replica.numbers().unwrap();
    redis.restart();
    let recover = format!("store recover --issued orders=5 --none-missing --yes {store}");
    machine.refuses(&format!("{recover} --all-stopped"), "not all processes are stopped");
    machine.refuses(&format!("sequence next orders {store}"), "is stopped");
    machine.ok(&recover);
    numbers.extend(parsed(&machine.ok(&format!("sequence next orders -n 100 {store}"))));
    for _ in 0..10 {
        wait_until("numbers come", || replica.numbers().map(|new| numbers.extend(new)).is_some());
    }
    assert_unique(&numbers);
}

#[test]
fn all_stopped_is_accepted_after_a_kill() {
    let machine = Machine::new();
    machine.ok("sequence create orders");
    let recover = "store recover --issued orders=7 --all-stopped --none-missing --yes";
    let holder = machine.stream("snowflake");
    machine.refuses(recover, "not all processes are stopped");
    drop(holder);
    machine.ok(recover);
    assert_eq!(machine.ok("sequence next orders"), "8\n");
}

#[test]
#[ignore = "waits for a heartbeat: scripts/test stores"]
fn the_record_of_a_killed_process_refuses_nothing() {
    let machine = Machine::new();
    let store = set_up(&machine, &machine.sqlite("store"));
    drop(machine.stream(&store));
    let recover =
        format!("store recover --issued orders=7 --all-stopped --none-missing --yes {store}");
    machine.warns(&recover, "watches for up to 25 s");
    assert_eq!(machine.ok(&format!("sequence next orders {store}")), "8\n");
}

#[test]
fn an_answer_below_the_stored_number_gets_a_warning() {
    let machine = Machine::new();
    machine.ok("sequence create orders --first 40001");
    let recover = |issued| {
        format!("store recover --issued orders={issued} --all-stopped --none-missing --yes")
    };
    machine.warns(&recover(4_821), "up to 40000, but you answered 4821");
    let output = machine.command(&recover(48_213)).run();
    assert!(output.succeeded() && output.stderr.is_empty(), "{output:?}");
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_bare_resume_asks_a_terminal() {
    let (machine, mut redis) = (Machine::new(), Redis::start());
    let store = set_up(&machine, &redis.address());
    redis.send("SAVE");
    redis.restart();
    let resume = format!("sequence resume {store}");
    assert!(!machine.on_terminal(&resume, "\n"));
    machine.refuses(&format!("sequence next orders {store}"), "is stopped");
    assert!(machine.on_terminal(&resume, "y\n"));
    machine.ok(&format!("sequence next orders {store}"));
}

#[test]
fn a_recovery_shows_what_its_skip_costs() {
    let machine = Machine::new();
    machine.ok("sequence create orders");
    machine.ok("sequence create bills --format B-{year}-{n:05} --per year --zone UTC");
    let recover = "store recover --issued orders=48213 --issued bills=60010 --none-missing";
    let plan = machine.command(recover).run().stdout;
    for words in [
        "orders continues at 2433918",
        "with --all-stopped, orders would continue at 48214",
        "with --all-stopped, bills would continue at 60011",
    ] {
        assert!(plan.contains(words), "{plan}");
    }
    machine.refuses(&format!("{recover} --all-stopped"), "nothing has changed");
    machine.warns(&format!("{recover} --yes"), "121021, which has more digits than its format");
    machine.warns("sequence set bills 1000000", "its formatted numbers get longer");
}

/// When each namespace that is in use has last recorded a loss, by its name.
fn losses(redis: &Redis) -> BTreeMap<String, String> {
    let keys = redis.send("KEYS idgen:snowflake*");
    let seen = |key: &str| {
        let incarnation = redis.send(&format!("HGET {key} incarnation"));
        (key.replace("idgen:", ""), incarnation.split(' ').next_back().unwrap().into())
    };
    keys.lines().map(seen).collect()
}

/// `lose` makes the server lose writes while a replica runs, or before it starts.
fn waits_once(is_running: bool, lose: impl FnOnce(&mut Redis)) {
    let (machine, mut redis) = (Machine::new(), Redis::start());
    let store = set_up(&machine, &format!("{}?window=1s", redis.address()));
    redis.send("SAVE");
    let start = || Replica::start(&mut machine.serve(&format!("--always-renew {store}")));
    let running = is_running.then(start);
    if let Some(replica) = &running {
        wait_until("both come", || replica.ids().is_some() && replica.numbers().is_some());
    }
    let before = losses(&redis);
    assert_eq!(before.len(), 2, "the usual namespace and the reserve");
    lose(&mut redis);
    let replica = running.unwrap_or_else(start);
    wait_until("ids have waited", || {
        let now = losses(&redis);
        before.iter().all(|(name, old)| now.get(name).is_some_and(|new| new != old))
            && replica.ids().is_some()
    });
    wait_until("numbers stop", || replica.numbers().is_none());

    let waited = losses(&redis);
    let recover = format!("store recover --issued orders=900·--plain --none-missing --yes {store}");
    machine.ok(&recover);
    assert_eq!(losses(&redis), waited);

    // This may be about a restore without a trace.
    machine.ok(&recover);
    assert!(losses(&redis).iter().all(|(name, seen)| *seen != waited[name]));
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn one_loss_causes_one_wait() {
    std::thread::scope(|scope| {
        scope.spawn(|| waits_once(false, Redis::restart));
        scope.spawn(|| waits_once(true, Redis::restart));
        scope.spawn(|| waits_once(true, |redis| drop(redis.send("FLUSHALL"))));
    });
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_restore_that_only_a_sequence_notices_gets_its_wait_from_the_recovery() {
    let (machine, redis) = (Machine::new(), Redis::start());
    let store = set_up(&machine, &redis.address());
    redis.send("COPY idgen:sequences.d backup");
    let replica = Replica::start(&mut machine.serve(&store));
    wait_until("numbers come", || replica.numbers().is_some());
    redis.send("COPY backup idgen:sequences.d REPLACE");
    wait_until("numbers stop", || replica.numbers().is_none());
    let before = losses(&redis);
    machine.ok(&format!("store recover --issued orders=900 --none-missing --yes {store}"));
    assert!(losses(&redis).iter().all(|(name, seen)| *seen != before[name]));
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_restart_of_a_primary_with_a_replica_is_no_failover() {
    let (machine, mut redis) = (Machine::new(), Redis::start());
    let store = set_up(&machine, &redis.address());
    let _replica = redis.lagging_replica();
    machine.ok(&format!("sequence next orders -n 3 {store}"));
    redis.send("SHUTDOWN SAVE");
    redis.restart();
    assert!(!redis.send("INFO").contains("master_replid2:0000"), "the test would show nothing");
    machine.ok(&format!("store recover --nothing-was-lost --yes {store}"));
    assert_eq!(machine.ok(&format!("sequence next orders {store}")), "4\n");
}
