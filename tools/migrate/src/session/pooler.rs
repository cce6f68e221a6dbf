//! Opens a PostgreSQL session, and refuses it if a connection pooler shares it with other clients.
//! A *backend* is the server process behind a session.
//!
//! A migration keeps settings and a lock in its session. A pooler in transaction mode would lend
//! both to other clients. The server's settings cannot show a pooler, because the pooler's own login
//! can have any of them. So these tests look at what a pooler does, and leave nothing in a session.

use std::pin::pin;
use std::time::Duration;

use idgen_connect::postgres::Connector;
use idgen_core::random::{RandomSource as _, SystemRandom};
use sqlx::{Connection as _, Executor as _, PgConnection, Row as _};
use tokio::time::{Instant, timeout};

/// How many further clients look for our backend. One address can lead to several poolers.
const OTHER_CLIENTS: u32 = 3;

/// How many times our own client checks that it still has its backend.
const OWN_QUERIES: u32 = 20;

/// How long further clients may wait for a backend, beyond the time of their logins.
const QUEUE_TIMEOUT: Duration = Duration::from_secs(1);

/// How long to wait for an answer that the pooler would have sent already.
const LAST_LOOK: Duration = Duration::from_millis(100);

/// Connects to the server itself, or through a pooler in session mode. Refuses a shared session.
pub(super) async fn connect_alone(connector: &Connector) -> sqlx::Result<PgConnection> {
    let name = format!("idgen {:032x}", SystemRandom.word());
    let begun = Instant::now();
    let mut connection = connector.connect_as(&name).await?;
    let login_time = begun.elapsed();

    // A backend has this random name from its start only if the server has received our login.
    let login = "SELECT reset_val FROM pg_settings WHERE name = 'application_name'";
    let is_direct = connection.fetch_one(login).await?.try_get::<&str, _>(0)? == name;
    if !is_direct && is_shared(&mut connection, connector, login_time).await? {
        let what = "a pooler shares this session with other clients, which would get idgen's settings; \
                    connect to the server itself, or use PgBouncer's session mode";
        return Err(sqlx::Error::Configuration(what.into()));
    }

    // Replace the random name with the one that the address asks for.
    let wanted = connector.application_name().or(connector.default_name()).unwrap_or_default();
    sqlx::query("SELECT set_config('application_name', $1, false)")
        .bind(wanted)
        .persistent(false)
        .execute(&mut connection)
        .await?;
    Ok(connection)
}

/// Whether the pooler gives our backend to another client, or another backend to us.
async fn is_shared(
    connection: &mut PgConnection,
    connector: &Connector,
    login_time: Duration,
) -> sqlx::Result<bool> {
    let own = backend(connection).await?;

    // Let further clients look for our backend.
    let mut others = pin!(others_reach(own, connector));
    let found = timeout(QUEUE_TIMEOUT + login_time * OTHER_CLIENTS, &mut others).await;
    if found == Ok(true) {
        return Ok(true);
    }

    // Check that our own queries stay on that backend.
    for _ in 0..OWN_QUERIES {
        if backend(connection).await? != own {
            return Ok(true);
        }
    }

    // If the pool was full, the other client is still queued. In transaction mode, our queries
    // queued behind it, so its answer has arrived by now. If it still waits, our queries have
    // bypassed the queue, which shows that the session is ours alone.
    let others_were_waiting = found.is_err();
    Ok(others_were_waiting && timeout(LAST_LOOK, others).await == Ok(true))
}

/// Whether a further client gets this backend. A full pool of sessions may refuse such a client or
/// its query, so an error only means that the client did not get the backend.
async fn others_reach(own: i32, connector: &Connector) -> bool {
    for _ in 0..OTHER_CLIENTS {
        let Ok(mut other) = connector.connect().await else { return false };
        if backend(&mut other).await.is_ok_and(|reached| reached == own) {
            return true;
        }
        // The connection is dropped even if closing it fails.
        _ = other.close().await;
    }
    false
}

/// The id of the server's process that answers.
async fn backend(connection: &mut PgConnection) -> sqlx::Result<i32> {
    connection.fetch_one("SELECT pg_backend_pid()").await?.try_get(0)
}
