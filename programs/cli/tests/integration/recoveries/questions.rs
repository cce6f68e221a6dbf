//! What `idgen store recover` asks and refuses, on servers that show their restarts and restores.

use idgen_rig::{Postgres, Proxy, Redis, wait_until};

use super::operator::{advised_command, printed_address};
use super::servers::Server;
use crate::fleet_changes::machine::{Machine, Replica};
use crate::program::Run;

fn set_up(machine: &Machine, url: &str) -> String {
    let address = machine.setup(&format!("{url}?window=1s --no-reserve"));
    machine.ok(&format!("sequence create orders --store {address}"));
    address
}

fn start_replica(machine: &Machine, address: &str) -> Replica {
    let replica = Replica::start(&mut machine.serve(&format!("--always-renew --store {address}")));
    wait_until("ids come", || replica.ids().is_some());
    replica
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test restores"]
fn green_does_not_become_the_store_while_blue_accepts_writes() {
    let machine = Machine::new();
    let blue = Postgres::start();
    let address = set_up(&machine, &blue.url());
    let _replica = start_replica(&machine, &address);
    let mut green = Postgres::start();
    blue.dump_into(&mut green);

    let copied = address.replace(&blue.url(), &green.url());
    let answers = "--moved-here --issued orders=0 --all-stopped --none-missing --yes";
    let declared = format!("store recover --store {copied} {answers}");
    machine.refuses(&declared, "--from ADDRESS");
    machine.refuses(&format!("{declared} --from {}", blue.url()), "still accepts");

    // A rejected login shows that a server is there.
    let stranger = blue.url().replace("idgen@", "stranger@");
    machine.refuses(&format!("{declared} --from {stranger}"), "check the user and the password");

    let mistyped = format!("{}x", blue.url());
    machine.refuses(&format!("{declared} --from {mistyped}"), "database that does not exist");
    let exchanged = format!("store recover --store {address} --from {}", green.url());
    machine.refuses(&exchanged, "may be exchanged");

    let recover = advised_command(&machine.run(&format!("generate --store {copied}")).unwrap_err());
    let plan = machine.command(&format!("{recover} --from {}", blue.url())).run().exits(2).stdout;
    assert!(plan.contains("holds a node id there") && plan.contains("IDGEN_NEXT_STORE"), "{plan}");
    machine.refuses(&format!("generate --store {copied}"), "is a copy");
}

#[test]
#[ignore = "needs Redis: scripts/test restores"]
fn all_stopped_watches_the_leases_of_a_read_only_original() {
    let machine = Machine::new();
    let blue = Redis::with(&["--repl-diskless-sync-delay", "0"]);
    let name = Proxy::in_front_of(&blue.url());
    let address = set_up(&machine, name.address()).replace(name.address(), &blue.url());
    let mut green = Redis::start();
    blue.dump_into(&mut green);

    let _replica = start_replica(&machine, &address);
    let standby = Redis::with(&["--replicaof", "127.0.0.1", &blue.port.to_string()]);
    wait_until("the standby has the data", || standby.send("INFO").contains("link_status:up"));

    let copied = address.replace(&blue.url(), &green.url());
    let answers = "--moved-here --issued orders=0 --all-stopped --none-missing --yes";
    let recover = format!("store recover --store {copied} {answers} --from");

    // Any standby is read-only, so only the fleet's own address proves something.
    machine.refuses(&format!("{recover} {}", standby.url()), "never used that address");
    name.redirect_to(&standby.url());
    machine.refuses(&format!("{recover} {}", name.address()), "not all processes are stopped");
}

#[test]
#[ignore = "needs Redis: scripts/test restores"]
fn a_server_that_the_fleet_has_left_is_no_proof_about_the_original() {
    for flags in ["--move --detached --from OLD", "--from unknown --moved-here --nothing-was-lost"]
    {
        let machine = Machine::new();
        let [mut first, mut second, mut third] = [(); 3].map(|()| Redis::start());
        let old = first.url();
        let address = set_up(&machine, &old);
        let old_name = old.replace("127.0.0.1", "localhost");
        machine.ok(&format!("sequence next orders --store {}", address.replace(&old, &old_name)));

        first.dump_into(&mut second);
        let copied = address.replace(&old, &second.url());
        let flags = flags.replace("OLD", &old);
        let done = machine.ok(&format!("store recover --yes --store {copied} {flags}"));
        let current = printed_address(&done).unwrap();
        let name = second.url().replace("127.0.0.1", "localhost");
        machine
            .ok(&format!("sequence next orders --store {}", current.replace(&second.url(), &name)));

        // A copy at the first place must not pass for the store after a restart.
        second.dump_into(&mut first);
        let back = current.replace(&second.url(), &old);
        machine
            .refuses(&format!("store recover --nothing-was-lost --yes --store {back}"), "--from");

        second.dump_into(&mut third);
        let copy = current.replace(&second.url(), &third.url());
        let recover = format!("store recover --moved-here --nothing-was-lost --yes --store {copy}");
        first.send("CONFIG SET min-replicas-to-write 1");
        machine.refuses(&format!("{recover} --from {old}"), "refuses writes, and the fleet");
        first.shut_off();
        for from in [&old, &old_name] {
            machine.refuses(&format!("{recover} --from {from}"), "or has left it");
        }

        second.shut_off();
        machine.ok(&format!("{recover} --from {name}"));
    }
}

#[test]
#[ignore = "needs Redis: scripts/test restores"]
fn an_advised_command_finds_its_password_or_asks_for_it() {
    let machine = Machine::new();
    let mut redis = Redis::start();
    let address = set_up(&machine, &redis.url()).replace("://", "://:hunter2@");
    redis.restart_cleanly();
    redis.send("CONFIG SET requirepass hunter2");
    machine.refuses(&format!("sequence next orders --store {address}"), "add your password");

    let with_variable = |line: &str| machine.command(line).env("IDGEN_STORE", &address).run();
    let error = with_variable("sequence next orders").exits(1).stderr;
    assert!(!error.contains("hunter2") && !error.contains("password"), "{error}");
    with_variable(&format!("{} --nothing-was-lost --yes", advised_command(&error))).exits(0);
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test restores"]
fn all_stopped_promises_no_watch_of_leases_that_it_cannot_see() {
    let machine = Machine::new();
    let blue = Postgres::start();
    let name = Proxy::in_front_of(&blue.url());
    let address = set_up(&machine, name.address()).replace(name.address(), &blue.url());
    let standby = Postgres::standby_of(&blue.url());
    let mut green = Postgres::start();
    let replica = start_replica(&machine, &address);
    blue.dump_into(&mut green);
    drop(replica);

    let copied = address.replace(&blue.url(), &green.url());
    let answers = "--moved-here --issued orders=0 --all-stopped --none-missing";
    name.redirect_to(&standby.url());
    let recover = format!("store recover --store {copied} --from {} {answers}", name.address());
    let plan = machine.command(&recover).run().exits(2);
    assert!(plan.stdout.contains("refuses writes"), "{plan:?}");
    assert!(plan.stderr.contains("add --yes") && !plan.stderr.contains("watches"), "{plan:?}");
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer: scripts/test restores"]
fn production_behind_a_pooler_keeps_its_identity() {
    let machine = Machine::new();
    let production = Postgres::start();
    let address = set_up(&machine, &production.url());
    let (_pooler, url) = production.pooler();
    let pooled = address.replace(&production.url(), &url);
    let _replica = start_replica(&machine, &pooled);

    let recover = format!("store recover --new-fleet --yes --store {pooled}");
    machine.refuses(&recover, "Nothing proves that this store is a copy");
    machine.refuses(&format!("{recover} --from {address}"), "is the original itself");
    machine.refuses(&format!("{recover} --not-original"), "is renewing a lease");
    machine.ok(&format!("sequence next orders --store {pooled}"));
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test restores"]
fn three_refreshes_print_one_address_and_leave_production_alone() {
    let machine = Machine::new();
    let production = Postgres::start();
    let address = set_up(&machine, &production.url());
    let mut staging = Postgres::start();
    let rows = || {
        ["namespaces", "nodes", "sequences", "server"]
            .map(|table| production.query(&format!("SELECT xmin, * FROM idgen_{table}")))
    };
    let before = rows();

    let copied = address.replace(&production.url(), &staging.url());
    let printed = ["", "", &format!(" --from {address}")].map(|flags| {
        production.dump_into(&mut staging);
        let line = format!("store recover --new-fleet --yes --store {copied}{flags}");
        printed_address(&machine.ok(&line)).unwrap()
    });
    assert!(printed.iter().all(|address| *address == printed[0]), "{printed:?}");
    machine.ok(&format!("sequence next orders --store {}", printed[0]));

    // The two addresses are exchanged.
    production.dump_into(&mut staging);
    let alias = address.replace("127.0.0.1", "localhost");
    let exchanged = format!("store recover --new-fleet --yes --store {alias} --from {copied}");
    machine.refuses(&exchanged, "looks like a copy itself");
    assert_eq!(rows(), before);
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test restores"]
fn yesterdays_address_does_not_lock_out_a_copy_with_a_random_identity() {
    // An earlier release gave staging a random identity, as a setup does.
    let machine = Machine::new();
    let staging = Postgres::start();
    let today = set_up(&machine, &staging.url());
    let id = &today.split("fleet=").nth(1).unwrap()[..16];
    let yesterday = today.replace(id, "0123456789abcdef");

    let recover =
        advised_command(&machine.run(&format!("generate --store {yesterday}")).unwrap_err());
    for flags in ["", " --new-fleet --not-original --yes"] {
        machine.refuses(&format!("{recover}{flags}"), &format!("current address: {today}"));
    }
    machine.ok(&format!("sequence next orders --store {today}"));
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test restores"]
fn a_crash_on_a_new_port_is_not_reported_as_recovered() {
    let machine = Machine::new();
    let mut postgres = Postgres::start();
    let old = postgres.url();
    let address = set_up(&machine, &old);
    postgres.change_port();
    let moved = address.replace(&old, &postgres.url());

    let recover = format!("store recover --issued orders=0 --none-missing --yes --store {moved}");
    machine.refuses(&recover, "--from ADDRESS");
    machine.refuses(&format!("generate --store {moved}"), "was restarted or replaced");

    let intact = format!("store recover --nothing-was-lost --yes --store {moved}");
    machine.refuses(&format!("{intact} --from {}", postgres.url()), "lead to another server");
    machine.ok(&format!("{intact} --from {old} --same-server"));
    assert_eq!(machine.ok(&format!("sequence next orders --store {moved}")), "1\n");
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test restores"]
fn a_point_in_time_is_named_and_cannot_be_declared_intact() {
    let machine = Machine::new();
    let mut postgres = Postgres::start();
    let store = format!("--store {}", set_up(&machine, &postgres.url()));
    postgres.rewind(&mut || _ = machine.ok(&format!("sequence next orders -n 500 {store}")));

    for _ in ["before a process has recorded the event", "and after"] {
        let asked = machine.command(&format!("store recover {store}")).run().exits(2);
        assert!(asked.stdout.contains("recovered to a point in time"), "{asked:?}");
        assert!(!asked.stderr.contains("--nothing-was-lost"), "{asked:?}");
        machine.ok(&format!("generate {store}"));
    }

    let declared = format!("--nothing-was-lost {store}");
    machine.refuses(&format!("store recover --same-server --yes {declared}"), "has lost writes");
    machine.refuses(&format!("sequence resume {declared}"), "point in time");
}

#[test]
#[ignore = "needs Redis: scripts/test restores"]
fn a_crash_with_lossy_settings_gets_no_offer_of_nothing_was_lost() {
    for (mut redis, is_offered) in [(Redis::start(), false), (Redis::durable(), true)] {
        let machine = Machine::new();
        let store = format!("--store {}", set_up(&machine, &redis.url()));
        redis.crash(&mut || ());

        let asked = machine.command(&format!("store recover {store}")).run().exits(2);
        assert_eq!(asked.stderr.contains("--nothing-was-lost"), is_offered, "{asked:?}");
        assert_eq!(asked.stdout.contains("settings keep acknowledged"), is_offered, "{asked:?}");
    }
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test restores"]
fn a_fleet_without_sequences_can_create_one_after_a_crash() {
    let machine = Machine::new();
    let postgres = Postgres::start();
    let store = format!("--store {}", machine.setup(&postgres.url()));
    postgres.restart();

    let create = format!("sequence create invoices {store}");
    let error = machine.run(&create).unwrap_err();
    let recover = format!("{} --yes", advised_command(&error));
    machine.refuses(&recover, "--none-missing: only if");
    assert!(!error.contains("is stopped"), "{error}");

    machine.ok(&format!("{recover} --none-missing"));
    machine.ok(&create);
}
