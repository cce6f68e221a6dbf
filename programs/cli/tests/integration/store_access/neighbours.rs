//! What the store does to the app whose database it shares.

use idgen_rig::{MySql, Postgres, wait_until};

use crate::fleet_changes::machine::{Machine, Replica};
use crate::program::Run;

#[test]
#[ignore = "needs PostgreSQL: scripts/test proxies"]
fn creating_published_tables_warns_and_the_advice_keeps_the_subscriber_going() {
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
    for (fleet, command) in [
        ("one", "store setup".into()),
        ("two", "store init --store".into()),
        ("three", "sequence create orders --store".into()),
        ("four", "generate lamport --store".into()),
        ("five", format!("store move {source}")),
    ] {
        let store = format!("{address}?idgen={fleet}");
        let notes = machine.command(&format!("{command} {store}")).run().exits(0).stderr;
        assert_eq!(notes.matches("the publication app").count(), 1, "{command}: {notes}");
        subscriber.query(&machine.ok(&format!("store sql --store {store}")));
    }
    publisher.query("INSERT INTO orders VALUES (7)");
    wait_until("the app's row arrives", || subscriber.query("SELECT id FROM orders") == "7");

    // Once the tables exist, only the check mentions the publication.
    let store = format!("{address}?idgen=three");
    let notes =
        machine.command(&format!("sequence next orders --store {store}")).run().exits(0).stderr;
    assert!(!notes.contains("publication"), "{notes}");
    let store = machine.setup(&format!("{address}?idgen=six"));
    assert!(
        machine
            .ok(&format!("store check --strict --store {store}"))
            .contains("the publication app")
    );
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test proxies"]
fn only_a_publication_of_our_schema_warns() {
    let (machine, postgres) = (Machine::new(), Postgres::start());
    postgres.query("CREATE PUBLICATION app FOR TABLES IN SCHEMA public");
    let setup = |flags: &str| {
        let line = format!("store setup {}{flags}", postgres.address());
        machine.command(&line).run().exits(0).stderr
    };
    assert!(setup("?idgen=shared").contains("the publication app"));
    assert!(!setup(" --schema ids").contains("publication"));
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
