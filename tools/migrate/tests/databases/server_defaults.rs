//! Tests migrations and segments on servers whose administrator has changed a default.
//!
//! `scripts/test settings` tries every setting with the command. These tests cover those that have
//! done harm. A test that changes a global setting starts its own server.

use idgen_core::clock::SystemClock;
use idgen_migrate::plan::Wish;
use idgen_migrate::segment::{Change, Segments, find};
use idgen_migrate::session::{Engine, Session};
use idgen_migrate::target::Target;
use idgen_migrate::{Migration, Phase};
use idgen_rig::{MySql, Postgres};
use idgen_testkit::Deadline;

use crate::answered::survey;
use crate::course::{advance_to, options};
use crate::server::run;
use crate::shop::flakes;
use crate::trial::{PAIR, Trial, accepting};

/// `paid_at` has neither a default nor an ON UPDATE clause.
const PAYMENTS: &str = "SET explicit_defaults_for_timestamp = 1; \
    CREATE TABLE p (id INT AUTO_INCREMENT PRIMARY KEY, paid_at TIMESTAMP NOT NULL, n INT); \
    CREATE TABLE a (id INT PRIMARY KEY, p INT NOT NULL, FOREIGN KEY (p) REFERENCES p (id)); \
    INSERT INTO p VALUES (1, '2020-01-01', 1), (2, '2020-01-01', 2); INSERT INTO a VALUES (1, 1)";

/// Runs both kinds of migration under these global settings.
async fn migrates_under(server: MySql, settings: &str) {
    let [new_ids, widening] = ["new_ids", "widening"].map(|name| {
        let address = server.empty_database(name);
        server.execute(&format!("USE {name}; {PAYMENTS}"));
        address
    });
    server.execute(&format!("SET GLOBAL log_bin_trust_function_creators = 1, {settings}"));

    for (address, target) in [(new_ids, flakes()), (widening, Target::bigint())] {
        let mut session = Session::connect(&address).await.unwrap();
        let wish = Wish::new("p", target);
        let plan = survey(&mut session, &wish, &SystemClock).await.unwrap();
        let mut migration = Migration::begin(&address, &plan, accepting(&[])).await.unwrap();
        advance_to(&mut migration, Phase::Contracted).await;

        run(&mut session, "UPDATE p SET n = 3").await;
        let unchanged = "SELECT count(*) FROM p WHERE year(paid_at) < 2021";
        assert_eq!(session.number(unchanged, &[]).await.unwrap(), 2);
    }

    let kinds = "SELECT DISTINCT engine, row_format FROM information_schema.tables \
        WHERE table_name LIKE 'idgen%' AND table_type = 'BASE TABLE' LIMIT 9";
    assert_eq!(server.query(&format!("SET sql_big_selects = 1; {kinds}")), "InnoDB\tDynamic");
}

const OF_BOTH_SERVERS: &str = "GLOBAL explicit_defaults_for_timestamp = 0, \
    GLOBAL completion_type = 2, GLOBAL sql_safe_updates = 1, GLOBAL max_join_size = 1, \
    GLOBAL autocommit = 0, GLOBAL sql_quote_show_create = 0, \
    GLOBAL default_storage_engine = MyISAM, GLOBAL default_tmp_storage_engine = MyISAM";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test migrate"]
