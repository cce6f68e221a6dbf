//! Tests the column from which a migration takes each row's time of creation. The cases are times
//! stored as numbers, and columns whose type cannot hold a time.

use idgen_core::clock::SystemClock;
use idgen_migrate::plan::{Risk, Wish};
use idgen_migrate::session::{Engine, Session};
use idgen_migrate::{Migration, Options, Phase};

use crate::answered::survey;
use crate::course::advance_to;
use crate::every_engine;
use crate::references::quick_options;
use crate::server::{Database, run};
use crate::shop::flakes;
use crate::trial::Trial;

/// Creates the table `d` with one row for each value in `times`. `created` is the type of its
/// column `created_at`.
async fn table(engine: Engine, created: &str, times: &[&str]) -> (Database, Session) {
    let database = Database::new(engine).await;
    let mut session = database.session().await;
    run(
        &mut session,
        &format!("CREATE TABLE d (id INTEGER NOT NULL, created_at {created}, CONSTRAINT d_pkey PRIMARY KEY (id))"),
    )
    .await;
    for (id, time) in times.iter().enumerate() {
        run(&mut session, &format!("INSERT INTO d VALUES ({id}, {time})")).await;
    }
    (database, session)
}

async fn numbers_are_seconds_or_milliseconds_by_their_size(engine: Engine) {
    for (kind, times, late, last) in [
        (
            "INTEGER",
            ["1650000000", "1650000001", "1650000002"],
            "1650000009",
            1_650_000_002_000_i64,
        ),
        (
            "BIGINT",
            ["1650000000000", "1650000001000", "1650000001999"],
            "1650000009000",
            1_650_000_001_999,
        ),
    ] {
        let (database, mut session) = table(engine, kind, &times).await;
        let plan = survey(&mut session, &Wish::new("d", flakes()), &SystemClock).await.unwrap();
        assert_eq!(plan.findings, [], "{kind}");
        let mut migration =
            Migration::begin(&database.address, &plan, quick_options()).await.unwrap();
        // A row inserted after the plan, but before the new columns exist, also gets an id with its
        // own time of creation.
        run(&mut session, &format!("INSERT INTO d VALUES (9, {late})")).await;
        advance_to(&mut migration, Phase::Verified).await;
        let ids = session.rows("SELECT id_new FROM d ORDER BY id", &[]).await.unwrap();
        let made = ids.iter().map(|row| (row.integer(0).unwrap() >> 22) + 1_577_836_800_000);
        let times = [1_650_000_000_000, 1_650_000_001_000, last, 1_650_000_009_000];
        assert_eq!(made.collect::<Vec<_>>(), times, "{kind}");
    }
}

async fn most_rows_outlying_stop_the_plan_until_they_are_accepted(engine: Engine) {
    // The first two times are microseconds. Read as milliseconds, they lie in the far future.
    let times = ["1650000000000000", "1650000000000001", "1650000000"];
    let (database, mut session) = table(engine, "BIGINT", &times).await;
    let plan = survey(&mut session, &Wish::new("d", flakes()), &SystemClock).await.unwrap();
    let [found] = &plan.findings[..] else { panic!("{:?}", plan.findings) };
    assert_eq!((found.risk, found.name.as_str()), (Risk::Stop, "outlying"));
    assert!(found.what.starts_with("2 rows have an outlying created_at"), "{}", found.what);
    let error = Migration::begin(&database.address, &plan, quick_options()).await.unwrap_err();
    assert!(error.to_string().contains("(outlying)"), "{error}");
    let mut accepting = quick_options();
    accepting.accepted.push("outlying".into());
    let mut migration = Migration::begin(&database.address, &plan, accepting).await.unwrap();
    advance_to(&mut migration, Phase::Verified).await;
    drop(migration);
    // If only half of the rows have outlying times, the plan only mentions them.
    let options = Options { accepted: Vec::new(), ..quick_options() };
    let (database, mut session) = table(engine, "BIGINT", &times[1..]).await;
    let plan = survey(&mut session, &Wish::new("d", flakes()), &SystemClock).await.unwrap();
    assert_eq!(plan.findings[0].risk, Risk::Care, "{:?}", plan.findings);
    Migration::begin(&database.address, &plan, options).await.unwrap();
}

/// Checks how the plan treats a column `created_at` whose type cannot hold a time.
///
/// If the plan only guessed the column from its name, it reports a finding. If the operator asked
/// for the column, planning fails. Both messages name the column and its type.
async fn refused(engine: Engine, kind: &str, time: &str, expected: &str) {
    let (_database, mut session) = table(engine, kind, &[time]).await;
    let expected = format!("created_at of d is of type {expected}");
    let wish = Wish::new("d", flakes());
    let plan = survey(&mut session, &wish, &SystemClock).await.unwrap();
    assert!(plan.findings[0].what.starts_with(&expected), "{:?}", plan.findings);
    let wish = Wish { created: Some("created_at".into()), ..wish };
    let error = survey(&mut session, &wish, &SystemClock).await.unwrap_err();
    assert!(error.to_string().starts_with(&expected), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_types_that_hold_no_time_are_refused() {
    refused(Engine::Postgres, "text", "'2023-04-05'", "text").await;
    refused(Engine::Postgres, "numeric", "1650000000.5", "numeric").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_types_that_hold_no_time_are_refused() {
    refused(Engine::MariaDb, "VARCHAR(30)", "'2023-04-05'", "varchar(30)").await;
    refused(Engine::MariaDb, "DOUBLE", "1650000000.5", "double").await;
}

every_engine!(
    schemas:
    numbers_are_seconds_or_milliseconds_by_their_size,
    most_rows_outlying_stop_the_plan_until_they_are_accepted
);

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_times_with_different_offsets_are_a_finding() {
    let schema = "CREATE TABLE p (id INT PRIMARY KEY, created_at TEXT NOT NULL); \
        INSERT INTO p VALUES (1, '2024-05-01 12:00:00+09:00'), (2, '2024-05-01 13:00:00+09:00')";
    let mut trial = Trial::new(Engine::Sqlite, schema).await;
    assert_eq!(trial.plan().await.findings, []);
    trial.run("INSERT INTO p VALUES (3, '2024-05-01 11:00:00-05:00')").await;
    trial.assert_finding("times", "does not sort by time").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_times_need_one_separator_but_may_omit_their_fraction() {
    let schema = "CREATE TABLE p (id INT PRIMARY KEY, created_at TEXT NOT NULL); \
        INSERT INTO p VALUES (1, '2024-05-01 12:00:00'), (2, '2024-05-01 13:00:00.250000')";
    let mut trial = Trial::new(Engine::Sqlite, schema).await;
    assert_eq!(trial.plan().await.findings, []);
    trial.run("INSERT INTO p VALUES (3, '2024-05-01T11:00:00')").await;
    trial.assert_finding("times", "has 2 formats").await;
}
