//! Tests the backfill of referring tables that have no key. It splits them into chunks by the
//! physical location of their rows.

use std::sync::Arc;
use std::time::Duration;

use idgen_migrate::plan::Settings;
use idgen_migrate::session::{Engine, Session};
use idgen_migrate::{Error, Failpoints, Migration, Options, Phase};
use idgen_testkit::Deadline;

use crate::course::advance_to;
use crate::every_engine;
use crate::instances::own;
use crate::progress_reports::Heard;
use crate::references::{mismatched, planned, quick_options};
use crate::server::{Database, run};

const ROWS: i64 = 3_000;

async fn shop(engine: Engine) -> Database {
    let database = Database::new(engine).await;
    let mut session = database.session().await;
    let rows: Vec<_> = (0..ROWS).map(|n| format!("({}, 'note {n}')", n % 2 + 1)).collect();
    for sql in [
        "CREATE TABLE c (id BIGINT NOT NULL, CONSTRAINT c_pkey PRIMARY KEY (id))",
        "CREATE TABLE o (c_id BIGINT, note VARCHAR(100), CONSTRAINT o_c FOREIGN KEY (c_id) REFERENCES c (id))",
        "INSERT INTO c (id) VALUES (1), (2)",
        &format!("INSERT INTO o (c_id, note) VALUES {}", rows.join(", ")),
    ] {
        run(&mut session, sql).await;
    }
    database
}

async fn a_table_without_a_key_is_filled_in_parts(engine: Engine) {
    let database = shop(engine).await;
    let mut session = database.session().await;
    let plan = planned(&database, "c").await;
    assert!(plan.course(Settings::default()).is_ok(), "the plan can be shown");
    let failpoints = Failpoints::default();
    let options = Options { chunk_rows: 100, failpoints: failpoints.clone(), ..quick_options() };
    let mut migration = Migration::begin(&database.address, &plan, options).await.unwrap();
    advance_to(&mut migration, Phase::Backfilling).await;
    // Update, delete and insert rows before their chunks are filled. An update may move a row to
    // another physical location.
    run(&mut session, "UPDATE o SET note = 'moved' WHERE c_id = 2").await;
    run(&mut session, "DELETE FROM o WHERE note = 'note 0'").await;
    run(&mut session, "INSERT INTO o (c_id) VALUES (2), (NULL)").await;
    advance_to(&mut migration, Phase::Backfilled).await;
    let passed = failpoints.passed();
    let chunks = passed.iter().filter(|name| *name == "chunk committed").count();
    // The customers fit into one chunk. On MariaDB, the orders are one chunk too: they have no key,
    // and MariaDB does not expose the physical location of rows to split them by.
    if engine == Engine::MariaDb {
        assert_eq!(chunks, 2);
    } else {
        assert!(chunks > 15, "{chunks}");
    }
    assert_eq!(mismatched(&mut session, "o", "c_id").await, 0);
    advance_to(&mut migration, Phase::Contracted).await;
    let whole = "SELECT count(*) FROM o JOIN c ON c.id_new = o.c_id_new";
    assert_eq!(session.number(whole, &[]).await.unwrap(), ROWS);
}

/// Options with one worker, so that chunks are filled in order.
fn in_order() -> Options {
    Options { chunk_rows: 100, workers: 1, ..quick_options() }
}

/// Runs the backfill, and simulates a crash once it has filled `chunks` chunks. Only chunks of the
/// column `plan.carriers[pass]` are counted.
async fn filled_so_far(database: &Database, pass: i64, chunks: i64) {
    let mut session = database.session().await;
    let done = format!(
        "SELECT count(*) FROM {} WHERE pass = {pass} AND done > 0",
        own(database.engine, "ledger")
    );
    for number in 1.. {
        let options = Options { failpoints: Failpoints::stop_at(number), ..in_order() };
        let mut migration = Migration::open(&database.address, "c", options).await.unwrap();
        let error = migration.advance().await.unwrap_err();
        assert!(matches!(error, Error::Failpoint(_)), "{error}");
        if session.number(&done, &[]).await.unwrap() >= chunks {
            return;
        }
    }
}

/// Creates the shop, and advances its migration to `backfilling`. No row is filled yet.
async fn backfilling(engine: Engine) -> (Database, Session) {
    let database = shop(engine).await;
    let session = database.session().await;
    let plan = planned(&database, "c").await;
    let mut migration = Migration::begin(&database.address, &plan, in_order()).await.unwrap();
    advance_to(&mut migration, Phase::Backfilling).await;
    (database, session)
}

