//! Whole migrations under load.

use std::sync::atomic::Ordering;
use std::time::Duration;

use idgen_core::clock::{Clock, SystemClock};
use idgen_migrate::plan::Wish;
use idgen_migrate::session::{Engine, Session};
use idgen_migrate::{Error, Evidence, Migration, Options, Phase};

use crate::answered::{ROUTINE, matching_by_chance, survey};
use crate::load::Load;
use crate::server::Database;
use crate::shop::{self, Path};

pub(crate) fn customers() -> u64 {
    let asked = std::env::var("IDGEN_TEST_MIGRATE_ROWS").ok();
    asked
        .map_or(500, |rows| rows.parse().expect("IDGEN_TEST_MIGRATE_ROWS is a number of customers"))
}

/// Options that give each table a few chunks, however many rows it has.
pub(crate) fn options() -> Options {
    let quarter = i64::try_from(customers() / 4).unwrap();
    let chunk_rows = quarter.clamp(50, Options::default().chunk_rows);
    // Let the migration advance even if the check `shadow` fails. That check needs an app that
    // looks rows up by both ids (shadow reads), and most tests run no such app. Nor do they insert
    // rows without a key after the last phase, keep new ids after a rollback, or have subscribers.
    let accepted = ["shadow", "key-default", "reuse", "subscribers"].into_iter().chain(ROUTINE);
    let accepted = accepted.map(String::from).collect();
    Options { chunk_rows, quiet: Duration::from_millis(300), accepted, ..Options::default() }
}

pub(crate) async fn begin(database: &Database, path: Path, options: Options) -> Migration {
    begin_with(database, &path.wish(), options).await
}

async fn begin_with(database: &Database, wish: &Wish, options: Options) -> Migration {
    let plan = survey(&mut database.session().await, wish, &SystemClock).await.unwrap();
    assert_eq!(plan.findings, [], "{wish:?}");
    Migration::begin(&database.address, &plan, options).await.unwrap()
}

/// Rolls back to the first phase.
pub(crate) async fn back_to_planned(migration: &mut Migration) {
    while migration.phase() > Phase::Planned {
        migration.roll_back().await.unwrap();
    }
}

/// How many times to retry a phase change that waits for the app. This covers at least ten minutes.
const MAX_RETRIES: u32 = 12_000;

/// Returns how long to sleep before retrying a phase change.
///
/// A phase change may be waiting for the clock to pass the fence (the first tick that apps may
/// use). Retrying before then is useless, and each attempt reads the whole catalog. So sleep until
/// the fence has passed. The exception is a fence that is 3 s or more away: it was set by a test's
/// fake clock, so do not wait for it.
fn pause(migration: &Migration) -> Duration {
    let plan = migration.plan();
    let fence = plan.target.lanes().unwrap().timebase().time_of(plan.fence.unwrap_or(0));
    let left = u64::try_from(fence.as_millis() - SystemClock.wall().as_millis()).ok();
    Duration::from_millis(50 + left.filter(|millis| *millis < 3_000).unwrap_or(0))
}

/// Advances to a phase. If a check fails only because the app or the clock is not ready yet, sleeps
/// and tries again. It dismisses the columns whose numbers have come to match ids by chance.
pub(crate) async fn advance_to(migration: &mut Migration, phase: Phase) -> Vec<Evidence> {
    let (mut evidence, mut closed) = (Vec::new(), 0);
    while migration.phase() < phase {
        match migration.advance().await {
            Ok(found) => {
                closed = 0;
                evidence.push(found);
            }
            Err(Error::Gate { reasons, .. })
                if ["(instances)", "(fence)", "(old-writers)", "no shadow read"]
                    .iter()
                    .any(|name| reasons.contains(name)) =>
            {
                closed += 1;
                assert!(
                    closed < MAX_RETRIES,
                    "the gate after {} stays closed: {reasons}",
                    migration.phase()
                );
                tokio::time::sleep(pause(migration)).await;
            }
            Err(Error::Gate { reasons, .. }) if !matching_by_chance(&reasons).is_empty() => {
                for column in matching_by_chance(&reasons) {
                    migration.dismiss(column).await.unwrap();
                }
            }
            Err(error) => panic!("{} on from {}: {error:?}", error, migration.phase()),
        }
    }
    evidence
}

