//! Blank, emptied, copied and restored stores: none may begin again in silence.

use std::fs;

use idgen_rig::{MySql, Postgres, Proxy, Redis, shell, wait_until};

use super::machine::{Machine, Replica, exchange};
use super::servers::every_shared;

/// Starts a server, and returns the status and the body of its answer to a first use of `orders`.
fn first_use(machine: &Machine, flags: &str) -> (u16, String) {
    let server = Replica::start(&mut machine.serve(flags));
    exchange(&server.address, "POST", "/v1/sequences/orders/numbers", "").unwrap()
}

fn needs_a_confirmation(machine: &Machine, store: &str) {
    let flag = format!("--store {store}");
    let (status, body) = first_use(machine, &flag);
    assert!(status != 200 && body.contains("new or was emptied"), "{store}: {body}");

    // Neither a first number nor a bare command says that the store is new.
    machine.ok(&format!("sequence create other --first 5 {flag}"));
    machine.refuses(&format!("sequence create orders {flag}"), "run `idgen store recover");
    machine.refuses(&format!("sequence confirm {flag}"), "--none-missing");
    assert_ne!(first_use(machine, &flag).0, 200, "{store}");

    machine.ok(&format!("sequence confirm --none-missing {flag}"));
    assert_eq!(first_use(machine, &flag).0, 200, "{store}");
}

#[test]
fn a_blank_folder_or_file_needs_a_confirmation() {
    needs_a_confirmation(&Machine::new(), "this-machine");
    let machine = Machine::new();
    needs_a_confirmation(&machine, &machine.sqlite("ids"));
}

#[test]
#[ignore = "needs servers: scripts/test stores"]
fn a_blank_server_needs_a_confirmation_or_a_setup() {
    for address in every_shared() {
        needs_a_confirmation(&Machine::new(), &address);
    }

    for address in every_shared() {
        let machine = Machine::new();
        machine.refuses(&format!("sequence create orders --store {address}"), "new or was emptied");
        let store = machine.setup(&address);
        assert_eq!(first_use(&machine, &format!("--store {store}")).0, 200, "{store}");
    }
}

#[test]
fn a_blank_folder_is_new_if_it_has_a_path_or_an_operator_creates_a_sequence() {
    let machine = Machine::new();
    assert_eq!(first_use(&machine, &format!("--state {}", machine.path("ids").display())).0, 200);

    assert_ne!(first_use(&machine, "--store this-machine").0, 200);
    machine.ok("sequence create other");
    assert_eq!(first_use(&machine, "--store this-machine").0, 200);
}

#[test]
fn a_setup_beside_a_folder_with_sequences_waits_for_their_move() {
    let machine = Machine::new();
    machine.ok("sequence create orders");
    machine.ok("sequence next orders -n 3");
    let store = machine.setup(&machine.sqlite("ids"));

    let elsewhere = Machine::new();
    elsewhere.refuses(&format!("sequence create orders --store {store}"), "new or was emptied");
    machine.ok(&format!("store move this-machine {store}"));
    assert_eq!(elsewhere.ok(&format!("sequence next orders --store {store}")), "4\n");
    elsewhere.ok(&format!("sequence create other --store {store}"));
}

#[test]
#[ignore = "needs PostgreSQL and MariaDB: scripts/test stores"]
fn a_truncated_table_of_sequences_stays_stopped_through_a_deployments_setup() {
    let postgres = Postgres::start();
    let mariadb = MySql::mariadb(&[]);
    let truncations: [(String, &dyn Fn()); 2] = [
        (postgres.address(), &|| postgres.execute("TRUNCATE idgen_sequences")),
        (mariadb.empty_database("shop"), &|| mariadb.execute("TRUNCATE shop.idgen_sequences")),
    ];

    for (address, truncate) in truncations {
        let machine = Machine::new();
        let store = machine.setup(&address);
        let flag = format!("--store {store}");
        assert_eq!(first_use(&machine, &flag).0, 200);

        truncate();
        machine.setup(&store);
        assert_ne!(first_use(&machine, &flag).0, 200, "{store}");
        assert!(machine.run(&format!("store check --strict {flag}")).is_err());

        let answers = "--issued orders=20·--plain --none-missing --yes";
        machine.ok(&format!("store recover {answers} {flag}"));
        let next = machine.ok(&format!("sequence next orders {flag}"));
        assert!(next.trim().parse::<u64>().unwrap() > 20);
    }
}

