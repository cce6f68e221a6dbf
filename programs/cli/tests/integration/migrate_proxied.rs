//! Migrations through Pgpool-II, and on connections that the network drops. These tests are slow,
//! because the watchdog of a statement checks only every 10 s.

use std::thread;
use std::time::Duration;

use idgen_rig::{Fate, Pgpool, Postgres, Proxy};

use crate::migrate::database::{Database, on_server};
use crate::program;

const SHOP: &str = "CREATE TABLE p (id SERIAL PRIMARY KEY); \
    CREATE TABLE o (id SERIAL PRIMARY KEY, p_id INT NOT NULL REFERENCES p); \
    INSERT INTO p SELECT generate_series(1, 3000); INSERT INTO o SELECT id, id FROM p";

/// A Pgpool-II whose standby has the shop, and no later change.
struct Cluster {
    pooled: Database,
    _pgpool: Pgpool,
    standby: Postgres,
    primary: Postgres,
}

impl Cluster {
    fn start(settings: &str) -> Self {
        let primary = Postgres::start();
        primary.query(SHOP);
        let standby = Postgres::standby_of(&primary.address());
        standby.pause_replay();

        let pgpool = Pgpool::start(&primary, &standby, settings);
        Self { pooled: at(&pgpool.address), _pgpool: pgpool, standby, primary }
    }

    fn assert_migrates(&self) {
        for command in [
            "start p --to snowflake --accept column-order",
            "advance p --to swapped --accept shadow --max-lag 1h",
            "rollback p --to planned --yes",
            "advance p --to contracted --yes --quiet 0s --accept shadow --max-lag 1h",
            "rename p --yes",
            "forget p",
        ] {
            self.pooled.output(command, 0);
        }

        let linked = "SELECT count(*) FROM o JOIN p ON p.id = o.p_id \
            JOIN idgen_migrate.lookup_p ON new_id = p.id AND old_id = o.id";
        assert_eq!(self.primary.query(linked), "3000");
    }
}

fn at(address: &str) -> Database {
    Database { address: address.into(), folder: tempfile::tempdir().unwrap() }
}

#[test]
#[ignore = "needs Pgpool-II: scripts/test schemas"]
fn pgpool_gives_the_result_of_a_direct_connection() {
    // With the last settings, only some sessions reach the standby.
    for settings in
        ["", "memory_cache_enabled = on", "allow_sql_comments = on\nbackend_weight0 = 3"]
    {
        Cluster::start(settings).assert_migrates();
    }
}

#[test]
#[ignore = "needs Pgpool-II: scripts/test schemas"]
fn pgpool_caches_no_phase() {
    let cluster = Cluster::start("memory_cache_enabled = on");
    let direct = at(&cluster.primary.address());
    direct.output("start p --to snowflake --accept column-order", 0);
    cluster.pooled.assert_output("status", 0, &["p planned"]);

    direct.output("advance p", 0);
    cluster.pooled.assert_output("status", 0, &["p expanded"]);
}

#[test]
#[ignore = "needs Pgpool-II: scripts/test schemas"]
fn pgpool_is_refused_if_it_ignores_our_comment() {
    let for_each_statement = "statement_level_load_balance = on\nbackend_weight0 = 1";
    for settings in ["", for_each_statement] {
        let cluster = Cluster::start(&format!("allow_sql_comments = on\n{settings}"));
        cluster.pooled.assert_output(
            "start p --to snowflake --accept column-order",
            1,
            &["reads to a standby"],
        );
        assert_eq!(cluster.primary.query("SELECT to_regnamespace('idgen_migrate') IS NULL"), "t");

        // A session that reaches only the standby is consistent.
        at(&cluster.standby.address()).output("plan p --to snowflake", 0);
    }
}

#[test]
#[ignore = "needs Pgpool-II: scripts/test schemas"]
fn a_long_statement_is_not_lost_behind_pgpool() {
    let cluster = Cluster::start("");
    let direct = at(&cluster.primary.address());
    direct.output("start p --to snowflake --accept column-order", 0);
    direct.run(
        "CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(25); RETURN NEW; END'; \
         CREATE TRIGGER slow BEFORE UPDATE ON idgen_migrate.state FOR EACH ROW EXECUTE FUNCTION slow()",
    );
    cluster.standby.catch_up_with(&cluster.primary);

    cluster.pooled.output("pause p", 0);
}

fn a_half_open_connection_ends_the_command(variable: &str, options: &str, remedy: &str) {
    let database = on_server(variable);
    database.run("CREATE TABLE p (id INT PRIMARY KEY)");
    database.output("start p --to snowflake --accept column-order", 0);

    // The server never gets this statement, and so stays idle in its transaction.
    let proxy = Proxy::in_front_of(&database.address);
    proxy.set_rule(|chunk| if chunk.asks("SET phase = ") { Fate::Vanish } else { Fate::Pass });
    let mut command = program::process();
    command.args(["migrate", "advance", "p"]);
    command.env("IDGEN_DATABASE", format!("{}{options}", proxy.address()));
    let ended = assert_cmd::Command::from_std(command).timeout(Duration::from_secs(120)).output();
    let error = String::from_utf8(ended.unwrap().stderr).unwrap();
    assert!(error.contains("shows the session as idle"), "{error}");

    let end = error.split('`').find(|part| part.starts_with(remedy)).unwrap();
    database.assert_output("advance p", 1, &["another operator"]);
    database.run(end);
    database.output("advance p", 0);
}

#[test]
#[ignore = "needs a PostgreSQL and a MariaDB: scripts/test schemas"]
fn a_half_open_connection_names_its_session() {
    thread::scope(|scope| {
        // The proxy's rule reads the statements, so they must not be encrypted.
        for (variable, options, remedy) in [
            ("IDGEN_TEST_POSTGRES", "", "SELECT pg_terminate_backend("),
            ("IDGEN_TEST_MYSQL", "?ssl-mode=disabled", "KILL "),
        ] {
            scope.spawn(move || a_half_open_connection_ends_the_command(variable, options, remedy));
        }
    });
}
