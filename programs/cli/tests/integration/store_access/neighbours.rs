//! What the store does to the app whose database it shares.

use idgen_rig::{MySql, Postgres, wait_until};

use crate::fleet_changes::machine::{Machine, Process, Replica};
use crate::program::Run;

#[test]
#[ignore = "needs PostgreSQL: scripts/test proxies"]
fn creating_published_tables_is_refused_and_the_advice_keeps_the_subscriber_going() {
    let (machine, mut publisher, subscriber) =
        (Machine::new(), Postgres::start(), Postgres::start());
    publisher.settings.push("wal_level=logical");
    publisher.run("stop; start");
    let address = publisher.address();
    publisher
        .query("CREATE TABLE orders (id int PRIMARY KEY); CREATE PUBLICATION app FOR ALL TABLES");
    subscriber.query("CREATE TABLE orders (id int PRIMARY KEY)");
    subscriber.query(&format!("CREATE SUBSCRIPTION app CONNECTION '{address}' PUBLICATION app"));

    let source = machine.init(&machine.sqlite("source"));
    for command in [
        "store setup".into(),
        "store init --store".into(),
        "sequence create orders --first 1 --store".into(),
        "generate lamport --store".into(),
        format!("store move {source}"),
    ] {
        machine.refuses(&format!("{command} {address}"), "the publication app");
    }
    assert_eq!(publisher.query("SELECT count(*) FROM pg_tables WHERE tablename ~ '^idgen'"), "0");

    // The subscriber lacks the schema too.
    machine.refuses(&format!("store setup {address} --schema ids"), "store sql --schema ids");
    let in_schema = format!("{address}?options[search_path]=ids");
    subscriber.query(&machine.ok(&format!("store sql --store {in_schema}")));
    let store = machine.setup(&format!("{address} --schema ids --subscribers-ready"));
    publisher.query("INSERT INTO orders VALUES (7)");
    wait_until("the app's row arrives", || subscriber.query("SELECT id FROM orders") == "7");

    // Once the tables exist, only the check mentions the publication.
    let notes = machine.command(&format!("generate --store {store}")).run().exits(0).stderr;
    assert!(!notes.contains("publication"), "{notes}");
    assert!(
        machine
            .ok(&format!("store check --strict --store {store}"))
            .contains("the publication app")
    );
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test proxies"]
fn only_a_publication_of_our_schema_is_refused() {
    let (machine, postgres) = (Machine::new(), Postgres::start());
    postgres.query("CREATE PUBLICATION app FOR TABLES IN SCHEMA public");
    machine.refuses(&format!("store setup {}?idgen=shared", postgres.address()), "publication app");
    machine.setup(&format!("{} --schema ids", postgres.address()));
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test proxies"]
fn the_check_mentions_a_standby_without_feedback() {
    let (machine, primary) = (Machine::new(), Postgres::start());
    primary.query("CREATE ROLE app LOGIN; GRANT ALL ON SCHEMA public TO app");
    let store = machine.setup(&primary.address().replace("idgen@", "app@"));
    let standby = Postgres::standby_of(&primary.address());
    primary.query("ALTER SYSTEM SET synchronous_standby_names = '*'");
    primary.query("SELECT pg_reload_conf()");

    let is_mentioned = || {
        let report = machine.run(&format!("store check --strict --store {store}"));
        report.ok().map(|report| report.contains("hot_standby_feedback"))
    };
    wait_until("the check passes, and mentions it", || is_mentioned() == Some(true));
    standby.query("ALTER SYSTEM SET hot_standby_feedback = on");
    standby.query("SELECT pg_reload_conf()");
    wait_until("the advice has helped", || is_mentioned() == Some(false));
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test proxies"]
fn copies_of_the_tables_fail_a_strict_check_only_if_they_have_rows() {
    let (machine, postgres) = (Machine::new(), Postgres::start());
    let check = format!("store check --strict --store {}", machine.setup(&postgres.address()));
    postgres.query("CREATE SCHEMA tenant");
    for table in ["namespaces", "nodes", "sequences", "server"] {
        postgres.query(&format!(
            "CREATE TABLE tenant.idgen_{table} (LIKE idgen_{table} INCLUDING ALL)"
        ));
    }
    assert!(machine.ok(&check).contains("empty copies"));

    postgres.query("INSERT INTO tenant.idgen_sequences SELECT * FROM idgen_sequences");
    assert!(machine.command(&check).run().exits(1).stdout.contains("two sets"));
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test proxies"]
fn a_connection_is_named_idgen_unless_the_address_names_it() {
    let (machine, postgres) = (Machine::new(), Postgres::start());
    let store = machine.setup(&postgres.address());
    let names = "SELECT application_name FROM pg_stat_activity WHERE query LIKE '/* idgen%'";
    for (option, name) in [
        ("", "idgen"),
        ("&application_name=shop", "shop"),
        ("&options[application_name]=web", "web"),
    ] {
        let _process = machine.stream(&format!("--store {store}{option}"));
        wait_until(&format!("the connection is named {name}"), || postgres.query(names) == name);
    }
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test proxies"]
fn an_archiver_of_the_log_is_no_standby() {
    let (machine, postgres) = (Machine::new(), Postgres::start());
    let store = machine.setup(&postgres.address());
    let mut archiver = idgen_rig::isolated("pg_receivewal");
    archiver.args(["-d", &postgres.address(), "-D"]).arg(machine.path(""));
    let _archiver = Process(archiver.spawn().unwrap());

    let receivers = "SELECT state FROM pg_stat_replication";
    wait_until("it receives the log", || postgres.query(receivers) == "streaming");
    machine.ok(&format!("store check --strict --store {store}"));
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test proxies"]
fn further_processes_leave_no_trace_in_the_statistics() {
    let (machine, mut postgres) = (Machine::new(), Postgres::start());
    postgres.settings.push("shared_preload_libraries=pg_stat_statements");
    postgres.run("stop; start");
    postgres.query("CREATE EXTENSION pg_stat_statements");
    let store = machine.setup(&postgres.address());

    let entries_after_processes = || {
        for _ in 0..3 {
            machine.ok(&format!("generate --store {store}"));
        }
        postgres.query("SELECT count(*) FROM pg_stat_statements WHERE query ~ '^(SET|BEGIN)'")
    };
    assert_eq!(entries_after_processes(), entries_after_processes());
    assert_eq!(postgres.query("SELECT sum(sessions_abandoned) FROM pg_stat_database"), "0");
}

#[test]
#[ignore = "needs MariaDB: scripts/test proxies"]
fn a_clean_exit_is_no_aborted_connection() {
    let (machine, mariadb) = (Machine::new(), MySql::mariadb(&[]));
    let store = machine.setup(&mariadb.empty_database("shop"));
    for command in ["generate", "sequence create orders", "sequence next orders", "store check"] {
        machine.ok(&format!("{command} --store {store}"));
    }
    let server = Replica::start(&mut machine.serve(&format!("--store {store}")));
    wait_until("the server has numbers and ids", || server.numbers().and(server.ids()).is_some());
    server.signal(idgen_rig::Signal::TERM);

    let sessions = "SELECT count(*) FROM information_schema.processlist WHERE user = 'app'";
    wait_until("all connections have ended", || mariadb.query(sessions) == "0");
    assert_eq!(mariadb.query("SHOW GLOBAL STATUS LIKE 'Aborted_clients'"), "Aborted_clients\t0");
}

#[test]
#[ignore = "needs MySQL: scripts/test mysql"]
fn a_durable_setup_names_the_privilege_that_it_lacks_on_oracles_mysql() {
    let (machine, mysql) = (Machine::new(), MySql::oracles(&[]));
    let setup = format!("store setup {} --durable", mysql.empty_database("shop"));
    let error = machine.run(&setup).unwrap_err();
    assert!(error.contains("REPLICATION SLAVE") && !error.contains("can lose"), "{error}");

    mysql.execute("GRANT REPLICATION SLAVE ON *.* TO app@localhost");
    assert!(machine.ok(&setup).contains("durable=true"));
}
