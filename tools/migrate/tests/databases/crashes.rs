//! Kills migrations at every step, and at random times in the backfill. The results must be the
//! same as without crashes.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use idgen_migrate::session::Engine;
use idgen_migrate::{Error, Failpoints, Migration, Options, Phase};
use idgen_testkit::{Deadline, SplitMix64};
use tokio::sync::OnceCell;

use crate::course::{advance_to, begin, options};
use crate::fast_clock::hurried;
use crate::instances::own;
use crate::progress_reports::Heard;
use crate::server::{Database, run};
use crate::shop::{self, Path};
use crate::{dump, every_engine, references, thorough};

pub(crate) const CUSTOMERS: u64 = 60;

pub(crate) fn small() -> Options {
    hurried(Options { chunk_rows: 25, workers: 1, quiet: Duration::ZERO, ..options() })
}

pub(crate) async fn shop(engine: Engine, path: Path, customers: u64) -> Database {
    let database = Database::new(engine).await;
    let mut session = database.session().await;
    shop::create(&mut session, path).await;
    shop::fill(&mut session, path, customers).await;
    database
}

/// The contents of the tables: before the old ids are dropped, and afterwards.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Left {
    both: Vec<String>,
    new: Vec<String>,
}

impl Left {
    /// Finishes a migration and returns the contents of the tables.
    pub(crate) async fn by(database: &Database, mut migration: Migration) -> Self {
        advance_to(&mut migration, Phase::OldWritesStopped).await;
        let both = dump::contents(&mut database.session().await).await;
        advance_to(&mut migration, Phase::Contracted).await;
        let new = dump::contracted(&mut database.session().await).await;
        Self { both: without_random_bits(&both), new: without_random_bits(&new) }
    }
}

/// Cuts the random bits off each backfilled UUID, because they differ from run to run.
fn without_random_bits(rows: &[String]) -> Vec<String> {
    let is_separator = |character: char| !character.is_ascii_hexdigit() && character != '-';
    let cut = |part: &str| {
        let digits = part.trim_end_matches(is_separator).replace('-', "").to_lowercase();
        // The variant and the backfill's node id end the part that is not random.
        let is_backfilled =
            digits.len() == 32 && digits[12..13] == *"7" && digits[16..19] == *"bff";
        if is_backfilled { format!("{} ", &digits[..19]) } else { part.to_owned() }
    };
    rows.iter().map(|row| row.split_inclusive(is_separator).map(cut).collect()).collect()
}

/// The contents of the tables after a run without crashes. The result is cached for tests with the
/// same parameters.
pub(crate) async fn undisturbed(engine: Engine, path: Path, customers: u64) -> Left {
    type Runs = Vec<((Engine, Path, u64), Arc<OnceCell<Left>>)>;
    static RUNS: Mutex<Runs> = Mutex::new(Vec::new());
    let wanted = (engine, path, customers);
    let run = {
        let mut runs = RUNS.lock().unwrap();
        let known = runs.iter().find(|(key, _)| *key == wanted).map(|(_, run)| Arc::clone(run));
        known.unwrap_or_else(|| {
            let run = Arc::default();
            runs.push((wanted, Arc::clone(&run)));
            run
        })
    };
    let left = run.get_or_init(|| async {
        let database = shop(engine, path, customers).await;
        Left::by(&database, begin(&database, path, small()).await).await
    });
    left.await.clone()
}

async fn killed_at_every_step(engine: Engine) {
    killed_at_every_step_of(engine, Path::UuidToFlake).await;
}

