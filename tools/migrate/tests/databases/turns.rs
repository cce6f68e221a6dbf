//! Migrations that are stopped in the middle and then change direction. Every unfinished step must
//! be either undone or finished.

use std::time::Duration;

use idgen_migrate::session::Engine;
use idgen_migrate::{Error, Failpoints, Migration, Options, Phase};

use crate::course::{advance_to, begin};
use crate::crashes::{CUSTOMERS, Left, shop, small, undisturbed};
use crate::rollback::write;
use crate::server::{Database, run};
use crate::shop::Path;
use crate::{dump, every_engine};

async fn open(database: &Database, options: Options) -> Migration {
    Migration::open(&database.address, "customers", options).await.unwrap()
}

async fn stopping_at(database: &Database, number: usize) -> Migration {
    open(database, Options { failpoints: Failpoints::stop_at(number), ..small() }).await
}

/// Inserts a customer and an order in the way that an app does in this phase. Then deletes the
/// customer again.
async fn app(database: &Database, path: Path, phase: Phase) {
    let mut session = database.session().await;
    write(&mut session, path, phase, 1_000).await;
    run(&mut session, "DELETE FROM customers WHERE name = 'meanwhile'").await;
    if session.is_mysql() {
        // These tests add and drop columns more often than MySQL allows without a copy.
        let worn = "SELECT SUBSTRING_INDEX(name, '/', -1) FROM information_schema.innodb_tables \
            WHERE total_row_versions > 40 AND SUBSTRING_INDEX(name, '/', 1) = DATABASE()";
        for table in dump::rows(&mut session, worn).await {
            run(&mut session, &format!("ALTER TABLE {table} FORCE")).await;
        }
    }
}

/// Returns whether the failpoint `name` interrupts a phase change half-way, that is, directly
/// before or after one of its steps. A migration that stops there must report in `under_way` which
/// phase it was heading for.
fn is_in_the_middle(name: &str) -> bool {
    name.starts_with("before: ") || name.starts_with("after: ")
}

