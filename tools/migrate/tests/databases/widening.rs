//! Tests of `--to bigint`, and of the report on how full the keys are.

use std::time::Duration;

use idgen_core::clock::SystemClock;
use idgen_migrate::plan::Links;
use idgen_migrate::session::Engine;
use idgen_migrate::target::Target;
use idgen_migrate::{Error, Failpoints, Headroom, Migration, Options, Phase};

use crate::answered::{survey, survey_with};
use crate::course::back_to_planned;
use crate::dump::{self, rows};
use crate::every_engine;
use crate::obstacles::closed;
use crate::server::Database;
use crate::trial::{PAIR, Trial, accepting};
use crate::triggers::lose;

/// A schema whose key has the definition `key`, and whose references have the type `id`.
async fn shop(key: &str, id: &str) -> Trial {
    let schema = format!(
        "CREATE TABLE p (id {key} PRIMARY KEY CHECK (id > 0), parent {id} REFERENCES p ON DELETE SET NULL, n int); \
         CREATE TABLE o (p_id {id} NOT NULL DEFAULT 1 REFERENCES p ON UPDATE CASCADE DEFERRABLE, n int, UNIQUE (p_id, n)); \
         CREATE TABLE l (p_id {id}, n int, FOREIGN KEY (p_id, n) REFERENCES o (p_id, n) ON UPDATE CASCADE); \
         CREATE TABLE e (p_id {id}); CREATE INDEX late ON l (n, p_id DESC) WHERE p_id > 1; \
         COMMENT ON COLUMN p.id IS 'the key'; COMMENT ON CONSTRAINT o_p_id_fkey ON o IS 'its owner'; \
         GRANT SELECT (id) ON p TO pg_monitor; GRANT USAGE ON SEQUENCE p_id_seq TO pg_monitor; \
         INSERT INTO p (parent, n) VALUES (NULL, 1), (1, 2), (1, 3); INSERT INTO o VALUES (1, 1), (2, 1); \
         INSERT INTO l VALUES (2, 1), (77, NULL); INSERT INTO e VALUES (3), (99)"
    );
    let mut trial = Trial::new(Engine::Postgres, &schema).await;
    trial.wish.target = Target::bigint();
    trial
}

async fn begin(trial: &mut Trial) -> Migration {
    let links = Links::default().reference("e.p_id");
    let plan = survey_with(&mut trial.session, &trial.wish, &links, &SystemClock).await.unwrap();
    assert_eq!(plan.findings, []);
    let options = Options { chunk_rows: 2, ..Options::default() };
    Migration::begin(&trial.database.address, &plan, options).await.unwrap()
}

/// The schema, regardless of the order of its columns.
pub(crate) async fn unordered(database: &Database) -> Vec<String> {
    let schema = dump::schema(database).await;
    let mut lines: Vec<_> = schema.lines().map(|it| it.trim_end_matches(',').to_owned()).collect();
    lines.sort();
    lines
}

/// Writes as an app that knows nothing of the migration.
async fn write(trial: &mut Trial, n: usize) {
    let sql = format!(
        "WITH made AS (INSERT INTO p (parent, n) VALUES (2, {n}) RETURNING id) INSERT INTO o (p_id, n) SELECT id, {n} FROM made; \
         INSERT INTO o (n) VALUES ({n} + 10); INSERT INTO l (p_id, n) SELECT p_id, n FROM o WHERE n = {n}; \
         UPDATE o SET p_id = 3 WHERE n = {n}; UPDATE e SET p_id = p_id + 1"
    );
    trial.run(&sql).await;
}

