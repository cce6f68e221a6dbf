//! Tests with a server whose answers get lost, or that stops answering. No session may wait
//! forever, and no result may be lost.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::time::Duration;

use idgen_migrate::app::Live;
use idgen_migrate::session::{Engine, Session};
use idgen_migrate::{Error, Migration, Options, Phase, Watch};
use idgen_rig::{Fate, Proxy};

use crate::course::{advance_to, begin, options};
use crate::progress_reports::Heard;
use crate::races::{PATH, shop};
use crate::server::Database;

/// Returns a proxy for the database, and the address that leads through it.
fn proxy_for(database: &Database) -> (Proxy, String) {
    let proxy = Proxy::in_front_of(&database.address);
    // A rule reads the statements, so they must not be encrypted.
    let plain = if database.address.starts_with("mysql:") { "?ssl-mode=disabled" } else { "" };
    let address = format!("{}{plain}", proxy.address());
    (proxy, address)
}

/// Makes each connection that is used from now on hang for good.
fn fall_silent(proxy: &Proxy) {
    proxy.set_rule(|chunk| if chunk.is_answer { Fate::Pass } else { Fate::Vanish });
}

/// Gives this fate to the answers to three commits that end a chunk of the backfill. Returns the
/// count of the lost answers.
fn lose_three_commits(proxy: &Proxy, fate: Fate) -> Arc<AtomicUsize> {
    let (mut finishing, mut committing) = (HashSet::new(), HashSet::new());
    let lost = Arc::new(AtomicUsize::new(0));
    let count = Arc::clone(&lost);
    proxy.set_rule(move |chunk| {
        if chunk.asks("SET done =") {
            finishing.insert(chunk.connection);
        }
        if chunk.asks("COMMIT") && finishing.remove(&chunk.connection) {
            committing.insert(chunk.connection);
        }
        if chunk.is_answer && committing.remove(&chunk.connection) && count.load(SeqCst) < 3 {
            count.fetch_add(1, SeqCst);
            return fate;
        }
        Fate::Pass
    });
    lost
}

/// The server commits three chunks of a backfill, but its answers are lost. The worker repeats
/// these chunks, and must not overwrite their recorded results.
async fn a_chunk_keeps_its_results_if_the_answer_is_lost(engine: Engine, loss: Fate) {
    let database = shop(engine, 200).await;
    let small = || Options { chunk_rows: 20, workers: 1, ..options() };
    let mut migration = begin(&database, PATH, small()).await;
    advance_to(&mut migration, Phase::Backfilling).await;
    drop(migration);
    let (proxy, address) = proxy_for(&database);
    let lost = lose_three_commits(&proxy, loss);
    let options = Options { answer_within: Duration::from_secs(2), ..small() };
    let mut migration = Migration::open(&address, "customers", options).await.unwrap();
    migration.advance().await.unwrap();
    assert_eq!(lost.load(SeqCst), 3);
    let report = migration.verify().await.unwrap();
    assert_eq!((report.faults(), report.chunks.len()), (Vec::new(), 10));
    assert_eq!(report.unchanged_chunks, 10);
    let status = migration.status().await.unwrap();
    assert_eq!(status.passes[0].rows, (200, 200));
}

async fn an_app_gets_an_error_from_a_silent_server(engine: Engine) {
    let database = shop(engine, 10).await;
    let mut migration = begin(&database, PATH, options()).await;
    advance_to(&mut migration, Phase::DualWrite).await;
    let (proxy, address) = proxy_for(&database);
    let live = Live::join(&address, "customers", "web-1").await.unwrap();
    fall_silent(&proxy);
    // Refresh twice: first on the existing connection, then on a new connection.
    for _ in 0..2 {
        let ended = tokio::time::timeout(crate::HANGING, live.refresh()).await;
        assert!(ended.unwrap().unwrap_err().is_connection_lost());
    }
    proxy.pass_all();
    assert_eq!(live.refresh().await.unwrap(), Phase::DualWrite);
    fall_silent(&proxy);
    let ended = tokio::time::timeout(crate::HANGING, Session::connect(&address));
    assert!(ended.await.unwrap().unwrap_err().is_connection_lost());
}