#[test]
#[ignore = "needs Redis: scripts/test stores"]
fn bare_commands_do_not_resume_a_crashed_redis() {
    let (machine, mut redis) = (Machine::new(), Redis::start());
    let flag = format!("--store {}", machine.setup(&redis.address()));
    machine.ok(&format!("sequence create orders {flag}"));
    redis.send("SAVE");
    machine.ok(&format!("sequence next orders -n 3 {flag}"));
    redis.restart();

    machine.refuses(&format!("sequence resume {flag}"), "--nothing-was-lost");
    machine.refuses(&format!("sequence confirm {flag}"), "--none-missing");
    machine.refuses(&format!("sequence set orders 1 {flag}"), "too low");
    machine.refuses(&format!("sequence next orders {flag}"), "stopped");
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn a_running_copy_is_refused_with_any_address_but_a_used_proxy_outlasts_a_crash() {
    let (machine, original) = (Machine::new(), Postgres::start());
    let store = machine.setup(&original.address());
    let proxy = Proxy::in_front_of(&store);
    machine.ok(&format!("generate lamport --store {}", proxy.address()));

    let copy = Postgres::standby_of(&original.address());
    copy.execute("SELECT pg_promote()");
    let copied = store.replace(&original.address(), &copy.address());
    for command in ["generate lamport", "store setup"] {
        machine.refuses(&format!("{command} --store {copied}"), "may be a copy");
    }
    let plain = format!("{}?outage=1h", copy.address());
    machine.refuses(&format!("generate lamport --store {plain}"), "may be a copy");
    machine.refuses(&format!("store move {copied} {}", machine.sqlite("next")), "may be a copy");
    machine.ok(&format!("sequence list --store {copied}"));

    machine.ok(&format!("store recover --new-fleet --from {store} --yes --store {plain}"));
    machine.ok(&format!("generate lamport --store {plain}"));

    original.restart();
    machine.ok(&format!("generate lamport --store {}", proxy.address()));
}

#[test]
#[ignore = "needs MariaDB: scripts/test stores"]
fn a_running_process_leaves_moved_tables_missing_and_uses_its_reserve() {
    let (machine, mariadb) = (Machine::new(), MySql::mariadb(&[]));
    let store = machine.setup(&mariadb.empty_database("shop"));
    // Only an admin sees the store's errors.
    let config = "[anonymous]\nnamespaces = ['*']\nadmin = true";
    fs::write(machine.path("server.toml"), config).unwrap();
    let server = Replica::start(&mut machine.serve(&format!("--store {store}")));
    let holders = "SELECT count(*) FROM shop.idgen_nodes WHERE stamp <> 0";
    wait_until("it has a reserve", || server.ids().is_some() && mariadb.query(holders) == "2");

    mariadb.empty_database("renamed");
    let moves = ["namespaces", "nodes", "sequences", "server"]
        .map(|table| format!("shop.idgen_{table} TO renamed.idgen_{table}"));
    mariadb.execute(&format!("RENAME TABLE {}", moves.join(", ")));

    wait_until("it reports the cause", || {
        server.ids();
        assert_eq!(mariadb.query("SHOW TABLES FROM shop"), "");
        server.page("/v1/status").is_some_and(|page| page.contains("tables are missing"))
    });
    let usual = server.ids().map(|ids| super::machine::node_of(ids[0]));
    wait_until("the reserve takes over", || {
        server.ids().is_some_and(|ids| {
            let node = super::machine::node_of(ids[0]);
            node >= 512 || Some(node) != usual
        })
    });

    machine.refuses(&format!("store setup {store}"), "tables are missing");
    assert_eq!(mariadb.query("SHOW TABLES FROM shop"), "");
}

#[test]
#[cfg(target_os = "linux")]
fn a_restored_folder_stops_its_sequences_but_a_renamed_one_does_not() {
    // The usual temporary folder may be on overlayfs, which has no reliable birth times.
    let disk = tempfile::tempdir_in("/dev/shm").unwrap();
    let home = disk.path().display();
    let machine = Machine::new();
    machine.ok(&format!("sequence create orders --state {home}/old"));
    machine.ok(&format!("sequence next orders -n 3 --state {home}/old"));

    fs::rename(disk.path().join("old"), disk.path().join("ids")).unwrap();
    shell(&format!("chmod -R g+w {home}/ids; tar -C {home} -cf {home}/backup.tar ids"));
    let flag = format!("--state {home}/ids");
    assert_eq!(machine.ok(&format!("sequence next orders {flag}")), "4\n");
    machine.ok(&format!("sequence create newer {flag}"));

    shell(&format!("rm -r {home}/ids; tar -C {home} -xf {home}/backup.tar"));
    machine.refuses(&format!("sequence next orders {flag}"), "restored or copied");
    machine.refuses(&format!("sequence create newer {flag}"), "store recover");
    machine.refuses(&format!("sequence create newer --first 1 {flag}"), "store recover");
    machine
        .ok(&format!("store recover --issued orders=4 --all-stopped --none-missing --yes {flag}"));
    assert_eq!(machine.ok(&format!("sequence next orders {flag}")), "5\n");

    // A copy that was made while no process ran lacks nothing.
    shell(&format!("cp -a {home}/ids {home}/copy"));
    let flag = format!("--state {home}/copy");
    machine.refuses(&format!("sequence next orders {flag}"), "restored or copied");
    machine.ok(&format!("store recover --nothing-was-lost --yes {flag}"));
    assert_eq!(machine.ok(&format!("sequence next orders {flag}")), "6\n");
}

#[test]
#[cfg(target_os = "linux")]
fn a_backup_of_hard_links_stops_its_sequences() {
    let disk = tempfile::tempdir_in("/dev/shm").unwrap();
    let home = disk.path().display();
    let machine = Machine::new();
    let flag = format!("--state {home}/ids");
    machine.ok(&format!("sequence create orders {flag}"));
    machine.ok(&format!("sequence next orders {flag}"));

    shell(&format!("cp -al {home}/ids {home}/backup"));
    assert_eq!(machine.ok(&format!("sequence next orders -n 3 {flag}")), "2\n3\n4\n");

    shell(&format!("rm -r {home}/ids; mv {home}/backup {home}/ids"));
    machine.refuses(&format!("sequence next orders {flag}"), "restored or copied");
}

#[test]
#[ignore = "needs PostgreSQL and MariaDB: scripts/test stores"]
fn a_takeover_continues_above_the_ids_in_the_tables() {
    let tables = |next: &str| {
        format!(
            "CREATE SEQUENCE serial_ids CACHE 1; CREATE SEQUENCE hi CACHE 1; \
             CREATE TABLE orders (id bigint DEFAULT {next}); CREATE TABLE users (id bigint); \
             INSERT INTO orders VALUES (DEFAULT), (800); INSERT INTO users VALUES (32768)"
        )
    };
    let postgres = Postgres::start();
    postgres.query(&tables("nextval('serial_ids')"));
    let mariadb = MySql::mariadb(&[]);
    let shop = mariadb.empty_database("shop");
    mariadb.execute(&format!("USE shop; {}", tables("nextval(serial_ids)")));

    for database in [postgres.address(), shop] {
        let machine = Machine::new();
        let take = |flags: &str| {
            format!("sequence from-database {database} {flags} --state {}", machine.folder())
        };
        assert!(machine.ok(&take("serial_ids")).ends_with("continues at 801\n"), "{database}");

        machine.refuses(&take("hi"), "--column TABLE.COLUMN");
        machine.refuses(&take("hi --column users.typo"), "no numeric column");
        assert!(machine.ok(&take("hi --greatest 50000 --dry-run")).ends_with("at 50001\n"));
        assert!(machine.ok(&take("hi --column users.id")).ends_with("continues at 32769\n"));
    }
}

#[test]
#[ignore = "needs Redis: scripts/test stores"]
fn a_takeover_needs_a_store_that_is_the_same_for_every_user() {
    let (machine, redis) = (Machine::new(), Redis::start());
    redis.send("SET counter 7");
    for flags in ["", " --store this-machine", " --state ./ids"] {
        let line = format!("sequence from-redis {} counter{flags}", redis.address());
        machine.refuses(&line, "the store of the service");
    }
    assert!(redis.send("INCR counter").contains('8'));
}

#[test]
fn an_address_does_not_become_the_name_of_a_sequence() {
    let machine = Machine::new();
    for line in ["create redis://:secret@cache", "set redis://:secret@cache 5"] {
        let error = machine.run(&format!("sequence {line}")).unwrap_err();
        assert!(error.contains("--store") && !error.contains("secret"), "{error}");
    }
}

#[test]
fn a_wrong_password_file_is_refused_by_its_size() {
    let machine = Machine::new();
    fs::write(machine.path("dump"), "x".repeat(100_000)).unwrap();
    let store =
        format!("postgres://app@127.0.0.1:1/shop?password-file={}", machine.path("dump").display());
    machine.refuses(&format!("sequence list --store {store}"), "larger than 64 KiB");
}
