//! The counter from which PostgreSQL's triggers make new ids, and its lock.

use idgen_migrate::Phase;
use idgen_migrate::session::Engine;

use crate::course::advance_to;
use crate::server::run;
use crate::trial::Trial;

const BULK: &str = "INSERT INTO p (n) SELECT generate_series(1, 10000)";

/// The advisory locks that the session holds.
const LOCKS: &str = "pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()";

async fn expanded() -> Trial {
    let trial =
        Trial::new(Engine::Postgres, "CREATE TABLE p (id bigserial PRIMARY KEY, n int)").await;
    advance_to(&mut trial.begin(&[]).await, Phase::Expanded).await;
    trial
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
async fn postgres_sessions_that_insert_at_once_get_distinct_ids() {
    let mut trial = expanded().await;
    let mut tasks = tokio::task::JoinSet::new();
    for _ in 0..4 {
        let mut session = trial.database.session().await;
        tasks.spawn(async move { run(&mut session, BULK).await });
    }
    tasks.join_all().await;
    assert_eq!(trial.count("(SELECT DISTINCT id_new FROM p WHERE id_new > 0) ids").await, 40_000);
    trial.run("INSERT INTO p (n) VALUES (0)").await;
    assert_eq!(trial.count("p WHERE n = 0 AND id = lastval()").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
async fn postgres_an_insert_that_fails_keeps_no_lock() {
    let mut trial = expanded().await;
    for _ in 0..50 {
        let endless = "SET LOCAL statement_timeout = 5; INSERT INTO p (n) SELECT generate_series(1, 10000000)";
        assert!(trial.session.run(endless).await.is_err());
        assert_eq!(trial.count(LOCKS).await, 0);
    }
    trial.run("ALTER SEQUENCE idgen_migrate.p_position MAXVALUE 1 RESTART").await;
    assert!(trial.session.run(BULK).await.is_err());
    assert_eq!(trial.count(LOCKS).await, 0);
}
