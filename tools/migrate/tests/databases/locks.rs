//! Tests that a migration can lock several tables, even if one of them is always in use.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use idgen_migrate::Phase;
use idgen_migrate::session::Engine;

use crate::course::advance_to;
use crate::references::{begun, shop};
use crate::server::run;

/// Three readers keep overlapping transactions open on the table of orders, so the table is never
/// free. The migration must still get its lock on that table and reach the phase `swapped`.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_table_that_is_always_read_does_not_stop_the_swap() {
    let database = shop(Engine::Postgres).await;
    let mut migration = begun(&database).await;
    advance_to(&mut migration, Phase::ReadingNew).await;
    let ended = Arc::new(AtomicBool::new(false));
    let mut readers = Vec::new();
    for _ in 0..3 {
        readers.push(database.session().await);
    }
    let until = ended.clone();
    let reading = tokio::spawn(async move {
        let mut read = 0;
        for turn in 0.. {
            let reader = turn % readers.len();
            // End the oldest reader's transaction, while the newer readers continue.
            run(&mut readers[reader], "ROLLBACK").await;
            if until.load(Ordering::Relaxed) {
                break;
            }
            run(&mut readers[reader], "BEGIN").await;
            // A reader that would have to wait gives up.
            let lock = "LOCK TABLE o IN ACCESS SHARE MODE NOWAIT";
            read += usize::from(readers[reader].run(lock).await.is_ok());
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        read
    });
    let swapped = migration.advance().await;
    ended.store(true, Ordering::Relaxed);
    swapped.unwrap();
    assert!(reading.await.unwrap() > 0);
}