async fn killed_at_every_step_of(engine: Engine, path: Path) {
    let database = shop(engine, path, CUSTOMERS).await;
    drop(begin(&database, path, small()).await);
    let mut stopped = Vec::new();
    let mut both = Vec::new();
    let mut number = 0;
    // In each phase: stop at the first failpoint, continue and stop at the second, and so on.
    loop {
        let failpoints = Failpoints::stop_at(number);
        let options = Options { failpoints: failpoints.clone(), ..small() };
        let mut migration = Migration::open(&database.address, "customers", options).await.unwrap();
        let phase = migration.phase();
        if phase == Phase::Contracted {
            break;
        }
        if phase == Phase::OldWritesStopped && both.is_empty() {
            both = dump::contents(&mut database.session().await).await;
        }
        match migration.advance().await {
            Ok(_) => number = 0,
            Err(Error::Failpoint(name)) => {
                stopped.push(format!("{phase}: {name}"));
                number += 1;
                let now = Migration::open(&database.address, "customers", small()).await.unwrap();
                if now.phase() != phase {
                    number = 0; // the failpoint came just after the phase change
                }
            }
            Err(Error::Gate { reasons, .. }) if reasons.contains("(fence)") => {
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
            Err(error) => panic!("{error} after {stopped:#?}"),
        }
    }
    println!("{engine:?}: stopped {} times", stopped.len());
    // SQLite has fewer places to stop, because one step there changes many tables.
    let least = if engine == Engine::Sqlite { 50 } else { 80 };
    assert!(stopped.len() > least, "{stopped:#?}");
    let new = dump::contracted(&mut database.session().await).await;
    assert_eq!(Left { both, new }, undisturbed(engine, path, CUSTOMERS).await);
}

async fn killed_at_random_in_the_backfill(engine: Engine) {
    killed_at_random_in_the_backfill_of(engine, Path::UuidToFlake).await;
}

async fn killed_at_random_in_the_backfill_of(engine: Engine, path: Path) {
    let customers = 600;
    let database = shop(engine, path, customers).await;
    let mut migration = begin(&database, path, small()).await;
    advance_to(&mut migration, Phase::Backfilling).await;
    drop(migration);
    let mut random = SplitMix64::new(3);
    let mut kills = 0_u64;
    loop {
        let failpoints = Failpoints::default();
        let options = Options { workers: 2, failpoints: failpoints.clone(), ..small() };
        let mut migration = Migration::open(&database.address, "customers", options).await.unwrap();
        let advance = migration.advance();
        tokio::pin!(advance);
        // Kill the run after a random pause. The pause starts when the first chunk begins, because
        // on a slow machine the run might otherwise be killed before it gets that far. The pauses
        // grow with the number of kills, so that the backfill finishes eventually.
        let pause = Duration::from_micros(random.below(4_000) * (kills / 2));
        let killed = async {
            let deadline = Deadline::start();
            while failpoints.passed().iter().all(|name| name != "chunk begins") {
                deadline.check();
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
            tokio::time::sleep(pause).await;
        };
        tokio::select! {
            ended = &mut advance => match ended {
                Ok(_) => break,
                // A write from the killed run may arrive after this run has read the state. The
                // next attempt reads the state again.
                Err(Error::Moved { .. }) => {}
                Err(error) => panic!("{error}"),
            },
            () = killed => kills += 1,
        }
    }
    println!("{engine:?}: killed {kills} times");
    assert!(kills > 3, "killed {kills} times only");
    let migration = Migration::open(&database.address, "customers", small()).await.unwrap();
    let left = Left::by(&database, migration).await;
    assert_eq!(left, undisturbed(engine, path, customers).await);
}

/// A worker may still be running when another operator rolls the migration back and starts again.
/// The test simulates this by changing the stored version while the worker is paused. The worker
/// must notice the change, and must not commit its chunk.
async fn a_worker_of_an_earlier_attempt_writes_nothing(engine: Engine) {
    let database = references::shop(engine).await;
    let mut session = database.session().await;
    let heard = Arc::new(Heard::default());
    let watch = Arc::clone(&heard) as _;
    let options = Options { watch, ..references::quick_options() };
    let plan = references::planned(&database, "c").await;
    let mut migration = Migration::begin(&database.address, &plan, options).await.unwrap();
    advance_to(&mut migration, Phase::Backfilling).await;
    migration.pause(true).await.unwrap();
    let late = tokio::spawn(async move { migration.advance().await.map(drop) });
    heard.until("paused").await;
    let moved = format!("UPDATE {} SET version = version + 9, paused = 0", own(engine, "state"));
    run(&mut session, &moved).await;
    let error = late.await.unwrap().unwrap_err();
    assert!(matches!(error, Error::Moved { .. }), "{error}");
    let filled = "SELECT count(*) FROM c WHERE id_new IS NOT NULL";
    assert_eq!(session.number(filled, &[]).await.unwrap(), 0);
    let done = format!("SELECT count(*) FROM {} WHERE done > 0", own(engine, "ledger"));
    assert_eq!(session.number(&done, &[]).await.unwrap(), 0);
}

async fn killed_on_the_way_from_a_sequence(engine: Engine) {
    killed_at_every_step_of(engine, Path::SequenceToFlake).await;
    killed_at_random_in_the_backfill_of(engine, Path::SequenceToFlake).await;
}

async fn killed_on_the_way_from_snowflakes(engine: Engine) {
    killed_at_every_step_of(engine, Path::FlakeToUuid).await;
    killed_at_random_in_the_backfill_of(engine, Path::FlakeToUuid).await;
}

every_engine!(
    #[ignore = "slow: scripts/test migrate"]
    killed_at_every_step,
    #[ignore = "slow: scripts/test migrate"]
    killed_at_random_in_the_backfill,
    a_worker_of_an_earlier_attempt_writes_nothing
);
thorough!(killed_on_the_way_from_a_sequence, killed_on_the_way_from_snowflakes);
