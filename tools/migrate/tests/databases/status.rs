//! The status of a backfill while it runs.

use idgen_migrate::session::Engine;
use idgen_migrate::target::Target;
use idgen_migrate::{Error, Failpoints, Migration, Options, Phase};

use crate::course::{advance_to, begin, options};
use crate::races::{PATH, shop};
use crate::server::{numbers, run_past_triggers};
use crate::trial::Trial;

async fn the_status_shows_the_rate_and_the_remaining_rows(engine: Engine) {
    let database = shop(engine, 200).await;
    let small = || Options { chunk_rows: 20, workers: 1, ..options() };
    let mut migration = begin(&database, PATH, small()).await;
    let rows = |table: usize| migration.plan().tables[table].rows;
    let all: i64 = migration.plan().carriers.iter().map(|carrier| rows(carrier.table)).sum();
    advance_to(&mut migration, Phase::DualWrite).await;
    assert_eq!(migration.status().await.unwrap().filling, None);
    advance_to(&mut migration, Phase::Backfilling).await;
    let filling = migration.status().await.unwrap().filling.unwrap();
    assert_eq!((filling.rows_per_second, filling.seconds_left), (None, None));
    let before = filling.rows_left;
    assert_eq!(before, all, "unplanned columns count all rows of their table");
    drop(migration);

    // Simulate a crash after three chunks of 20 rows. A failpoint is a place where a test can stop
    // the migration. The backfill has one before the first chunk, and four in each chunk.
    let three = Options { failpoints: Failpoints::stop_at(1 + 4 * 3), ..small() };
    let mut migration = Migration::open(&database.address, "customers", three).await.unwrap();
    assert!(matches!(migration.advance().await, Err(Error::Failpoint(_))));
    let filling = migration.status().await.unwrap().filling.unwrap();
    assert_eq!(filling.rows_left, before - 60);
    assert!(filling.rows_per_second.is_some_and(|rate| rate > 0.0), "{filling:?}");
    assert!(filling.seconds_left.is_some_and(|left| left > 0.0), "{filling:?}");
    drop(migration);

    let mut migration = Migration::open(&database.address, "customers", small()).await.unwrap();
    advance_to(&mut migration, Phase::Backfilled).await;
    assert_eq!(migration.status().await.unwrap().filling, None);
}

async fn the_status_reads_no_table_and_shows_the_last_results(engine: Engine) {
    let database = shop(engine, 60).await;
    let mut migration = begin(&database, PATH, options()).await;
    advance_to(&mut migration, Phase::Backfilled).await;
    let mut session = database.session().await;
    let lost = "UPDATE customers SET id_new = NULL WHERE name = 'customer 7'";
    run_past_triggers(&mut session, "customers", 0, lost).await;
    let status = migration.status().await.unwrap();
    assert!(status.gate.iter().all(|check| check.open && check.name != "missing"), "{status:?}");
    let [unasked] = &status.unasked[..] else { panic!("{:?}", status.unasked) };
    let (found, _) = unasked.last.clone().unwrap();
    assert!(unasked.name == "missing" && found.starts_with("0 rows of customers"), "{found}");
    // `check` also runs the checks that read every table, and stores their results.
    let checks = migration.check().await.unwrap();
    let closed: Vec<_> = checks.iter().filter(|check| !check.open).collect();
    let expected = "1 row of customers lacks id_new: such rows bypassed the triggers";
    assert!(closed.len() == 1 && closed[0].found.starts_with(expected), "{closed:?}");
    let status = migration.status().await.unwrap();
    let (found, _) = status.unasked[0].last.clone().unwrap();
    assert!(found.starts_with("1 row of customers lacks id_new"), "{found}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_widening_counts_a_table_with_two_id_columns_once() {
    let schema = format!(
        "CREATE TABLE p (id INT PRIMARY KEY, boss INT, CONSTRAINT a FOREIGN KEY (boss) REFERENCES p (id)); \
         CREATE TABLE z (n INT PRIMARY KEY, p INT, CONSTRAINT b FOREIGN KEY (p) REFERENCES p (id)); \
         INSERT INTO p VALUES (1, NULL); INSERT INTO z SELECT seq, 1 FROM {}; ANALYZE TABLE z",
        numbers(1, 50)
    );
    let trial = Trial::of(Engine::MariaDb, &schema, "p", Target::bigint()).await;
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, Phase::Backfilling).await;
    assert_eq!(migration.status().await.unwrap().filling.unwrap().rows_left, 51);
}

crate::every_engine!(
    schemas:
    the_status_shows_the_rate_and_the_remaining_rows,
    the_status_reads_no_table_and_shows_the_last_results
);
