//! Lost connections and lost replicas.

use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use idgen_migrate::session::{Engine, Session};
use idgen_migrate::{Error, Migration, Options, Phase, Watch};
use idgen_testkit::Deadline;

use crate::course::{advance_to, begin, options};
use crate::progress_reports::Heard;
use crate::races::{PATH, shop, waits_for_a_row};
use crate::server::{Database, run};
use crate::shop::old_id;
use crate::trial::{PAIR, Trial};

/// Kills the workers' connections before and during a backfill of many small chunks, and checks
/// that the backfill still finishes.
///
/// `later` is a query that finds all connections that were opened after its own. On PostgreSQL, the
/// query also kills them. On MariaDB, it only returns their ids.
async fn survives(engine: Engine, later: &str) {
    let database = shop(engine, 1_000).await;
    let heard = Arc::new(Heard::default());
    let watch = Arc::clone(&heard) as Arc<dyn Watch>;
    let options = Options { chunk_rows: 20, watch, ..options() };
    let mut migration = begin(&database, PATH, options).await;
    advance_to(&mut migration, Phase::Backfilling).await;
    let mut other =
        Migration::open(&database.address, "customers", crate::course::options()).await.unwrap();
    let (mut holder, mut observer) = (database.session().await, database.session().await);
    let mut admin = database.session().await;
    let mut kill = async || {
        let mut killed = 0;
        for row in admin.rows(later, &[]).await.unwrap() {
            let id = row.integer(0).unwrap();
            killed += match engine {
                // KILL may fail, because the connection may have ended already.
                Engine::MariaDb => i64::from(admin.run(&format!("KILL {id}")).await.is_ok()),
                _ => id,
            };
        }
        killed
    };
    // First kill the workers' connections while the backfill is paused. These connections are
    // opened after `admin`, so the query `later` finds them.
    other.pause(true).await.unwrap();
    let filling = tokio::spawn(async move {
        migration.advance().await.unwrap();
        migration
    });
    let mut waiting = 0;
    let deadline = Deadline::start();
    while waiting < 2 {
        deadline.check();
        waiting += kill().await;
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    // Then kill them in the middle of a chunk. Lock a row, so that a worker gets stuck there.
    run(&mut holder, "BEGIN").await;
    let held = old_id(PATH, 500);
    run(&mut holder, &format!("UPDATE customers SET name = 'held' WHERE id = '{held}'")).await;
    other.pause(false).await.unwrap();
    let deadline = Deadline::start();
    while !waits_for_a_row(&mut observer).await {
        deadline.check();
        assert!(!filling.is_finished(), "no worker waited for the row");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    let at_work = kill().await;
    assert!(at_work > 0, "no connection was at work");
    run(&mut holder, "COMMIT").await;
    let mut migration = filling.await.unwrap();
    println!("ended {waiting} connections that waited, and {at_work} at work");
    assert!(heard.has("attempt 1"), "{heard:?}");
    assert_eq!(migration.verify().await.unwrap().faults(), []);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_workers_reconnect() {
    survives(
        Engine::Postgres,
        "SELECT pg_terminate_backend(pid)::int FROM pg_stat_activity WHERE datname = current_database() \
         AND backend_type = 'client backend' AND backend_start > \
         (SELECT backend_start FROM pg_stat_activity WHERE pid = pg_backend_pid())",
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_workers_reconnect() {
    // While another test's connection reads the triggers of all databases, MariaDB lists it under
    // each of them in turn. It must not be killed.
    survives(
        Engine::MariaDb,
        "SELECT id FROM information_schema.processlist WHERE db = DATABASE() AND id > CONNECTION_ID() \
         AND coalesce(info, '') NOT LIKE '%information_schema%'",
    )
    .await;
}

/// If a connection is killed while MariaDB loads a trigger, every write to the table can fail until
/// the trigger is created again. Only a race provokes that fault. So this test replaces the
/// migration's trigger with one that raises the same error, and lasts just as long.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_the_backfill_recreates_a_trigger_that_reports_a_broken_body() {
    let database = shop(Engine::MariaDb, 200).await;
    let mut migration = begin(&database, PATH, Options { chunk_rows: 20, ..options() }).await;
    advance_to(&mut migration, Phase::Backfilling).await;
    let broken = "CREATE OR REPLACE TRIGGER idgen_customers_00_update BEFORE UPDATE ON customers \
        FOR EACH ROW SIGNAL SQLSTATE '42000' SET MYSQL_ERRNO = 1064, \
        MESSAGE_TEXT = 'Trigger ''idgen_customers_00_update'' has an error in its body'";
    let mut session = database.session().await;
    run(&mut session, broken).await;
    assert!(session.run("UPDATE customers SET name = name LIMIT 1").await.is_err());
    migration.advance().await.unwrap();
    assert_eq!(migration.verify().await.unwrap().faults(), []);
}

async fn standby() -> Session {
    let standby = std::env::var("IDGEN_TEST_POSTGRES_STANDBY").unwrap_or_else(|_| {
        panic!("IDGEN_TEST_POSTGRES_STANDBY is not set; scripts/test migrate starts one")
    });
    Session::connect(&standby).await.unwrap()
}

/// Starts a backfill that has to wait for the lagging standby.
async fn held(
    database: &Database,
    heard: &Arc<Heard>,
    lag_patience: Duration,
) -> tokio::task::JoinHandle<Result<Migration, Error>> {
    let options = Options {
        lag_patience,
        chunk_rows: 20,
        duty: Some(0.2),
        max_lag: Duration::from_millis(300),
        watch: Arc::clone(heard) as Arc<dyn Watch>,
        ..options()
    };
    let mut migration = begin(database, PATH, options).await;
    advance_to(&mut migration, Phase::Backfilling).await;
    // Pause the backfill until the standby's lag is visible. The standby reports only once a
    // second.
    migration.pause(true).await.unwrap();
    let filling = tokio::spawn(async move { migration.advance().await.map(|_| migration) });
    let mut observer = database.session().await;
    let lag = "SELECT coalesce(max(extract(epoch FROM replay_lag) * 1000), 0)::bigint FROM pg_stat_replication";
    let deadline = Deadline::start();
    while observer.number(lag, &[]).await.unwrap() <= 300 {
        deadline.check();
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    let mut other =
        Migration::open(&database.address, "customers", crate::course::options()).await.unwrap();
    other.pause(false).await.unwrap();
    filling
}

/// If a replica never catches up, the backfill must stop with an error that names the replica. A
/// later call of `advance` must be able to finish the backfill.
async fn is_waited_for_with_a_limit(standby: &mut Session) {
    let database = shop(Engine::Postgres, 1_000).await;
    run(standby, "SELECT pg_wal_replay_pause()").await;
    let heard = Arc::new(Heard::default());
    let filling = held(&database, &heard, Duration::from_millis(500)).await;
    // The backfill must give up after 500 ms, long before this timeout.
    let ended = tokio::time::timeout(crate::HANGING, filling).await;
    run(standby, "SELECT pg_wal_replay_resume()").await;
    let error = ended.expect("the backfill must not wait forever").unwrap().unwrap_err();
    assert!(
        matches!(&error, Error::Lags { replica, lag, .. }
            if replica.starts_with("walreceiver") && *lag > Duration::from_millis(300)),
        "{error}"
    );
    let open = Migration::open(&database.address, "customers", options()).await;
    let mut migration = open.unwrap();
    advance_to(&mut migration, Phase::Verified).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL with a standby: scripts/test schemas"]
async fn postgres_a_lagging_replica_is_waited_for_with_a_limit_and_a_lost_one_is_not() {
    let mut standby = standby().await;
    for lost in [false, true] {
        let database = shop(Engine::Postgres, 1_000).await;
        run(&mut standby, "SELECT pg_wal_replay_pause()").await;
        let heard = Arc::new(Heard::default());
        let filling = held(&database, &heard, Duration::from_secs(600)).await;
        heard.until("replica walreceiver at 127.0.0.1").await;
        assert!(!filling.is_finished());
        let address = &database.address;
        let mut other = Migration::open(address, "customers", options()).await.unwrap();
        let progress = other.status().await.unwrap().filling.unwrap();
        assert!(
            progress.rows_left > 0 && progress.lag.as_ref().is_some_and(|lag| lag.millis > 300),
            "{progress:?}"
        );
        if lost {
            let mut admin = database.session().await;
            let deadline = Deadline::start();
            while !filling.is_finished() {
                deadline.check();
                let end = "SELECT pg_terminate_backend(pid) FROM pg_stat_replication";
                run(&mut admin, end).await;
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        } else {
            run(&mut standby, "SELECT pg_wal_replay_resume()").await;
        }
        let mut migration = filling.await.unwrap().unwrap();
        run(&mut standby, "SELECT pg_wal_replay_resume()").await;
        assert_eq!(migration.verify().await.unwrap().faults(), []);
    }
    is_waited_for_with_a_limit(&mut standby).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a second PostgreSQL: scripts/test schemas"]
async fn postgres_an_archiver_does_not_hold_up_the_backfill() {
    // The other test of replicas disturbs those of the first server.
    let database = Database::on(Engine::Postgres, "IDGEN_TEST_POSTGRES_PUBLISHER").await;
    let mut trial = Trial::within(database, PAIR).await;
    let folder = tempfile::tempdir().unwrap();
    let mut archiver = Command::new("pg_receivewal");
    archiver.args(["--synchronous", "--no-loop", "-d", &trial.database.address, "-D"]);
    let mut archiver = archiver.arg(folder.path()).spawn().unwrap();
    let lags = "pg_stat_replication WHERE application_name = 'pg_receivewal' AND replay_lag > '2s'";
    let deadline = Deadline::start();
    while trial.count(lags).await == 0 {
        deadline.check();
        trial.run("UPDATE p SET n = n + 1").await;
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    advance_to(&mut trial.begin(&[]).await, Phase::Backfilling).await;
    let (max_lag, lag_patience) = (Duration::from_secs(2), Duration::from_secs(30));
    let options = Options { max_lag, lag_patience, ..options() };
    let mut migration = Migration::open(&trial.database.address, "p", options).await.unwrap();
    let filled = migration.advance().await;
    archiver.kill().unwrap();
    archiver.wait().unwrap();
    filled.unwrap();
}