/// Advances until the failpoint with this number, and returns its name. `None` if the advance
/// finished first.
async fn advance_until(database: &Database, number: usize) -> Option<String> {
    loop {
        match stopping_at(database, number).await.advance().await {
            Ok(_) => return None,
            Err(Error::Failpoint(name)) => return Some(name),
            Err(Error::Gate { reasons, .. }) if reasons.contains("(fence)") => {
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
            Err(error) => panic!("{error} on to {number}"),
        }
    }
}

/// Rolls back until the failpoint with this number, and returns its name. `None` if the rollback
/// finished first.
async fn roll_back_until(database: &Database, number: usize) -> Option<String> {
    match stopping_at(database, number).await.roll_back().await {
        Ok(_) => None,
        Err(Error::Failpoint(name)) => Some(name),
        Err(error) => panic!("{error} back to {number}"),
    }
}

/// Finishes an interrupted rollback. If the database has recorded that the rollback began, first
/// checks that `advance` is refused.
async fn finish_rollback(database: &Database, path: Path) {
    let mut migration = open(database, small()).await;
    app(database, path, migration.phase()).await;
    if migration.under_way().is_some_and(|to| to <= migration.phase()) {
        let error = migration.advance().await.unwrap_err();
        assert!(matches!(error, Error::UnderWay { .. }), "{error}");
        assert!(migration.status().await.unwrap().next.is_none());
    }
    migration.roll_back().await.unwrap();
}

/// Interrupts each advance at every step, and rolls back from there. The rollback is interrupted
/// too, and then finished. The schema must be the same as before the advance.
///
/// On SQLite, the test tries every combination of where the advance stops and where the rollback
/// stops. On other engines, it stops the advance once at each step, and stops each rollback one
/// step later than the previous rollback.
async fn interrupt_every_advance(engine: Engine, path: Path) {
    let database = shop(engine, path, CUSTOMERS).await;
    drop(begin(&database, path, small()).await);
    let (mut turned, mut twice) = (0, 0);
    loop {
        let phase = open(&database, small()).await.phase();
        if phase == Phase::OldWritesStopped {
            break;
        }
        let before = dump::schema_with_triggers(&database).await;
        let (mut number, mut back) = (0, 0);
        while let Some(name) = advance_until(&database, number).await {
            let migration = open(&database, small()).await;
            if migration.phase() != phase {
                break;
            }
            app(&database, path, phase).await;
            assert!(migration.under_way() == phase.next() || !is_in_the_middle(&name), "{name}");
            // Skip an interruption directly after a step, because it leaves the same state as one
            // directly before the next step.
            if migration.under_way().is_none() || name.starts_with("after: ") {
                number += 1;
                continue;
            }
            drop(migration);
            turned += 1;
            let stopped = roll_back_until(&database, back).await;
            if stopped.is_some() {
                twice += 1;
            }
            let now = open(&database, small()).await;
            let ended = now.under_way().is_none();
            drop(now);
            if !ended {
                finish_rollback(&database, path).await;
            }
            let now = open(&database, small()).await;
            assert_eq!((now.phase(), now.under_way()), (phase, None), "{name}, {stopped:?}");
            assert_eq!(
                dump::schema_with_triggers(&database).await,
                before,
                "{phase}: {name}, {stopped:?}"
            );
            // Choose the failpoint for the next rollback: one step later, or 0 if this rollback ran
            // to its end. Failpoint 0 comes before the rollback is recorded. Failpoints 1, 3, 5 and
            // so on come before its steps. Skip 2, 4, 6 and so on, which come after the steps.
            back = match back {
                _ if ended => 0,
                0 => 1,
                _ => back + 2,
            };
            // On SQLite, interrupt the advance at the same place again, until the rollback from
            // there has been interrupted at every step.
            number += usize::from(ended || engine != Engine::Sqlite);
        }
    }
    println!("{engine:?}: taken back {turned} times, and stopped on {twice} of them");
    let least = if engine == Engine::Sqlite { (80, 60) } else { (25, 20) };
    assert!(turned > least.0 && twice > least.1, "{turned}, {twice}");
    let left = Left::by(&database, open(&database, small()).await).await;
    assert_eq!(left, undisturbed(engine, path, CUSTOMERS).await);
}

/// Interrupts the rollback of each phase at every step, and then finishes it. The schema must then
/// be that of the previous phase. The test advances again, and the schema must be as it was before
/// the rollback.
async fn interrupt_every_rollback(engine: Engine, path: Path) {
    let database = shop(engine, path, CUSTOMERS).await;
    let original = dump::schema(&database).await;
    let mut migration = begin(&database, path, small()).await;
    let mut schemas = vec![dump::schema_with_triggers(&database).await];
    for phase in &Phase::ALL[1..10] {
        advance_to(&mut migration, *phase).await;
        schemas.push(dump::schema_with_triggers(&database).await);
    }
    drop(migration);
    let mut stopped = 0;
    for (place, phase) in Phase::ALL.iter().enumerate().take(10).skip(1).rev() {
        let mut number = 0;
        while let Some(name) = roll_back_until(&database, number).await {
            number += 1;
            let migration = open(&database, small()).await;
            if migration.phase() != *phase {
                break;
            }
            let back = Some(Phase::ALL[place - 1]);
            assert!(migration.under_way() == back || !is_in_the_middle(&name), "{name}");
            drop(migration);
            if name.starts_with("after: ") {
                continue;
            }
            stopped += 1;
            finish_rollback(&database, path).await;
            assert_eq!(
                dump::schema_with_triggers(&database).await,
                schemas[place - 1],
                "{phase}: {name}"
            );
            app(&database, path, Phase::ALL[place - 1]).await;
            advance_to(&mut open(&database, small()).await, *phase).await;
            assert_eq!(
                dump::schema_with_triggers(&database).await,
                schemas[place],
                "{phase}: {name}"
            );
        }
    }
    println!("{engine:?}: stopped on {stopped} ways back");
    assert!(stopped > if engine == Engine::Sqlite { 20 } else { 30 }, "{stopped}");
    let migration = open(&database, small()).await;
    assert_eq!(migration.phase(), Phase::Planned);
    assert_eq!(dump::schema(&database).await, original);
    let left = Left::by(&database, migration).await;
    assert_eq!(left, undisturbed(engine, path, CUSTOMERS).await);
}

async fn forget_is_refused_during_an_unfinished_advance(engine: Engine) {
    let path = Path::UuidToFlake;
    let database = shop(engine, path, 10).await;
    let original = dump::schema(&database).await;
    drop(begin(&database, path, small()).await);
    assert!(advance_until(&database, 1).await.is_some());
    let error = open(&database, small()).await.forget().await.unwrap_err();
    assert!(matches!(error, Error::UnderWay { to: Phase::Expanded, .. }), "{error}");
    let mut migration = open(&database, small()).await;
    assert_eq!(migration.status().await.unwrap().back, Some(Phase::Planned));
    migration.roll_back().await.unwrap();
    assert_eq!(dump::schema(&database).await, original);
    migration.forget().await.unwrap();
}

/// An app must be able to write while the last phase drops the old ids. The test stops that phase
/// between its steps. Each time, it inserts a customer that has only a new id, and an order that
/// refers to this customer.
async fn rows_with_new_ids_alone_are_written_while_old_ids_are_dropped(engine: Engine) {
    write_while_old_ids_are_dropped(engine, Path::UuidToFlake).await;
}

async fn write_while_old_ids_are_dropped(engine: Engine, path: Path) {
    let database = shop(engine, path, CUSTOMERS).await;
    let mut migration = begin(&database, path, small()).await;
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    drop(migration);
    let mut session = database.session().await;
    let mut written = 0;
    loop {
        let mut migration = open(&database, small()).await;
        if migration.phase() == Phase::Contracted {
            break;
        }
        if migration.under_way().is_some() {
            assert!(matches!(migration.roll_back().await, Err(Error::NoWay { .. })));
        }
        drop(migration);
        let name = advance_until(&database, usize::try_from(written).unwrap()).await;
        println!("{engine:?}: {name:?}");
        write(&mut session, path, Phase::OldWritesStopped, written).await;
        written += 1;
    }
    let whole = "SELECT count(*) FROM orders o JOIN customers c ON c.id_new = o.customer_id_new WHERE c.name = 'meanwhile'";
    assert_eq!(session.number(whole, &[]).await.unwrap(), i64::try_from(written).unwrap());
}

every_engine!(
    schemas:
    forget_is_refused_during_an_unfinished_advance,
    rows_with_new_ids_alone_are_written_while_old_ids_are_dropped
);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: scripts/test schemas"]
async fn sqlite_every_interrupted_advance_can_be_rolled_back() {
    interrupt_every_advance(Engine::Sqlite, Path::UuidToFlake).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: scripts/test schemas"]
async fn sqlite_every_interrupted_rollback_can_be_finished() {
    interrupt_every_rollback(Engine::Sqlite, Path::UuidToFlake).await;
}

/// An app must be able to write while the last phase drops the old ids. Here the old ids are
/// snowflakes, and in the next test they come from a sequence. The `thorough` module repeats both
/// tests on SQLite.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_rows_are_written_while_old_snowflakes_go() {
    write_while_old_ids_are_dropped(Engine::MariaDb, Path::FlakeToUuid).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_rows_are_written_while_numbers_of_a_sequence_go() {
    write_while_old_ids_are_dropped(Engine::Postgres, Path::SequenceToFlake).await;
}

async fn turns(engine: Engine, path: Path) {
    interrupt_every_advance(engine, path).await;
    interrupt_every_rollback(engine, path).await;
}

/// The same tests for the remaining engines and id schemes.
mod thorough {
    use idgen_migrate::session::Engine;

    use super::{turns, write_while_old_ids_are_dropped};
    use crate::shop::Path;

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: scripts/test --thorough schemas"]
    async fn postgres_turns() {
        turns(Engine::Postgres, Path::UuidToFlake).await;
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: scripts/test --thorough schemas"]
    async fn mariadb_turns() {
        turns(Engine::MariaDb, Path::UuidToFlake).await;
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: scripts/test --thorough schemas"]
    async fn sqlite_turns_on_the_way_from_a_sequence() {
        turns(Engine::Sqlite, Path::SequenceToFlake).await;
        write_while_old_ids_are_dropped(Engine::Sqlite, Path::SequenceToFlake).await;
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: scripts/test --thorough schemas"]
    async fn sqlite_turns_on_the_way_from_snowflakes() {
        turns(Engine::Sqlite, Path::FlakeToUuid).await;
        write_while_old_ids_are_dropped(Engine::Sqlite, Path::FlakeToUuid).await;
    }
}
