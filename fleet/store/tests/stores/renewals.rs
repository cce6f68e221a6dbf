//! Tests that a renewal finds its record by its key. If it read the other records, the load on the
//! server would grow with the square of the fleet.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use idgen_lease::{Hold, Wanted};
use idgen_rig::{MySql, Postgres, wait_until};
use idgen_store::RemoteStore;
use sqlx::postgres::PgPoolOptions;
use sqlx::sqlite::SqlitePoolOptions;
use tokio::runtime::Runtime;

use crate::server::{Server, sql};
use crate::{apart, ask, declared, node, take};

const MOST_ROWS: u64 = 10;

/// Takes the last node id, whose record comes after all others.
fn last_node(store: RemoteStore) -> Box<dyn Hold> {
    take(&declared(store), Wanted::This(node(1_023)))
}

fn add_a_thousand_records(address: &str) {
    let records: Vec<_> = (0..1_000)
        .map(|node| format!("('snowflake', {node}, 0, {node}, 0, 0, 1, 0, '')"))
        .collect();
    sql(address, &format!("INSERT INTO idgen_nodes VALUES {}", records.join(", ")));
}

/// Returns by how much one renewal raises a counter.
fn cost_of_renewal(hold: &mut dyn Hold, counter: impl Fn() -> u64) -> u64 {
    let before = counter();
    hold.grant(idgen_lease::Ask { length: 100, ..ask() }).unwrap();
    counter() - before
}

/// `rows_read` is a query for the rows that the server has read from tables.
fn reads_few_rows(server: &MySql, rows_read: &str) {
    let address = server.empty_database("shop");
    let mut hold = last_node(apart(&address));
    add_a_thousand_records(&address);

    let rows = cost_of_renewal(&mut *hold, || server.query(rows_read).parse().unwrap());
    println!("{rows} rows");
    assert!((1..=MOST_ROWS).contains(&rows), "{rows}");
}

#[test]
#[ignore = "needs MariaDB: scripts/test stores"]
fn mariadb_reads_few_rows() {
    let rows_read = "SELECT sum(rows_read) FROM information_schema.table_statistics \
        WHERE table_schema = 'shop'";
    reads_few_rows(&MySql::mariadb(&["--userstat=1"]), rows_read);
}

#[test]
#[ignore = "needs MySQL: scripts/test mysql"]
fn oracles_mysql_reads_few_rows() {
    let rows_read = "SELECT sum(count_fetch) FROM performance_schema.table_io_waits_summary_by_table \
        WHERE object_schema = 'shop'";
    reads_few_rows(&MySql::oracles(&[]), rows_read);
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn postgres_reads_few_rows() {
    let server = Postgres::start();
    let address = server.address();
    let runtime = Runtime::new().unwrap();
    let pool = runtime.block_on(PgPoolOptions::new().max_connections(1).connect(&address)).unwrap();
    let mut hold = last_node(runtime.block_on(async { RemoteStore::postgres(&pool) }));
    add_a_thousand_records(&address);

    let rows = cost_of_renewal(&mut *hold, || {
        // A backend reports its counts when it ends.
        runtime.block_on(async { pool.acquire().await?.close().await }).unwrap();
        let others = "SELECT '' FROM pg_stat_activity WHERE backend_type = 'client backend' \
            AND pid <> pg_backend_pid()";
        wait_until("the backend has ended", || sql(&address, others).is_empty());

        let rows_read =
            "SELECT CAST(sum(seq_tup_read + idx_tup_fetch) AS text) FROM pg_stat_user_tables";
        sql(&address, rows_read)[0].parse().unwrap()
    });
    println!("{rows} rows");
    assert!((1..=MOST_ROWS).contains(&rows), "{rows}");
}

/// SQLite counts no rows, but each row that it reads takes a step of its virtual machine.
#[test]
fn sqlite_takes_no_more_steps_beside_other_records() {
    let server = Server::sqlite();
    let runtime = Runtime::new().unwrap();
    let pool = SqlitePoolOptions::new().max_connections(1).connect(server.address());
    let pool = runtime.block_on(pool).unwrap();
    let mut hold = last_node(runtime.block_on(async { RemoteStore::sqlite(&pool) }));

    let steps = Arc::new(AtomicU64::new(0));
    let counted = Arc::clone(&steps);
    runtime.block_on(async {
        let mut connection = pool.acquire().await.unwrap();
        connection.lock_handle().await.unwrap().set_progress_handler(1, move || {
            counted.fetch_add(1, Ordering::Relaxed);
            true
        });
    });

    let alone = cost_of_renewal(&mut *hold, || steps.load(Ordering::Relaxed));
    add_a_thousand_records(server.address());
    let beside_others = cost_of_renewal(&mut *hold, || steps.load(Ordering::Relaxed));
    assert!((1..=alone + 1).contains(&beside_others), "{beside_others} steps, and {alone} alone");
}