async fn course(engine: Engine, path: Path, keep_key: bool) {
    let database = Database::new(engine).await;
    let mut session = database.session().await;
    shop::create(&mut session, path).await;
    shop::fill(&mut session, path, customers()).await;
    // The step `million` of scripts/test makes a table of the lines that begin with a bar.
    println!("| rows before | {}", rows(&mut session).await);
    // This load makes shadow reads, so the check `shadow` must pass without being accepted.
    let strict = Options { accepted: vec!["key-default".into()], ..options() };
    let wish = Wish { keep_key, ..path.wish() };
    let mut migration = begin_with(&database, &wish, strict).await;
    // Among a million customers, the load's order numbers are all ids by chance, and grow as high.
    migration.dismiss("orders.number").await.unwrap();
    let load = Load::start(&database, path, 4, customers()).await;
    let phases: Vec<_> = migration.plan().phases().skip(1).collect();
    let (last, mut locked) = (phases.last().copied(), 0);
    for phase in phases {
        let began = SystemClock.monotonic();
        let evidence = advance_to(&mut migration, phase).await;
        let seconds = (SystemClock.monotonic() - began).as_secs_f64();
        println!("| {phase} | {seconds:.1} s");
        for evidence in evidence {
            locked = locked.max(evidence.longest_lock_millis);
            if let Some(report) = evidence.report {
                assert_eq!(report.faults(), []);
                assert!(report.makers.app > 0 && report.makers.trigger > 0, "{:?}", report.makers);
                assert!(report.makers.backfill > 0);
            }
        }
        if phase == Phase::Swapped || keep_key && Some(phase) == last {
            // Verify again, to cover the rows that the load has written since the phase `verified`.
            tokio::time::sleep(Duration::from_millis(300)).await;
            assert_eq!(migration.verify().await.unwrap().faults(), []);
        }
    }
    tokio::time::sleep(Duration::from_millis(200)).await;
    let counts = load.stop().await;
    println!(
        "| rows after | {}\n| longest step under a lock | {locked} ms",
        rows(&mut session).await
    );
    for (label, count, unit) in [
        ("longest request of an app", &counts.slowest, " ms"),
        ("writes", &counts.writes, ""),
        ("reads", &counts.reads, ""),
        ("retried", &counts.retries, ""),
        ("requests that named a deleted customer", &counts.gone, ""),
    ] {
        println!("| {label} | {}{unit}", count.load(Ordering::Relaxed));
    }
    check_final_state(&database).await;
    let old = session.rows("SELECT count(id) FROM customers", &[]).await;
    assert_eq!(old.is_ok(), keep_key, "old ids stay where they are kept, and are gone elsewhere");
}

/// The number of rows of all tables.
async fn rows(session: &mut Session) -> i64 {
    let mut rows = 0;
    for table in ["customers", "orders", "order_lines", "shipments"] {
        rows += session.number(&format!("SELECT count(*) FROM {table}"), &[]).await.unwrap();
    }
    rows
}

/// Checks the final state: new ids are in the order of creation, and every reference finds its row.
async fn check_final_state(database: &Database) {
    let mut session = database.session().await;
    let created = "SELECT count(*) FROM (SELECT created_at, lag(created_at) OVER (ORDER BY id_new) AS earlier \
        FROM customers WHERE name LIKE 'customer%' OR name = 'of app 0') w WHERE w.created_at < w.earlier";
    assert_eq!(session.number(created, &[]).await.unwrap(), 0, "order by id is order of creation");
    for (child, parent, on) in [
        ("orders", "customers", "p.id_new = c.customer_id_new"),
        ("order_lines", "orders", "p.customer_id_new = c.customer_id_new AND p.number = c.number"),
        (
            "shipments",
            "order_lines",
            "p.customer_id_new = c.customer_id_new AND p.number = c.number AND p.line = c.line",
        ),
    ] {
        let lost = format!(
            "SELECT count(*) FROM {child} c WHERE c.customer_id_new IS NOT NULL AND NOT EXISTS (SELECT 1 FROM {parent} p WHERE {on})"
        );
        assert_eq!(session.number(&lost, &[]).await.unwrap(), 0, "{child}");
    }
}

async fn uuid_to_snowflake(engine: Engine) {
    course(engine, Path::UuidToFlake, false).await;
}

async fn sequence_to_snowflake(engine: Engine) {
    course(engine, Path::SequenceToFlake, false).await;
}

async fn snowflake_to_uuid(engine: Engine) {
    course(engine, Path::FlakeToUuid, false).await;
}

async fn uuid_to_snowflake_with_the_old_key_kept(engine: Engine) {
    course(engine, Path::UuidToFlake, true).await;
}

crate::every_engine!(
    #[ignore = "slow: scripts/test migrate"]
    uuid_to_snowflake,
    #[ignore = "slow: scripts/test migrate"]
    sequence_to_snowflake,
    #[ignore = "slow: scripts/test migrate"]
    snowflake_to_uuid,
    #[ignore = "slow: scripts/test migrate"]
    uuid_to_snowflake_with_the_old_key_kept
);