/// The statements that advance a migration can run for hours, so they have no fixed timeout. The
/// operator must still get an error if the server stops answering.
async fn an_operator_gets_an_error_from_a_silent_server(engine: Engine) {
    let database = shop(engine, 10).await;
    drop(begin(&database, PATH, options()).await);
    let (proxy, address) = proxy_for(&database);
    let mut migration = Migration::open(&address, "customers", options()).await.unwrap();
    fall_silent(&proxy);
    let ended = tokio::time::timeout(crate::HANGING, migration.advance()).await;
    let error = ended.unwrap().unwrap_err();
    assert!(error.is_connection_lost(), "{error:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
async fn postgres_lost_answers() {
    for loss in [Fate::Close, Fate::Vanish] {
        a_chunk_keeps_its_results_if_the_answer_is_lost(Engine::Postgres, loss).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test migrate"]
async fn mariadb_lost_answers() {
    for loss in [Fate::Close, Fate::Vanish] {
        a_chunk_keeps_its_results_if_the_answer_is_lost(Engine::MariaDb, loss).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
async fn postgres_silence() {
    let app = an_app_gets_an_error_from_a_silent_server(Engine::Postgres);
    tokio::join!(app, an_operator_gets_an_error_from_a_silent_server(Engine::Postgres));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test migrate"]
async fn mariadb_silence() {
    let app = an_app_gets_an_error_from_a_silent_server(Engine::MariaDb);
    tokio::join!(app, an_operator_gets_an_error_from_a_silent_server(Engine::MariaDb));
}

/// The operator's lock belongs to a session that is mostly idle. The operator must keep the lock
/// even if the server is configured to end idle sessions.
///
/// `all` lists the timeout settings that the test expects in every session, as `name=value` pairs
/// separated by spaces.
async fn the_operators_lock_outlives_a_long_phase(engine: Engine, all: &str) {
    let database = shop(engine, 40).await;
    let mut migration = begin(&database, PATH, options()).await;
    if engine == Engine::Postgres {
        let name = database.address.rsplit_once('/').unwrap().1;
        for setting in ["idle_session_timeout", "idle_in_transaction_session_timeout"] {
            let sql = format!("ALTER DATABASE {name} SET {setting} = '300ms'");
            database.session().await.run(&sql).await.unwrap();
        }
    }
    let mut idle = database.session().await;
    for setting in all.split(' ') {
        let (name, least) = setting.split_once('=').unwrap();
        let query = match engine {
            Engine::Postgres => format!("SELECT setting FROM pg_settings WHERE name = '{name}'"),
            _ => format!("SELECT CAST(@@{name} AS SIGNED)"),
        };
        let found = idle.row(&query, &[]).await.unwrap().unwrap().text(0).unwrap();
        assert_eq!(found, least, "{name}");
    }
    advance_to(&mut migration, Phase::Backfilling).await;
    drop(migration);
    let heard = Arc::new(Heard::default());
    let watched = Options { watch: Arc::clone(&heard) as Arc<dyn Watch>, ..options() };
    let mut migration = Migration::open(&database.address, "customers", watched).await.unwrap();
    let mut other = Migration::open(&database.address, "customers", options()).await.unwrap();
    other.pause(true).await.unwrap();
    let mut admin = database.session().await;
    let filling = tokio::spawn(async move { migration.advance().await });
    heard.until("paused").await;
    // The second operator tries for longer than the idle timeout, and still cannot take the lock.
    let error = other.advance().await.unwrap_err();
    assert!(matches!(error, Error::Busy { .. }), "{error}");
    assert!(!filling.is_finished());
    // An operator that has lost the lock stops.
    let holder = match engine {
        Engine::Postgres => {
            "SELECT pg_terminate_backend(pid)::int FROM pg_locks WHERE locktype = 'advisory' AND granted \
            AND database = (SELECT oid FROM pg_database WHERE datname = current_database())"
        }
        _ if admin.is_mysql() => {
            "SELECT IS_USED_LOCK(concat('idgen migrate ', left(sha2(concat(DATABASE(), '/customers'), 256), 40)))"
        }
        _ => {
            "SELECT IS_USED_LOCK(concat('idgen migrate ', sha1(concat(DATABASE(), '/', 'customers'))))"
        }
    };
    let found = admin.number(holder, &[]).await.unwrap();
    if engine == Engine::MariaDb {
        admin.run(&format!("KILL {found}")).await.unwrap();
    }
    let ended = tokio::time::timeout(crate::HANGING, filling).await;
    let error = ended.unwrap().unwrap().unwrap_err();
    assert!(error.is_connection_lost(), "{error:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
async fn postgres_idle_operators() {
    let all = "idle_session_timeout=0 idle_in_transaction_session_timeout=0 tcp_keepalives_idle=60";
    the_operators_lock_outlives_a_long_phase(Engine::Postgres, all).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test migrate"]
async fn mariadb_idle_operators() {
    let all = match crate::server::is_mysql().await {
        true => "wait_timeout=31536000 max_execution_time=0",
        false => "wait_timeout=31536000 idle_transaction_timeout=0 max_statement_time=0",
    };
    the_operators_lock_outlives_a_long_phase(Engine::MariaDb, all).await;
}