async fn mariadb_its_defaults_change_no_migration() {
    let settings =
        format!("{OF_BOTH_SERVERS}, GLOBAL sql_mode = ORACLE, GLOBAL alter_algorithm = COPY");
    migrates_under(MySql::mariadb(&[]), &settings).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test migrate"]
async fn mariadb_without_checks_migrates_rows_that_violate_them() {
    let server = MySql::mariadb(&[]);
    server.execute(
        "SET GLOBAL log_bin_trust_function_creators = 1, GLOBAL check_constraint_checks = 0",
    );

    for (name, target) in [("new_ids", flakes()), ("widening", Target::bigint())] {
        let address = server.empty_database(name);
        server.execute(&format!("USE {name}; {PAYMENTS}; ALTER TABLE p ADD CHECK (n > 1)"));

        let mut session = Session::connect(&address).await.unwrap();
        let plan = survey(&mut session, &Wish::new("p", target), &SystemClock).await.unwrap();
        let mut migration = Migration::begin(&address, &plan, accepting(&[])).await.unwrap();
        advance_to(&mut migration, Phase::Contracted).await;
        assert_eq!(session.number("SELECT count(*) FROM p WHERE n = 1", &[]).await.unwrap(), 1);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MySQL: scripts/test mysql"]
async fn only_mysql_its_defaults_change_no_migration() {
    let settings = format!("{OF_BOTH_SERVERS}, GLOBAL old_alter_table = 1");
    migrates_under(MySql::oracles(&[]), &settings).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test migrate"]
async fn mariadb_a_timestamp_that_would_follow_the_clock_stops_the_plan() {
    let mut trial = Trial::new(Engine::MariaDb, PAYMENTS).await;
    // An older server does not let the session turn this on.
    trial.run("SET explicit_defaults_for_timestamp = 0").await;

    for (change, is_stopped) in
        [("DO 0", true), ("ALTER TABLE p MODIFY paid_at TIMESTAMP NULL", false)]
    {
        trial.run(change).await;
        let plan = survey(&mut trial.session, &trial.wish, &SystemClock).await.unwrap();
        let names_it =
            plan.findings.iter().any(|found| found.what.contains("TIMESTAMP to p.paid_at"));
        assert_eq!(names_it, is_stopped, "{:#?}", plan.findings);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
async fn postgres_maps_a_row_that_commits_while_the_last_phase_waits() {
    let mut trial = Trial::new(Engine::Postgres, PAIR).await;
    let (_, name) = trial.database.address.rsplit_once('/').unwrap();
    let default =
        format!("ALTER DATABASE {name} SET default_transaction_isolation = 'repeatable read'");
    trial.run(&default).await;
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, Phase::OldWritesStopped).await;

    // An app's own statements keep the default.
    let mut app = trial.database.session().await;
    let level = app.row("SHOW transaction_isolation", &[]).await.unwrap().unwrap();
    assert_eq!(level.text(0).unwrap(), "repeatable read");

    // Each of the phase's waits for a lock ends with the commit of another row.
    let last_phase = tokio::spawn(async move {
        advance_to(&mut migration, Phase::Contracted).await;
        migration.mapping().await.unwrap().unwrap()
    });
    let waits = "pg_locks WHERE NOT granted AND relation = 'p'::regclass \
        AND database = (SELECT oid FROM pg_database WHERE datname = current_database())";
    let deadline = Deadline::start();
    for id in 3.. {
        if app.run(&format!("BEGIN; INSERT INTO p (id) VALUES ({id})")).await.is_err() {
            break;
        }
        while trial.count(waits).await == 0 {
            deadline.check();
        }
        run(&mut app, "COMMIT").await;
    }

    let mapping = last_phase.await.unwrap();
    assert_eq!(trial.count(&mapping).await, trial.count("p").await);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
async fn postgres_repeats_no_segment_after_a_crash_without_synchronous_commit() {
    let mut server = Postgres::start();
    let address = server.address();
    let mut session = Session::connect(&address).await.unwrap();
    run(&mut session, "CREATE TABLE people (id bigserial PRIMARY KEY)").await;
    run(&mut session, "SET quote_all_identifiers = on").await;
    let source = find(&mut session, "people", None).await.unwrap();
    let mut change = Change::begin(&address, "people", &source, 100, options()).await.unwrap();
    change.advance().await.unwrap();

    server.settings = vec!["synchronous_commit=off", "wal_writer_delay=10s"];
    let mut numbers = Vec::new();
    for _ in 0..3 {
        server.restart();
        numbers.push(Segments::join(&address, "people").await.unwrap().next().await.unwrap());
    }
    numbers.dedup();
    assert_eq!(numbers.len(), 3, "{numbers:?}");
}
