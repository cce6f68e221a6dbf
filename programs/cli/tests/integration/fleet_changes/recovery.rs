//! `idgen store recover` after each kind of loss, while a process keeps running.

use std::fs;

use idgen_rig::{Postgres, Redis, wait_until};
use rustix::process::Signal;

use super::machine::{Machine, Replica, assert_unique, millis_of, now, parsed};
use super::servers::every_shared;
use crate::program::Run;

/// `back_up` returns the function that takes the store back to that moment. `declared` says, after a
/// space, what has become of the old server.
fn recovers<F: FnOnce()>(arguments: &str, declared: &str, back_up: impl FnOnce() -> F) {
    let machine = Machine::new();
    let store = format!("--store {}", machine.setup(arguments));
    machine.ok(&format!("sequence create orders --stride odd {store}"));
    let lose = back_up();
    let dated = format!("--format·B-{{date}}-{{n}}·--zone·{}", idgen_rig::zone_at_noon());
    machine.ok(&format!("sequence create bills {} {store}", dated.replace('·', " ")));
    let bills = machine.ok(&format!("sequence next bills -n 3 {store}"));
    let replica = Replica::start(&mut machine.serve(&store));
    let (mut numbers, mut ids) = (Vec::new(), Vec::new());
    wait_until("ids come", || replica.ids().map(|new| ids.extend(new)).is_some());
    wait_until("numbers come", || replica.numbers().map(|new| numbers.extend(new)).is_some());
    // The process notices the loss only after the recovery, and has a buffer until then.
    replica.signal(Signal::STOP);
    lose();
    let (lost_at, greatest) = (now(), numbers[4]);
    let recover = format!(
        "store recover {store}{declared} --none-missing --issued orders={greatest}·--plain·--stride·odd"
    );
    machine.refuses(&format!("{recover} --issued bills=3 --yes"), "flags of its kind");
    let recover = format!("{recover} --issued bills=3·{dated}");
    machine.refuses(&recover, "add --yes");
    machine.ok(&format!("{recover} --yes"));
    numbers.extend(parsed(&machine.ok(&format!("sequence next orders -n 50 {store}"))));
    machine.ok(&format!("{recover} --yes"));
    replica.signal(Signal::CONT);
    let id = parsed(&machine.ok(&format!("generate {store}")))[0];
    assert!(millis_of(id) >= lost_at + 11_000);
    for _ in 0..20 {
        wait_until("numbers come", || replica.numbers().map(|new| numbers.extend(new)).is_some());
        wait_until("ids come", || replica.ids().map(|new| ids.extend(new)).is_some());
    }
    assert_unique(&ids);
    assert_unique(&numbers);
    assert!(numbers.iter().all(|number| number % 2 == 1));
    assert!(!bills.contains(&machine.ok(&format!("sequence next bills {store}"))));
    machine.ok(&format!("sequence create new {store}"));
    machine.ok(&format!("store check {store}"));
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn an_emptied_store() {
    let redis = &mut Redis::start();
    recovers(&format!("{}?nodes=32-63", redis.address()), "", || || redis.restart());
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_failover_that_lost_writes() {
    let redis = &mut Redis::start();
    recovers(&redis.address(), " --moved-here", || {
        let replica = redis.lagging_replica();
        || redis.fail_over(replica)
    });
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn a_restored_dump() {
    let postgres = Postgres::start();
    recovers(&postgres.address(), "", || {
        postgres.run("pg_dump --clean >dump");
        || postgres.run("crash; start; psql -f dump")
    });
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn restored_files_that_leave_no_trace() {
    let postgres = Postgres::start();
    recovers(&format!("{} --durable", postgres.address()), "", || {
        postgres.run("stop; cp -a data copy; start");
        || postgres.run("crash; rm -r data; mv copy data; start")
    });
}

#[test]
#[ignore = "needs servers: scripts/test stores"]
fn a_second_name_is_recognised_on_every_kind_of_server() {
    for url in every_shared() {
        let machine = Machine::new();
        let store = machine.setup(&url);
        let renamed = store.replace("127.0.0.1", "localhost");
        let recover = format!("store recover --yes --store {renamed}");

        machine.refuses(&format!("{recover} --nothing-was-lost"), "--from ADDRESS");
        machine.refuses(&format!("{recover} --new-fleet --from {store}"), "the original itself");
        let done = machine.ok(&format!("{recover} --nothing-was-lost --from {store}"));
        assert!(done.contains("leads to this very store"), "{done}");
        machine.ok(&format!("sequence create orders --store {store}"));
    }
}

#[test]
fn a_recovery_guesses_no_number_and_keeps_what_the_store_knows() {
    let machine = Machine::new();
    machine.ok("sequence create orders --stride even --limit 5000");
    machine.ok("sequence create codes --cycle 1..99 --reuse-after 1h");
    machine
        .refuses("store recover --yes", "greatest issued number of: orders?\n    --issued NAME=N");
    machine.refuses("store recover --yes --issued orders=100", "--all-stopped");
    assert_eq!(machine.ok("sequence next codes"), "1\n", "a refused recovery has written");
    let recover = "store recover --yes --issued orders=100 --all-stopped";
    let done = machine.command(recover).run().exits(1).stdout;
    assert!(done.contains("orders continues at 102 (plain, stride 2/2, limit 5000)"), "{done}");
    machine.refuses("sequence next codes", "too few free numbers");
    machine.refuses("sequence create unnamed", "store recover");
}

#[test]
fn a_recovery_restores_newer_terms_but_widens_no_range() {
    let machine = Machine::new();
    let store = machine.setup(&format!("{}&nodes=0-511 --no-reserve", machine.sqlite("store")));
    machine.refuses(
        &format!("store recover --yes --store {}", store.replace("-511", "-999")),
        "store range",
    );
    let newer = store.replace("-511", "-255&outage=1h");
    machine.ok(&format!("store recover --yes --none-missing --store {newer}"));
    machine.ok(&format!("store check --strict --store {newer}"));
}

#[test]
fn a_terminal_is_asked_for_everything() {
    let machine = Machine::new();
    let store = format!("--store {}", machine.setup(&machine.sqlite("store")));
    fs::remove_file(machine.path("store")).unwrap();
    let recover = |typed: &str| machine.on_terminal(&format!("store recover {store}"), typed);
    assert!(!recover("orders\n41 --plain\n\ny\nn\n"));
    machine.refuses(&format!("generate {store}"), "has no record of the fleet");
    assert!(recover("orders\nmany\n41\n41 --plain\n\ny\ny\n"));
    assert_eq!(machine.ok(&format!("sequence next orders {store}")), "42\n");
}

#[test]
fn an_exhausted_sequence_stays_so_and_the_others_continue() {
    let dated = format!("--format B{{date}}-{{n}} --zone {}", idgen_rig::zone_at_noon());
    for (kind, count, last) in
        [("--first 1", 6, 6), ("--ordered", 6, 6), ("--stride odd", 3, 5), (&dated, 6, 6)]
    {
        let machine = Machine::new();
        machine.ok("sequence create orders");
        machine.ok(&format!("sequence create seats --limit 6 {kind}"));
        machine.ok(&format!("sequence next seats -n {count}"));
        let recover = "store recover --yes --none-missing --issued orders=9 --issued seats";
        machine.refuses(&format!("{recover}=60 --all-stopped"), "tip: correct the answer, or add");

        for flags in ["", " --all-stopped"] {
            let records = idgen::sequence::FileSequences::new(machine.folder());
            idgen::sequence::moving::stop_all(&records).unwrap();
            // An interrupted recovery is run again.
            for _ in 0..2 {
                let done = machine.ok(&format!("{recover}={last}{flags}"));
                assert!(done.contains("seats stays exhausted"), "{kind}: {done}");
            }
            machine.refuses("sequence next seats", "'seats'");
            assert!(parsed(&machine.ok("sequence next orders"))[0] > 9);
        }
    }
}

#[test]
fn a_sequence_that_was_exhausted_after_the_backup_issues_nothing_more() {
    let machine = Machine::new();
    machine.ok("sequence create seats --limit 6");
    machine.refuses("store recover --yes --issued seats=5", "--all-stopped");
    machine.ok("store recover --yes --none-missing --issued seats=6");
    machine.refuses("sequence next seats", "limit");

    machine.ok("sequence set seats 7 --limit 9");
    assert_eq!(machine.ok("sequence next seats"), "7\n");
}

#[test]
fn answers_can_come_from_a_file() {
    let machine = Machine::new();
    machine.ok("sequence create orders");
    let file = machine.path("issued");
    let recover = format!(
        "store recover --yes --none-missing --all-stopped --issued-file {}",
        file.display()
    );
    machine.refuses(&recover, "cannot read");
    fs::write(&file, "orders=41\n\nbills\n").unwrap();
    machine.refuses(&recover, "line 3: 'bills' is not of the form");

    fs::write(&file, "\u{feff}orders=41\r\n\r\nbills=7 --plain --stride odd\r\n").unwrap();
    machine.ok(&format!("{recover} --issued seats=2·--plain"));
    let next =
        ["orders", "bills", "seats"].map(|name| machine.ok(&format!("sequence next {name}")));
    assert_eq!(next, ["42\n", "9\n", "3\n"]);
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_recovery_after_a_failover_warns_of_the_end_of_the_backlog() {
    let machine = Machine::new();
    let mut redis = Redis::start();
    let store = format!("--store {}", machine.setup(&redis.address()));
    machine.ok(&format!("sequence create orders {store}"));
    let replica = redis.lagging_replica();
    redis.fail_over(replica);
    let recover = "store recover --yes --moved-here --issued orders=1 --none-missing";
    machine.warns(&format!("{recover} {store}"), "repl-backlog-ttl");

    let next = format!("sequence next orders {store}");
    machine.ok(&next);
    redis.send("CONFIG SET repl-backlog-ttl 1");
    wait_until("the warning comes true", || machine.run(&next).is_err());
}

#[test]
fn the_tip_for_a_short_sequence_repeats_no_number_of_a_busy_one() {
    let machine = Machine::new();
    let store = format!("--store {}", machine.setup(&machine.sqlite("store")));
    machine.ok(&format!("sequence create invoices --limit 999999 {store}"));
    machine.ok(&format!("sequence create orders {store}"));
    fs::copy(machine.path("store"), machine.path("backup")).unwrap();

    // After the backup, a process has reserved a large range, and has issued only its start.
    machine.ok(&format!("sequence next invoices -n 48 {store}"));
    let reserved = parsed(&machine.ok(&format!("sequence next orders -n 800000 {store}")));
    fs::copy(machine.path("backup"), machine.path("store")).unwrap();

    let recover = format!("store recover --yes --none-missing {store} --issued orders=100000");
    let refusal = machine.run(&format!("{recover} --issued invoices=48")).unwrap_err();
    assert!(refusal.contains("stop every process that uses 'invoices'"), "{refusal}");
    let (_, advised) = refusal.split_once("as in --issued ").unwrap();
    let answer = advised.split(['\'', '"']).nth(1).unwrap().replace(' ', "·");

    let done = machine.command(&format!("{recover} --issued {answer}")).run().exits(0);
    assert!(done.stderr.contains("'invoices' from 2000384 to 0"), "{done:?}");
    assert!(!done.stderr.contains("'orders'"), "{done:?}");
    assert_eq!(machine.ok(&format!("sequence next invoices {store}")), "49\n");
    assert!(parsed(&machine.ok(&format!("sequence next orders {store}")))[0] > reserved[799_999]);
}

#[test]
fn a_skip_warns_of_each_default_that_it_lowers() {
    let machine = Machine::new();
    for sequence in ["small", "busy", "own", "strict --ordered"] {
        machine.ok(&format!("sequence create {sequence}"));
    }

    let answers = "--issued small=10 --issued busy=1000000 --issued own=10·--skip·5000000";
    let recover =
        format!("store recover --yes --none-missing --skip 3000000 {answers} --issued strict=10");
    machine.refuses(&recover, "'strict'");

    let done = machine.command(&format!("{recover}·--skip·0")).run().exits(0);
    assert!(done.stdout.contains("own continues at 5000011"), "{done:?}");
    assert!(done.stderr.contains("'busy' from 10000000 to 3000000"), "{done:?}");
    assert_eq!(done.stderr.matches("lowers").count(), 1, "{done:?}");
}
