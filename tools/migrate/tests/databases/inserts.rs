//! Tests that different forms of INSERT, sent by different clients, work in every phase of a
//! migration.

use std::process::Command;
use std::time::Duration;

use idgen_migrate::plan::Settings;
use idgen_migrate::segment::Change;
use idgen_migrate::session::Engine;
use idgen_migrate::target::Target;
use idgen_migrate::{Failpoints, Options, Phase};

use crate::course::{advance_to, back_to_planned};
use crate::server::Database;
use crate::server::{is_mysql, numbers};
use crate::trial::{PAIR, Trial};
use crate::{dump, every_engine};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_insert_select_may_leave_out_either_id() {
    for (kind, counts, value) in [
        ("INT", "AUTO_INCREMENT", "seq"),
        ("INT UNSIGNED", "", "seq"),
        ("VARCHAR(36)", "", "seq"),
        ("UUID", "", "uuid()"),
        ("BINARY(16)", "", "unhex(left(sha2(seq, 256), 32))"),
    ] {
        // MySQL has no type for UUIDs.
        let kind = if kind == "UUID" && is_mysql().await { "CHAR(36)" } else { kind };
        let schema = format!(
            "CREATE TABLE p (id {kind} {counts} PRIMARY KEY, n INT); \
             CREATE TABLE a (p {kind} NOT NULL, n INT, FOREIGN KEY (p) REFERENCES p (id))"
        );
        let mut trial = Trial::new(Engine::MariaDb, &schema).await;
        let mut migration = trial.begin(&[]).await;
        for (phase, n) in [(Phase::Constrained, 1), (Phase::Swapped, 2)] {
            let (three, two) = (numbers(n * 10 + 1, n * 10 + 3), numbers(n * 10 + 4, n * 10 + 5));
            advance_to(&mut migration, phase).await;
            trial
                .run(&format!(
                    "INSERT IGNORE INTO p (id, n) SELECT {value}, {n} FROM {three}; \
                 INSERT INTO p (id, n) SELECT {value}, {n} FROM {two}; \
                 INSERT INTO a (p, n) SELECT id, n FROM p WHERE n = {n}; \
                 REPLACE INTO a (p_new, n) SELECT id_new, n FROM p WHERE n = {n}"
                ))
                .await;
            let whole = "a JOIN p ON p.id = a.p AND p.id_new = a.p_new WHERE id_new > 0";
            assert_eq!(trial.count(whole).await, n * 10, "{kind} {phase}");
        }
        trial
            .run(&format!("INSERT INTO p (id_new) SELECT (1 << 62) + seq FROM {}", numbers(1, 3)))
            .await;
        trial.run("INSERT INTO p (n) SELECT 5").await;
        assert!(trial.session.run("INSERT INTO a (n) SELECT 5").await.is_err(), "{kind}");
        advance_to(&mut migration, Phase::Contracted).await;
        assert_eq!(trial.count("p WHERE id_new > 0").await, 14, "{kind}");
        assert!(trial.session.run("INSERT INTO p (n) VALUES (5)").await.is_err(), "{kind}");
    }
}