/// A row can move from a chunk that is not filled yet into a chunk that is already finished.
/// Neither chunk then fills the row, so the backfill must catch it afterwards.
async fn rows_that_move_between_chunks_are_filled(engine: Engine) {
    let (database, mut session) = backfilling(engine).await;
    filled_so_far(&database, 1, 8).await;
    if engine == Engine::Postgres {
        // VACUUM makes room in the pages of finished chunks, so that updated rows move there.
        run(&mut session, "VACUUM o").await;
    }
    let (moves, met) = match engine {
        Engine::Postgres => ("note = 'moved ' || note", "ctid < '(8,0)'"),
        _ => ("rowid = -rowid", "rowid < 0"),
    };
    run(&mut session, &format!("UPDATE o SET {moves} WHERE note LIKE 'note 28%'")).await;
    let missed = format!("SELECT count(*) FROM o WHERE c_id_new IS NULL AND {met}");
    assert!(session.number(&missed, &[]).await.unwrap() > 50);
    let mut migration = Migration::open(&database.address, "c", in_order()).await.unwrap();
    advance_to(&mut migration, Phase::Backfilled).await;
    assert_eq!(mismatched(&mut session, "o", "c_id").await, 0);
    advance_to(&mut migration, Phase::Contracted).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_rows_that_move_between_chunks_are_filled() {
    rows_that_move_between_chunks_are_filled(Engine::Postgres).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_rows_that_move_between_chunks_are_filled() {
    rows_that_move_between_chunks_are_filled(Engine::Sqlite).await;
}

/// The test marks chunks as done without filling them, so the final sweep must fill many rows. The
/// sweep must work in small batches, and one locked row must not keep it from filling the others.
async fn rows_that_all_chunks_missed_are_filled_in_batches(engine: Engine) {
    let (database, mut session) = backfilling(engine).await;
    filled_so_far(&database, 0, 1).await;
    let planned = Options { failpoints: Failpoints::stop_at(1), ..in_order() };
    let mut migration = Migration::open(&database.address, "c", planned).await.unwrap();
    assert!(matches!(migration.advance().await, Err(Error::Failpoint(_))));
    drop(migration);
    let met = format!("UPDATE {} SET done = 1 WHERE pass = 1 AND done = 0", own(engine, "ledger"));
    run(&mut session, &met).await;
    let lacks = "SELECT count(*) FROM o WHERE c_id_new IS NULL";
    let before = session.number(lacks, &[]).await.unwrap();
    let (heard, failpoints) = (Arc::new(Heard::default()), Failpoints::default());
    let watch = Arc::clone(&heard) as _;
    let options = Options { watch, failpoints: failpoints.clone(), ..in_order() };
    let mut migration = Migration::open(&database.address, "c", options).await.unwrap();
    migration.pause(true).await.unwrap();
    let filled = tokio::spawn(async move { migration.advance().await.map(|_| migration) });
    heard.until("paused").await;
    let resumed = format!("UPDATE {} SET paused = 0", own(engine, "state"));
    if engine == Engine::Sqlite {
        run(&mut session, &resumed).await;
    } else {
        run(&mut session, "BEGIN").await;
        run(&mut session, "UPDATE o SET note = 'held' WHERE note = 'note 2999'").await;
        run(&mut database.session().await, &resumed).await;
        heard.until("attempt 1").await;
        let left = database.session().await.number(lacks, &[]).await.unwrap();
        assert!(left <= 100, "{left} of {before}");
        run(&mut session, "COMMIT").await;
    }
    let mut migration = filled.await.unwrap().unwrap();
    assert_eq!(mismatched(&mut session, "o", "c_id").await, 0);
    let parts = failpoints.passed().iter().filter(|name| *name == "some swept").count();
    assert!(parts >= usize::try_from(before / 100).unwrap(), "{parts} for {before} rows");
    advance_to(&mut migration, Phase::Contracted).await;
}

every_engine!(
    schemas:
    a_table_without_a_key_is_filled_in_parts,
    rows_that_all_chunks_missed_are_filled_in_batches
);

/// MariaDB fills a table without a key in one statement, which may take longer than the worker's
/// usual timeout. The worker must wait for it anyway. This test makes the statement slow by locking
/// a row.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_table_that_is_filled_at_once_is_waited_for() {
    let database = shop(Engine::MariaDb).await;
    let mut session = database.session().await;
    let plan = planned(&database, "c").await;
    let mut migration = Migration::begin(&database.address, &plan, quick_options()).await.unwrap();
    advance_to(&mut migration, Phase::Backfilling).await;
    drop(migration);
    let options = Options { answer_within: Duration::from_secs(1), retries: 0, ..quick_options() };
    run(&mut session, "BEGIN").await;
    run(&mut session, "UPDATE o SET note = 'held' WHERE note = 'note 7'").await;
    let mut migration = Migration::open(&database.address, "c", options).await.unwrap();
    let filled = tokio::spawn(async move { migration.advance().await.map(drop) });
    let mut watching = database.session().await;
    let waits = &format!(
        "SELECT count(*) FROM information_schema.processlist WHERE db = DATABASE() AND info LIKE 'UPDATE%' AND {}",
        crate::server::has_run_for(&watching, 2_000)
    );
    let deadline = Deadline::start();
    while watching.number(waits, &[]).await.unwrap() == 0 && !filled.is_finished() {
        deadline.check();
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    run(&mut session, "COMMIT").await;
    filled.await.unwrap().unwrap();
    assert_eq!(mismatched(&mut session, "o", "c_id").await, 0);
}
