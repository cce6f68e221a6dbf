//! Tests that the plan reports every problem that would stop a migration later, and that it does
//! not refuse a migration that would work.

use idgen_core::clock::SystemClock;
use idgen_migrate::session::Engine;
use idgen_migrate::{Error, Phase};

use crate::answered::survey;
use crate::course::{advance_to, back_to_planned};
use crate::every_engine;
use crate::trial::{PAIR, Trial};

async fn a_generated_time_of_creation_orders_the_rows(engine: Engine) {
    let schema = "CREATE TABLE p (id INT PRIMARY KEY, n INT, \
        created_at BIGINT GENERATED ALWAYS AS (1700000000 + n) STORED); \
        INSERT INTO p (id, n) VALUES (1, 30), (2, 20), (3, 10)";
    let mut trial = Trial::new(engine, schema).await;
    let mut migration = trial.begin(&["locked"]).await;
    advance_to(&mut migration, Phase::Backfilling).await;
    // The backfill has already divided the rows into chunks by `created_at`. Changing `n` changes
    // `created_at`, and so moves this row out of its chunk. The new ids must still be in order.
    trial.run("UPDATE p SET n = 40 WHERE id = 3").await;
    advance_to(&mut migration, Phase::Contracted).await;
    assert_eq!(trial.count("p x JOIN p y ON x.n < y.n AND x.id_new < y.id_new").await, 3);
}

async fn composite_references_to_missing_rows_are_named_in_time(engine: Engine) {
    let mut trial = Trial::new(engine, PAIR).await;
    let unchecked = match engine {
        Engine::Postgres => "SET session_replication_role = replica",
        Engine::MariaDb => "SET foreign_key_checks = 0",
        Engine::Sqlite => "PRAGMA foreign_keys = OFF",
    };
    trial
        .run(&format!(
            "CREATE UNIQUE INDEX pair ON a (p, x); \
         CREATE TABLE b (p INT, x INT, CONSTRAINT b_a FOREIGN KEY (p, x) REFERENCES a (p, x)); \
         {unchecked}; INSERT INTO b VALUES (1, 1), (1, 7), (2, NULL)"
        ))
        .await;
    let expected = "1 row of b refers to no row of a through b_a";
    trial.assert_finding("", expected).await;
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, Phase::Backfilling).await;
    let error = migration.advance().await.unwrap_err().to_string();
    assert!(error.contains(expected), "{error}");
    trial.run("DELETE FROM b WHERE x = 7").await;
    advance_to(&mut migration, Phase::Contracted).await;
}

async fn a_plan_during_a_migration_names_that_migration(engine: Engine) {
    let mut trial = Trial::new(engine, PAIR).await;
    let mut migration = trial.begin(&[]).await;
    for now in [Phase::Expanded, Phase::Swapped] {
        advance_to(&mut migration, now).await;
        let error = survey(&mut trial.session, &trial.wish, &SystemClock).await.unwrap_err();
        assert!(matches!(error, Error::Exists { phase, .. } if phase == now), "{error}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_a_reference_may_be_the_rowid() {
    let mut trial = Trial::new(Engine::Sqlite, PAIR).await;
    trial
        .run("CREATE TABLE d (p INTEGER PRIMARY KEY REFERENCES p); INSERT INTO d VALUES (2)")
        .await;
    let mut migration = trial.begin(&[]).await;
    for (phase, id) in [(Phase::Expanded, 10), (Phase::Constrained, 20)] {
        advance_to(&mut migration, phase).await;
        trial.run(&format!("INSERT INTO p (id) VALUES ({id})")).await;
        trial.run(&format!("INSERT INTO d (p_new) SELECT id_new FROM p WHERE id = {id}")).await;
        assert_eq!(trial.count(&format!("d WHERE p = {id}")).await, 1, "{phase}");
        assert!(trial.session.run("INSERT INTO d (p_new) VALUES (7)").await.is_err(), "{phase}");
    }
    advance_to(&mut migration, Phase::Swapped).await;
    trial.run("INSERT INTO d (p_new) SELECT id_new FROM p WHERE id = 1").await;
    back_to_planned(&mut migration).await;
    advance_to(&mut migration, Phase::Contracted).await;
    assert_eq!(trial.count("d JOIN p ON p.id_new = d.p_new").await, 4);
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_broken_references_to_other_tables_are_named() {
    let mut trial = Trial::new(Engine::Sqlite, PAIR).await;
    trial.run("CREATE TABLE z (id INT PRIMARY KEY); ALTER TABLE a ADD z INT REFERENCES z").await;
    trial.run("PRAGMA foreign_keys = OFF; UPDATE a SET z = 1").await;
    trial.assert_finding("", "1 row of a refers to no row of z").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_generated_key_and_a_foreign_owner_stop_the_plan() {
    let schema = "CREATE TABLE p (n INT, id INT GENERATED ALWAYS AS (n + 1) STORED PRIMARY KEY); \
        GRANT SELECT ON p TO PUBLIC; SET ROLE pg_monitor";
    let mut trial = Trial::new(Engine::Postgres, schema).await;
    let plan = survey(&mut trial.session, &trial.wish, &SystemClock).await.unwrap();
    let names: Vec<_> = plan.findings.iter().map(|found| found.name.as_str()).collect();
    // The role may neither create the migration's schema nor alter the table.
    assert_eq!(names, ["rights", "rights", "dependents"], "{:?}", plan.findings);
}

/// One finding applies only before PostgreSQL 14, and another only from 18 on. Set
/// IDGEN_TEST_POSTGRES to try other server versions.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_findings_follow_the_version() {
    let mut trial = Trial::new(Engine::Postgres, PAIR).await;
    let version = trial.session.number("SHOW server_version_num", &[]).await.unwrap() / 10_000;
    let how = if version >= 18 { "NOT ENFORCED" } else { "" };
    trial
        .run(&format!("CREATE TABLE b (p INT REFERENCES p {how}); INSERT INTO b VALUES (1)"))
        .await;
    let findings = format!("{:?}", trial.plan().await.findings);
    assert_eq!(findings.contains("before 14"), version < 14, "{findings}");
    assert_eq!(findings.contains("NOT ENFORCED"), version >= 18, "{findings}");
    let mut migration = trial.begin(&["late"]).await;
    advance_to(&mut migration, Phase::Swapped).await;
    migration.roll_back().await.unwrap();
    advance_to(&mut migration, Phase::Contracted).await;
    assert_eq!(trial.session.run("INSERT INTO b VALUES (7)").await.is_ok(), version >= 18);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_covering_keys_published_logs_and_functions_of_rows_are_named() {
    let mut trial = Trial::new(Engine::Postgres, PAIR).await;
    trial
        .run(
            "CREATE TABLE k (p INT REFERENCES p, z INT, PRIMARY KEY (p) INCLUDE (z)); \
         CREATE TABLE l (p INT REFERENCES p); CREATE PUBLICATION sent FOR TABLE l; \
         CREATE FUNCTION whole() RETURNS SETOF p LANGUAGE sql AS 'SELECT * FROM p'; \
         CREATE FUNCTION part() RETURNS INT LANGUAGE sql AS 'SELECT id FROM whole()'",
        )
        .await;
    trial.assert_finding("", "k_pkey with INCLUDE depends on old ids").await;
    trial.assert_finding("rights", "l publishes updates").await;
    trial.assert_finding("", "function part").await;
}

every_engine!(
    schemas:
    a_generated_time_of_creation_orders_the_rows,
    composite_references_to_missing_rows_are_named_in_time,
    a_plan_during_a_migration_names_that_migration
);
