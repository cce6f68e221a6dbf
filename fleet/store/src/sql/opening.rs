//! Opens a connection, and retries while the server cannot take one yet.
//!
//! A *backend* is the server's side of a connection. `leftovers` explains why old ones matter.

use core::time::Duration;
use std::io;
use std::sync::{Arc, PoisonError};

use futures_util::future::BoxFuture;
use idgen_core::clock::{Clock, SystemClock};
use sqlx::{Connection, Database};
use tokio::time::timeout;

use super::Engine;
use crate::request::Obstacle;

/// How long an attempt may take. It outlives a request that times out, so that a slow
/// server collects no half-open connections.
const OPEN_WITHIN: Duration = Duration::from_secs(6);

/// Number of attempts, and the pause between them, if the server is at its connection limit.
const TRIES: u32 = 40;
const PAUSE: Duration = Duration::from_millis(40);

/// Opens a connection to the server of an address. If it gets a tag, the login should carry that
/// tag, because [`Engine::sweep`] will look for it.
pub(crate) type Host<DB> = Arc<
    dyn Fn(Option<u64>) -> BoxFuture<'static, sqlx::Result<<DB as Database>::Connection>>
        + Send
        + Sync,
>;

/// A host to which sqlx connects by itself.
pub(crate) fn direct<DB: Engine>(options: <DB::Connection as Connection>::Options) -> Host<DB> {
    Arc::new(move |tag| DB::log_in(options.clone(), tag))
}

/// The same host, which notes the result of each attempt in `obstacle`.
pub(super) fn reporting<DB: Engine>(host: Host<DB>, obstacle: Obstacle) -> Host<DB> {
    Arc::new(move |tag| {
        let attempt = host(tag);
        let obstacle = Arc::clone(&obstacle);
        Box::pin(async move {
            let opened = attempt.await;
            let why = opened.as_ref().err().map(|error| match error {
                sqlx::Error::Io(cause) => cause.to_string(),
                error => error.to_string(),
            });
            *obstacle.lock().unwrap_or_else(PoisonError::into_inner) = why;
            opened
        })
    })
}

/// A connection of our own.
pub(super) struct Open<DB: Engine> {
    pub(super) connection: DB::Connection,
    /// See [`Engine::configure`].
    pub(super) tag: u64,
    /// When it was last used, by the monotonic clock.
    pub(super) used: Duration,
    /// Whether it has shown that no earlier backend of this process is busy.
    pub(super) has_swept: bool,
}

/// Opens and prepares a connection. `must_sweep` tells whether old backends may still live.
pub(super) async fn open<DB: Engine>(host: Host<DB>, must_sweep: bool) -> sqlx::Result<Open<DB>> {
    let attempt = async {
        let random = crate::random().map_err(|it| sqlx::Error::Configuration(it.into()))?;
        let mut connection = patiently(|| host(must_sweep.then_some(random))).await?;
        let tag = DB::configure(&mut connection).await?.unwrap_or(random);
        Ok(Open { connection, tag, used: SystemClock.monotonic(), has_swept: false })
    };
    timeout(OPEN_WITHIN, attempt).await.map_err(|_| io::Error::from(io::ErrorKind::TimedOut))?
}

/// Opens a connection. Retries while the server restarts. Also retries if the server is at its limit,
/// as when many processes start at once.
pub(super) async fn patiently<T, F: Future<Output = sqlx::Result<T>>>(
    open: impl Fn() -> F,
) -> sqlx::Result<T> {
    let mut tries_at_limit = 0..TRIES;
    let mut growing_pauses = 1..TRIES;
    loop {
        let pauses = match open().await {
            Err(error) if is_restarting(&error) => growing_pauses.next().ok_or(error)?,
            Err(sqlx::Error::Database(error)) if is_at_limit(&*error) => {
                tries_at_limit.next().ok_or(sqlx::Error::Database(error))?;
                1
            }
            connection => return connection,
        };
        tokio::time::sleep(PAUSE * pauses).await;
    }
}

fn is_restarting(error: &sqlx::Error) -> bool {
    match error {
        sqlx::Error::Io(error) => error.kind() == io::ErrorKind::ConnectionRefused,
        sqlx::Error::Database(error) => error.is_transient_in_connect_phase(),
        _ => false,
    }
}

/// Whether the error says that the server has reached its connection limit.
fn is_at_limit(error: &dyn sqlx::error::DatabaseError) -> bool {
    matches!(error.code().as_deref(), Some("53300" | "08004"))
        || error.message() == "Too many connections"
}