/// Checks that `trial` has the schema and the rows of a database that was wide from the start.
async fn assert_same(trial: &mut Trial, wide: &mut Trial) {
    assert_eq!(unordered(&trial.database).await, unordered(&wide.database).await);
    for (columns, table) in
        [("id, parent, n", "p"), ("p_id, n", "o"), ("p_id, n", "l"), ("p_id", "e")]
    {
        let query = format!("SELECT {columns} FROM {table}");
        assert_eq!(rows(&mut trial.session, &query).await, rows(&mut wide.session, &query).await);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_only_the_types_change() {
    for (narrow, wide) in [
        ("serial", "bigserial"),
        ("smallint GENERATED ALWAYS AS IDENTITY", "bigint GENERATED ALWAYS AS IDENTITY"),
    ] {
        let (mut trial, mut wide) = (shop(narrow, "int").await, shop(wide, "bigint").await);
        let before = dump::schema(&trial.database).await;
        let mut migration = begin(&mut trial).await;
        migration.advance_to(Phase::Swapped).await.unwrap();
        assert_eq!(migration.phase(), Phase::Constrained, "it stops before a phase that it lacks");
        back_to_planned(&mut migration).await;
        assert_eq!(dump::schema(&trial.database).await, before);
        for n in 20..25 {
            migration.advance().await.unwrap();
            write(&mut trial, n).await;
            write(&mut wide, n).await;
        }
        assert_eq!(migration.phase(), Phase::Contracted);
        for trial in [&mut trial, &mut wide] {
            trial.run("SELECT setval('p_id_seq', 2147483647)").await;
            write(trial, 50).await;
        }
        assert_eq!(trial.count("p WHERE id = 2147483648").await, 1);
        assert_same(&mut trial, &mut wide).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_the_last_phase_goes_on_after_a_crash_at_each_step() {
    let (mut trial, mut wide) = (shop("serial", "int").await, shop("bigserial", "bigint").await);
    begin(&mut trial).await.advance_to(Phase::Constrained).await.unwrap();
    for at in 0.. {
        let options = Options { failpoints: Failpoints::stop_at(at), ..Options::default() };
        let mut migration = Migration::open(&trial.database.address, "p", options).await.unwrap();
        if migration.phase() == Phase::Contracted {
            assert!(at > 8, "{at} crashes");
            break;
        }
        // The lock of the operator that has just crashed may still be held.
        let ended = loop {
            match migration.advance().await {
                Err(Error::Busy { .. }) => tokio::task::yield_now().await,
                ended => break ended,
            }
        };
        assert!(matches!(ended, Ok(_) | Err(Error::Failpoint(_))), "{ended:?}");
    }
    assert_same(&mut trial, &mut wide).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_policy_keeps_its_constants_and_holds_up_a_rollback() {
    let mut trial = shop("serial", "int").await;
    trial.run("CREATE POLICY own ON p USING (id = 2); DROP TABLE e").await;
    let mut migration = trial.begin(&[]).await;
    let mut findings = migration.plan().findings.iter().map(|it| it.what.clone());
    let advice = findings.find(|what| what.contains("between the phase constrained")).unwrap();
    while migration.phase() < Phase::Constrained {
        migration.advance().await.unwrap();
    }
    trial.run(advice.split('`').nth(1).unwrap()).await;
    while migration.phase() > Phase::Expanded {
        migration.roll_back().await.unwrap();
    }
    let error = migration.roll_back().await.unwrap_err().to_string();
    assert!(error.contains("used by policy own") && migration.under_way().is_none(), "{error}");
    trial.run("ALTER POLICY own ON p USING (id = 2)").await;
    migration.roll_back().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_view_and_a_wrong_copy_close_the_last_gate() {
    let mut trial = shop("serial", "int").await;
    let mut migration = begin(&mut trial).await;
    migration.advance_to(Phase::Constrained).await.unwrap();
    trial.run("CREATE VIEW v AS SELECT chr(id) FROM p").await;
    assert!(closed(&mut migration).await.contains("view v (takes no bigint)"));
    trial.run("DROP VIEW v").await;
    lose(&mut trial.session, "p", "disable", None).await;
    trial.run("UPDATE p SET id_new = 9 WHERE id = 3").await;
    lose(&mut trial.session, "p", "enable always", None).await;
    assert!(closed(&mut migration).await.contains("1 row of p.id has a wide copy"));
}

async fn a_forced_rollback_skips_a_dropped_table(engine: Engine) {
    let mut trial = Trial::of(engine, PAIR, "p", Target::bigint()).await;
    trial.begin(&[]).await.advance_to(Phase::Constrained).await.unwrap();
    trial.run("DROP TABLE a").await;
    let address = &trial.database.address;
    let mut migration = Migration::open(address, "p", accepting(&["schema"])).await.unwrap();
    back_to_planned(&mut migration).await;
    migration.forget().await.unwrap();
    let schema = dump::schema(&trial.database).await;
    assert!(!schema.contains("_new") && !schema.contains("idgen"), "{schema}");
    trial.run("INSERT INTO p VALUES (3, 3); DELETE FROM p").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_forced_rollback_skips_a_dropped_table() {
    a_forced_rollback_skips_a_dropped_table(Engine::Postgres).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_forced_rollback_skips_a_dropped_table() {
    a_forced_rollback_skips_a_dropped_table(Engine::MariaDb).await;
}

async fn a_key_that_cannot_be_widened_is_refused(engine: Engine) {
    let mut trial = Trial::new(engine, PAIR).await;
    trial.wish.target = Target::bigint();
    trial.wish.keep_key = true;
    let error = survey(&mut trial.session, &trial.wish, &SystemClock).await.unwrap_err();
    let expected = match engine {
        Engine::Postgres | Engine::MariaDb => "--key-order do not apply",
        Engine::Sqlite => "already have 64 bits",
    };
    assert!(error.to_string().contains(expected), "{error}");
}

async fn headroom_follows_keys_and_their_references(engine: Engine) {
    let key = match engine {
        Engine::Postgres => "serial",
        Engine::MariaDb => "INT AUTO_INCREMENT",
        Engine::Sqlite => "INTEGER",
    };
    // MariaDB requires a reference to have the type of its key.
    let narrow = if engine == Engine::MariaDb { "INT" } else { "SMALLINT" };
    let schema = format!(
        "CREATE TABLE p (id {key} PRIMARY KEY, n INT); INSERT INTO p (n) VALUES (1); \
         CREATE TABLE a (p_id {narrow} PRIMARY KEY, FOREIGN KEY (p_id) REFERENCES p (id))"
    );
    let mut trial = Trial::new(engine, &schema).await;
    let earlier = Headroom::read(&mut trial.session).await.unwrap();
    trial.run("INSERT INTO p (n) VALUES (2); INSERT INTO p (n) VALUES (3)").await;
    // The counter counts, even if its last row is gone.
    trial
        .run(if engine == Engine::Sqlite { "SELECT 1" } else { "DELETE FROM p WHERE n = 3" })
        .await;
    let mut all = Headroom::read(&mut trial.session).await.unwrap();
    all.sort_by_key(|it| it.table.clone());
    let limits: [i64; 2] = match engine {
        Engine::Postgres => [i16::MAX.into(), i32::MAX.into()],
        Engine::MariaDb => [i32::MAX.into(); 2],
        Engine::Sqlite => [i64::MAX; 2],
    };
    assert_eq!(Vec::from_iter(all.iter().map(|it| it.refers_to.as_deref())), [Some("p.id"), None]);
    for (column, limit) in all.iter_mut().zip(limits) {
        column.compare(&earlier, Duration::from_secs(4));
        assert_eq!(
            (column.last, column.greatest, column.per_second),
            (Some(3), limit.into(), Some(0.5))
        );
        assert_eq!(column.seconds_left(), Some((limit - 3) as f64 * 2.0));
    }
}

every_engine!(
    schemas:
    a_key_that_cannot_be_widened_is_refused,
    headroom_follows_keys_and_their_references
);
