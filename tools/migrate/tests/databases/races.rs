//! Tests what can disturb a migration: a second operator, locks, deadlocks, a pause, unusual rows.

use std::sync::Arc;
use std::time::Duration;

use idgen_core::clock::SystemClock;
use idgen_migrate::plan::Risk;
use idgen_migrate::session::{Engine, Session};
use idgen_migrate::{Error, Ladder, Migration, Options, Phase, Watch};
use idgen_testkit::Deadline;

use crate::answered::survey;
use crate::course::{advance_to, back_to_planned, begin, options};
use crate::every_engine;
use crate::progress_reports::Heard;
use crate::references;
use crate::server::{Database, run, run_past_triggers};
use crate::shop::{self, Path, at, old_id};

pub(crate) const PATH: Path = Path::UuidToFlake;

pub(crate) async fn shop(engine: Engine, customers: u64) -> Database {
    let database = Database::new(engine).await;
    let mut session = database.session().await;
    shop::create(&mut session, PATH).await;
    shop::fill(&mut session, PATH, customers).await;
    database
}

async fn two_operators_at_once(engine: Engine) {
    let database = shop(engine, 50).await;
    drop(begin(&database, PATH, options()).await);
    for phase in [Phase::Planned, Phase::Expanded, Phase::DualWrite] {
        let open = || Migration::open(&database.address, "customers", options());
        let (mut one, mut other) = (open().await.unwrap(), open().await.unwrap());
        // The migration refuses to advance until the clock reaches the first tick that apps may
        // use. Wait here until all checks pass, so that only the race between the two operators can
        // cause a failure.
        let deadline = Deadline::start();
        while one.status().await.unwrap().gate.iter().any(|check| !check.open) {
            deadline.check();
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        let ended = tokio::join!(one.advance(), other.advance());
        let errors: Vec<_> = [ended.0, ended.1].into_iter().filter_map(Result::err).collect();
        assert_eq!(errors.len(), 1, "{errors:?}");
        assert!(matches!(errors[0], Error::Busy { .. } | Error::Moved { .. }), "{errors:?}");
        assert_eq!(open().await.unwrap().phase(), phase.next().unwrap());
    }
}

async fn outlying_times_are_found_and_edited_ones_keep_their_place(engine: Engine) {
    let database = shop(engine, 60).await;
    let mut session = database.session().await;
    let set = |number, at: &str| {
        format!("UPDATE customers SET created_at = '{at}' WHERE id = '{}'", old_id(PATH, number))
    };
    let (early, late, expected) = match engine {
        // SQLite stores times as text, so they must all have the same format.
        Engine::Sqlite => ("1970-01-02 00:00:00.000", "2190-01-01 00:00:00.000", ("1970", "2190")),
        Engine::MariaDb => ("1970-01-02 00:00:00", "2190-01-01 00:00:00", ("1970", "2190")),
        // PostgreSQL has special values that lie before and after every other time.
        Engine::Postgres => ("-infinity", "infinity", ("as far as -004713", "as far as +294276")),
    };
    let sql = set(7, late);
    run(&mut session, &sql).await;
    let sql = set(50, early);
    run(&mut session, &sql).await;
    let plan = survey(&mut session, &PATH.wish(), &SystemClock).await.unwrap();
    let found: Vec<_> = plan.findings.iter().filter(|found| found.risk == Risk::Care).collect();
    assert_eq!(found.len(), 2, "{found:?}");
    assert!(found[0].what.contains(expected.0) && found[1].what.contains(expected.1), "{found:?}");

    let mut migration = Migration::begin(&database.address, &plan, options()).await.unwrap();
    advance_to(&mut migration, Phase::Backfilling).await;
    // This row's time of creation changes after its chunk was planned, but before the chunk is
    // filled.
    let sql = set(20, late);
    run(&mut session, &sql).await;
    let sql = format!("UPDATE customers SET name = 'kept' WHERE id = '{}'", old_id(PATH, 21));
    run(&mut session, &sql).await;
    let evidence = advance_to(&mut migration, Phase::Verified).await;
    let report = evidence.last().and_then(|evidence| evidence.report.clone()).unwrap();
    assert_eq!((report.makers.trigger, report.makers.backfill), (1, 59));
    assert_eq!((report.out_of_order, report.rows), (0, 60));
}

async fn rows_edited_after_the_backfill_keep_their_new_id(engine: Engine) {
    let database = shop(engine, 60).await;
    let mut session = database.session().await;
    let mut migration = begin(&database, PATH, options()).await;
    advance_to(&mut migration, Phase::Backfilled).await;
    let where_is = |number| format!("WHERE id = '{}'", old_id(PATH, number));
    let id_of = |number| format!("SELECT id_new FROM customers {}", where_is(number));
    let before = session.number(&id_of(30), &[]).await.unwrap();
    for number in [30, 31] {
        let late = at(engine, 1_700_000_000_000);
        run(
            &mut session,
            &format!("UPDATE customers SET created_at = '{late}' {}", where_is(number)),
        )
        .await;
        run(
            &mut session,
            &format!("UPDATE customers SET created_at = '{late}' {}", where_is(number)),
        )
        .await;
    }
    let evidence = advance_to(&mut migration, Phase::Verified).await;
    let report = evidence.last().and_then(|evidence| evidence.report.clone()).unwrap();
    assert_eq!((report.out_of_order, report.edited, report.rows), (0, 2, 60));
    assert_eq!(session.number(&id_of(30), &[]).await.unwrap(), before);
    // The order check must still cover rows that were not edited. Swap the new ids of two such
    // rows, and expect the check to notice.
    let (one, other) = (33, 57); // no row refers to them
    let of_one = session.number(&id_of(one), &[]).await.unwrap();
    let of_other = session.number(&id_of(other), &[]).await.unwrap();
    for (number, id) in [(one, -1), (other, of_one), (one, of_other)] {
        let moved = format!("UPDATE customers SET id_new = {id} {}", where_is(number));
        run_past_triggers(&mut session, "customers", 0, &moved).await;
    }
    let report = migration.verify().await.unwrap();
    assert!(report.out_of_order > 0, "{report:?}");
}

async fn a_row_without_its_id_closes_the_gate(engine: Engine) {
    let database = shop(engine, 60).await;
    let mut migration = begin(&database, PATH, options()).await;
    advance_to(&mut migration, Phase::Backfilled).await;
    let mut session = database.session().await;
    let lost = format!("UPDATE customers SET id_new = NULL WHERE id = '{}'", old_id(PATH, 7));
    run_past_triggers(&mut session, "customers", 0, &lost).await;
    let error = migration.advance().await.unwrap_err();
    let expected = "1 row of customers lacks id_new: such rows bypassed the triggers; give them \
        ids for the current time with `idgen migrate adopt customers`, or roll back to planned, and \
        advance again, which destroys all new ids";
    assert!(
        matches!(&error, Error::Gate { into: "constrained", reasons, .. } if reasons.starts_with(expected)),
        "{error}"
    );
    back_to_planned(&mut migration).await;
    advance_to(&mut migration, Phase::Verified).await;
}

async fn a_dangling_reference_closes_the_gate_until_it_is_cleared(engine: Engine) {
    let database = references::shop(engine).await;
    let mut session = database.session().await;
    let written = "INSERT INTO o (n, c_id) VALUES (99, 77)";
    let past = match engine {
        Engine::Postgres => crate::server::past_triggers_of_postgres(written),
        Engine::MariaDb => {
            format!("SET foreign_key_checks = 0; {written}; SET foreign_key_checks = 1")
        }
        Engine::Sqlite => format!("PRAGMA foreign_keys = OFF; {written}; PRAGMA foreign_keys = ON"),
    };
    run(&mut session, &past).await;
    let mut migration = references::begun(&database).await;
    advance_to(&mut migration, Phase::Backfilling).await;
    for _ in 0..2 {
        let error = migration.advance().await.unwrap_err();
        let expected =
            "1 row of o lacks c_id_new: advance again; any rows that remain refer to a missing row";
        assert!(
            matches!(&error, Error::Gate { into: "backfilled", reasons, .. } if reasons.starts_with(expected)),
            "{error}"
        );
    }
    run(&mut session, "UPDATE o SET c_id = NULL WHERE n = 99").await;
    advance_to(&mut migration, Phase::Contracted).await;
}

/// Provokes a deadlock. Another session locks the last row of the only chunk. While the worker
/// waits for that row, the session tries to lock all other rows.
async fn a_deadlock_is_retried(engine: Engine) {
    let database = shop(engine, 100).await;
    let mut session = database.session().await;
    run(&mut session, "CREATE TABLE weights (n INTEGER)").await;
    let heard = Arc::new(Heard::default());
    let watch = Arc::clone(&heard) as Arc<dyn Watch>;
    let mut migration = begin(&database, PATH, Options { workers: 1, watch, ..options() }).await;
    advance_to(&mut migration, Phase::Backfilling).await;
    let last = "SELECT max(CAST(id AS CHAR(36))) FROM customers";
    let last = session.row(last, &[]).await.unwrap().unwrap().text(0).unwrap();
    assert_ne!(last, old_id(PATH, 0), "the locked row must not be the first row of the table");
    if engine == Engine::Postgres {
        // The worker must be the victim of the deadlock. PostgreSQL aborts the transaction whose
        // `deadlock_timeout` finds the deadlock first. So give the worker 3 s and the other session
        // 60 s, which leaves enough margin on a slow machine.
        let later = "DO $$ BEGIN EXECUTE format('ALTER DATABASE %I SET deadlock_timeout = 3000', current_database()); END $$";
        run(&mut session, later).await;
    }
    let mut other = database.session().await;
    if engine == Engine::Postgres {
        run(&mut other, "SET deadlock_timeout = 60000").await;
    }
    run(&mut other, "BEGIN").await;
    // In a deadlock, MariaDB aborts the transaction that has written less. Write many rows here, so
    // that it aborts the worker's transaction.
    let weights: Vec<_> = (0..5_000).map(|n| format!("({n})")).collect();
    run(&mut other, &format!("INSERT INTO weights VALUES {}", weights.join(", "))).await;
    run(&mut other, &format!("UPDATE customers SET name = 'a' WHERE id = '{last}'")).await;
    let filling = tokio::spawn(async move {
        advance_to(&mut migration, Phase::Backfilled).await;
        migration
    });
    let deadline = Deadline::start();
    while !waits_for_a_row(&mut session).await {
        deadline.check();
        assert!(!filling.is_finished(), "the chunk did not wait");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    run(&mut other, &format!("UPDATE customers SET name = 'b' WHERE id <> '{last}'")).await;
    run(&mut other, "COMMIT").await;
    let mut migration = filling.await.unwrap();
    assert!(heard.has("deadlock"), "{heard:?}");
    assert_eq!(migration.verify().await.unwrap().faults(), []);
    let renamed = "SELECT count(*) FROM customers WHERE name IN ('a', 'b') AND id_new IS NOT NULL";
    assert_eq!(session.number(renamed, &[]).await.unwrap(), 100, "the other writes survived");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
async fn postgres_a_deadlock_is_retried() {
    a_deadlock_is_retried(Engine::Postgres).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test migrate"]
async fn mariadb_a_deadlock_is_retried() {
    a_deadlock_is_retried(Engine::MariaDb).await;
}

/// Whether a session waits for a row that another session has locked. Not for SQLite, which has no
/// row locks.
pub(crate) async fn waits_for_a_row(session: &mut Session) -> bool {
    let query = match session.engine() {
        Engine::Postgres => {
            "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'"
        }
        Engine::MariaDb => &format!(
            "SELECT count(*) FROM information_schema.processlist WHERE db = DATABASE() \
             AND info LIKE 'UPDATE JSON_TABLE%' AND {}",
            crate::server::has_run_for(session, if session.is_mysql() { 1_000 } else { 50 })
        ),
        Engine::Sqlite => unreachable!("it has one writer at a time"),
    };
    session.number(query, &[]).await.unwrap() > 0
}

async fn a_pause_holds_the_backfill(engine: Engine) {
    let database = shop(engine, 100).await;
    let mut migration = begin(&database, PATH, Options { chunk_rows: 10, ..options() }).await;
    advance_to(&mut migration, Phase::Backfilling).await;
    let mut other = Migration::open(&database.address, "customers", options()).await.unwrap();
    other.pause(true).await.unwrap();
    let held = tokio::time::timeout(Duration::from_millis(500), migration.advance()).await;
    assert!(held.is_err(), "{held:?}");
    drop(migration);
    let status = other.status().await.unwrap();
    assert!(status.paused && status.passes[0].chunks == (0, 10), "{:?}", status.passes);
    other.pause(false).await.unwrap();
    drop(other);
    let mut migration = Migration::open(&database.address, "customers", options()).await.unwrap();
    advance_to(&mut migration, Phase::Verified).await;
}

every_engine!(
    #[ignore = "slow: scripts/test migrate"]
    two_operators_at_once,
    outlying_times_are_found_and_edited_ones_keep_their_place,
    rows_edited_after_the_backfill_keep_their_new_id,
    a_row_without_its_id_closes_the_gate,
    a_dangling_reference_closes_the_gate_until_it_is_cleared,
    a_pause_holds_the_backfill
);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
async fn postgres_a_lock_timeout_names_the_holders() {
    let database = shop(Engine::Postgres, 20).await;
    let ladder = Ladder {
        first: Duration::from_millis(10),
        longest: Duration::from_millis(40),
        attempts: 3,
        pause: Duration::from_millis(1),
    };
    let heard = Arc::new(Heard::default());
    let watch = Arc::clone(&heard) as Arc<dyn Watch>;
    let mut migration = begin(&database, PATH, Options { ladder, watch, ..options() }).await;
    let (mut other, mut innocent) = (database.session().await, database.session().await);
    let pid = |row: idgen_migrate::session::Row| row.integer(0).unwrap();
    let mut pids = Vec::new();
    for (session, query) in [
        (&mut innocent, "SELECT * FROM pg_sequences LIMIT 1"),
        (&mut other, "SELECT * FROM customers LIMIT 1"),
    ] {
        run(session, "BEGIN").await;
        run(session, query).await;
        let row = session.row("SELECT pg_backend_pid()", &[]).await.unwrap().unwrap();
        pids.push(format!("pid {} ", pid(row)));
    }
    let error = migration.advance().await.unwrap_err();
    let Error::Locked { attempts: 3, longest, in_all, holders, .. } = &error else {
        panic!("{error}")
    };
    assert!(holders.contains(&pids[1]) && in_all > longest, "{error}");
    assert!(
        !holders.contains(&pids[0]),
        "a session that uses none of the step's tables is not named: {error}"
    );
    // While an attempt waits for its lock, it blocks other sessions. The step then pauses for the
    // same time: 10 ms after the first attempt, and 20 ms after the second. The third attempt is
    // the last, so no pause follows it.
    for expected in [
        "attempt 1 failed, and the next one is in 10ms",
        "attempt 2 failed, and the next one is in 20ms",
    ] {
        assert!(heard.has(expected), "{heard:?}");
    }
    assert!(!heard.has("attempt 3"), "{heard:?}");
    run(&mut other, "COMMIT").await;
    migration.advance().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
async fn postgres_an_invalid_index_is_rebuilt() {
    let database = shop(Engine::Postgres, 60).await;
    let mut migration = begin(&database, PATH, options()).await;
    advance_to(&mut migration, Phase::Backfilled).await;
    let mut session = database.session().await;
    run(&mut session, "CREATE UNIQUE INDEX customers_pkey_new ON customers (id_new)").await;
    // Mark the index as invalid, as an interrupted build would leave it.
    run(
        &mut session,
        "UPDATE pg_index SET indisvalid = false WHERE indexrelid = 'customers_pkey_new'::regclass",
    )
    .await;
    advance_to(&mut migration, Phase::Constrained).await;
    let valid = "SELECT count(*) FROM pg_index WHERE indexrelid = 'customers_pkey_new'::regclass AND indisvalid AND indisunique";
    assert_eq!(session.number(valid, &[]).await.unwrap(), 1);
}
