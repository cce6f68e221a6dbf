//! Simulates a busy app that inserts, updates and deletes in all tables, and adapts to each phase
//! of the migration.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use idgen_migrate::app::{Known, Live, Old};
use idgen_migrate::session::Engine;
use idgen_testkit::SplitMix64;

use crate::actor::Actor;
use crate::mint::Mint;
use crate::record::Record;
use crate::server::Database;
use crate::shop::{Path, old_id};

/// What the load did.
#[derive(Debug, Default)]
pub(crate) struct Counts {
    pub(crate) writes: AtomicU64,
    pub(crate) reads: AtomicU64,
    pub(crate) retries: AtomicU64,
    pub(crate) triggered: AtomicU64,
    /// The number of requests that failed because they referred to a deleted customer. Any other
    /// foreign key error fails the test.
    pub(crate) gone: AtomicU64,
    /// The longest time that a request took, including its retries, in milliseconds. On SQLite an
    /// actor does not retry a failed request, but goes on to the next. A series of failed writes
    /// and the first successful one then count as one request.
    pub(crate) slowest: AtomicU64,
}

/// A load that runs until it is stopped.
pub(crate) struct Load {
    stop: Arc<AtomicBool>,
    pub(crate) counts: Arc<Counts>,
    tasks: Vec<tokio::task::JoinHandle<()>>,
}

impl Load {
    /// Starts `actors` simulated clients. Until the phase `swapped`, the first one plays an old
    /// version of the app, which knows no new ids.
    pub(crate) async fn start(
        database: &Database,
        path: Path,
        actors: u64,
        customers: u64,
    ) -> Self {
        let mut load = Self { stop: Arc::default(), counts: Arc::default(), tasks: Vec::new() };
        let record = Arc::new(Record::default());
        for number in 0..actors {
            let live =
                Live::join(&database.address, "customers", &format!("app-{number}")).await.unwrap();
            let live = Arc::new(live);
            let mut session = database.session().await;
            if database.engine == Engine::Sqlite {
                // Limit how long a write waits for SQLite's lock. After the timeout, the actor
                // reads the phase again before its next attempt.
                session.run("PRAGMA busy_timeout = 250").await.unwrap();
            }
            let actor = Actor {
                session,
                mint: Mint::new(path, Arc::clone(&live), number),
                live,
                path,
                number,
                random: SplitMix64::new(number),
                customers: (0..customers)
                    .filter(|n| n % actors == number)
                    .map(|n| Known { old: Some(Old(old_id(path, n))), new: None })
                    .collect(),
                counts: Arc::clone(&load.counts),
                record: Arc::clone(&record),
                orders: 1_000,
                misses: 0,
                patience: patience(database.engine, customers),
                failing_since: None,
            };
            load.tasks.push(tokio::spawn(actor.run(Arc::clone(&load.stop))));
        }
        load
    }

    /// Stops the load, and panics if an actor failed.
    pub(crate) async fn stop(self) -> Arc<Counts> {
        self.stop.store(true, Ordering::Relaxed);
        for task in self.tasks {
            task.await.unwrap();
        }
        self.counts
    }
}

/// Returns how many attempts of an actor may fail in a row.
///
/// On SQLite no client can write while tables are copied, and an attempt fails after 250 ms. The
/// copy takes longer with more customers, so the limit grows with their number.
fn patience(engine: Engine, customers: u64) -> u32 {
    let more = if engine == Engine::Sqlite { customers / 1_000 } else { 0 };
    50 + u32::try_from(more).unwrap()
}