async fn an_insert_without_column_names_works_or_the_plan_warns(engine: Engine) {
    let mut trial = Trial::new(engine, PAIR).await;
    let course = trial.plan().await.course(Settings::default()).unwrap();
    let warns = course[0].risk.what.contains("INSERT without column names fails");
    assert_eq!(warns, engine == Engine::Sqlite);
    let mut migration = trial.begin(&[]).await;
    for (phase, n) in Phase::ALL[1..10].iter().zip(10..) {
        advance_to(&mut migration, *phase).await;
        let sql = format!("INSERT INTO p VALUES ({n}, 0); INSERT INTO a VALUES ({n}, {n}, 0)");
        assert_eq!(trial.session.run(&sql).await.is_err(), warns, "{phase}");
    }
    advance_to(&mut migration, Phase::Contracted).await;
    trial.run("SELECT id_new FROM (SELECT * FROM p) every").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_the_operators_changes_to_a_new_column_are_kept() {
    let mut trial = Trial::new(Engine::MariaDb, PAIR).await;
    trial.wish.target = Target::uuid();
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, Phase::Expanded).await;
    trial.run("ALTER TABLE p MODIFY id_new BINARY(16) NULL").await;
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    let id =
        dump::rows(&mut trial.session, "SELECT hex(id_new) FROM (SELECT * FROM p) every").await;
    trial.run(&format!("ALTER TABLE a ALTER p_new SET DEFAULT x'{}'", id[0])).await;
    advance_to(&mut migration, Phase::Contracted).await;
    trial.run("INSERT INTO a (id) VALUES (9)").await;
    assert!(trial.session.run("INSERT INTO p (n) VALUES (5)").await.is_err());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_the_counter_does_not_conflict_with_a_snapshot() {
    let mut trial = Trial::new(Engine::MariaDb, PAIR).await;
    advance_to(&mut trial.begin(&[]).await, Phase::Expanded).await;
    let mut app = trial.database.session().await;
    let isolates = !app.is_mysql();
    app.run("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ").await.unwrap();
    app.run(if isolates { "SET innodb_snapshot_isolation = ON" } else { "DO 0" }).await.unwrap();
    for id in 3..6 {
        app.run("START TRANSACTION; SELECT * FROM p").await.unwrap();
        // Simulate other connections that advance the triggers' id counter.
        trial.run("UPDATE idgen_migrate_p_position SET last = last + 1").await;
        app.run(&format!("INSERT INTO p (id) VALUES ({id})")).await.unwrap();
    }
    assert_eq!(app.number("SELECT count(DISTINCT id_new) FROM p", &[]).await.unwrap(), 3);
    if !isolates {
        return;
    }
    // Snapshot isolation still applies to the app's own rows.
    trial.run("UPDATE p SET n = 7 WHERE id = 1").await;
    let error = app.run("UPDATE p SET n = 8 WHERE id = 1").await.unwrap_err();
    assert!(error.to_string().contains("1020") && error.is_retryable(), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_snapshot_from_before_a_rebuild_is_retryable() {
    let trial = Trial::new(Engine::MariaDb, PAIR).await;
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, Phase::Constrained).await;

    let mut app = trial.database.session().await;
    app.run("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ").await.unwrap();
    app.run("START TRANSACTION WITH CONSISTENT SNAPSHOT").await.unwrap();
    advance_to(&mut migration, Phase::Swapped).await;

    let error = app.run("SELECT * FROM p").await.unwrap_err();
    assert!(error.to_string().contains("1412") && error.is_retryable(), "{error}");
    app.run("ROLLBACK; SELECT * FROM p").await.unwrap();
}

/// The triggers must also work in an older SQLite. For example, Debian 12 has SQLite 3.40, which
/// lacks the function `unhex`.
#[ignore = "needs the program sqlite3: scripts/test schemas"]
#[tokio::test(flavor = "multi_thread")]
async fn sqlite_of_the_system_runs_the_triggers_for_uuids() {
    let mut trial = Trial::new(Engine::Sqlite, PAIR).await;
    trial.wish.target = Target::uuid();
    let mut migration = trial.begin(&[]).await;
    for (phase, n) in Phase::ALL[1..10].iter().zip(10..) {
        advance_to(&mut migration, *phase).await;
        let sql =
            format!("INSERT INTO p (id) VALUES ({n}); INSERT INTO a (id, p) VALUES ({n}, {n})");
        let file = trial.database.address.strip_prefix("sqlite:").unwrap();
        let ran =
            Command::new("sqlite3").args(["-cmd", ".timeout 60000", file, &sql]).output().unwrap();
        assert!(ran.status.success(), "{phase}: {ran:?}");
        assert_eq!(trial.count("sqlite_schema WHERE sql LIKE '%unhex%'").await, 0);
    }
    let report = migration.verify().await.unwrap();
    assert_eq!((report.makers.trigger, report.faults()), (9, Vec::new()));
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_in_utf16_needs_a_later_version_for_uuids() {
    let database = Database::file(&format!("PRAGMA encoding = 'UTF-16'; {PAIR}")).await;
    let mut trial = Trial::within(database, "PRAGMA journal_mode = WAL").await;
    trial.wish.target = Target::uuid();
    trial.assert_finding("", "SQLite 3.41").await;
    advance_to(&mut trial.begin(&[]).await, Phase::Backfilled).await;
    trial.run("INSERT INTO p (id) VALUES (3)").await;
    assert_eq!(trial.count("p WHERE length(id_new) = 16").await, 3);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_the_gate_of_segments_sees_cached_numbers() {
    let schema = "CREATE SEQUENCE \"it's\" CACHE 1000000; \
        CREATE TABLE p (id bigint PRIMARY KEY DEFAULT nextval('\"it''s\"'))";
    let mut trial = Trial::new(Engine::Postgres, schema).await;
    let source = idgen_migrate::segment::find(&mut trial.session, "p", None).await.unwrap();
    let address = trial.database.address.clone();
    let options = Options { quiet: crate::HANGING, ..Options::default() };
    let mut change = Change::begin(&address, "p", &source, 10, options).await.unwrap();
    change.advance().await.unwrap();
    let mut app = trial.database.session().await;
    app.run("INSERT INTO p DEFAULT VALUES").await.unwrap();
    let writes = tokio::spawn(async move {
        while app.run("INSERT INTO p DEFAULT VALUES").await.is_ok() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    });
    let error = change.advance().await.unwrap_err().to_string();
    writes.abort();
    assert!(error.contains("(old-writers)") && !error.contains("(above)"), "{error}");
    let cached = "pg_sequence WHERE seqcache = 1000000";
    assert_eq!(trial.count(cached).await, 1);
    // `advance` switches the sequence's cache off while it watches for clients that still take
    // single numbers. Simulate a crash at that point. A later rollback must switch the cache on
    // again.
    drop(change);
    let stopping = Options { failpoints: Failpoints::stop_at(1), ..Options::default() };
    Change::open(&address, "p", stopping).await.unwrap().advance().await.unwrap_err();
    assert_eq!(trial.count(cached).await, 0);
    Change::open(&address, "p", Options::default()).await.unwrap().roll_back().await.unwrap();
    assert_eq!(trial.count(cached).await, 1);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_the_apps_triggers_see_no_blanks() {
    let mut trial = Trial::new(Engine::MariaDb, PAIR).await;
    trial.run("CREATE TRIGGER one BEFORE INSERT ON p FOR EACH ROW SET NEW.id = coalesce(NEW.id, NEW.n); \
         CREATE TRIGGER two BEFORE INSERT ON a FOR EACH ROW SET NEW.p = coalesce(NEW.p, NEW.id)").await;
    let mut migration = trial.begin(&[]).await;
    for (phase, n) in [(Phase::Constrained, 10), (Phase::Swapped, 20)] {
        advance_to(&mut migration, phase).await;
        trial
            .run(&format!("INSERT INTO p (n) VALUES ({n}); INSERT INTO a (id) VALUES ({n})"))
            .await;
    }
    trial.run("DROP TRIGGER one; DROP TRIGGER two").await;
    advance_to(&mut migration, Phase::Contracted).await;
    assert_eq!(trial.count("a JOIN p ON p.id_new = a.p_new AND p.n = a.id").await, 3);
    assert_eq!(
        trial.count("information_schema.triggers WHERE event_object_schema = DATABASE()").await,
        0
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_the_next_phase_lets_a_narrow_sequence_wrap() {
    let schema = "CREATE TABLE p (id serial PRIMARY KEY); INSERT INTO p DEFAULT VALUES";
    let mut trial = Trial::new(Engine::Postgres, schema).await;
    let mut migration = trial.begin(&[]).await;
    let wrapping = "pg_sequences WHERE sequencename = 'p_id_seq' AND cycle AND min_value < 0";
    advance_to(&mut migration, Phase::Expanded).await;
    assert_eq!(trial.count(wrapping).await, 1);

    // An earlier release left the sequence as it was.
    trial.run("ALTER SEQUENCE p_id_seq MINVALUE 1 NO CYCLE").await;
    advance_to(&mut migration, Phase::DualWrite).await;
    assert_eq!(trial.count(wrapping).await, 1);

    back_to_planned(&mut migration).await;
    assert_eq!(trial.count(wrapping).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_the_next_phase_adds_missing_blanks() {
    let mut trial = Trial::new(Engine::MariaDb, PAIR).await;
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, Phase::Constrained).await;
    // The column has a special default (a "blank") that lets an INSERT leave it out. idgen's first
    // release did not set this default. Remove it, to simulate a migration begun by that release.
    trial.run("ALTER TABLE p MODIFY id_new BIGINT NOT NULL").await;
    advance_to(&mut migration, Phase::Verified).await;
    trial.run("INSERT INTO p (id) SELECT 5").await;
    assert_eq!(trial.count("p WHERE id_new > 0").await, 3);
}

every_engine!(schemas: an_insert_without_column_names_works_or_the_plan_warns);
