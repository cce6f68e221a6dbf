//! Opens a connection, and retries while the server cannot take one yet.
//!
//! A *backend* is the server's side of a connection, and a *tag* is the number by which we find it. To
//! *sweep* is to look for the backends of connections that we have given up: see `leftovers`.

use core::time::Duration;
use std::io;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use idgen_core::clock::{Clock, SystemClock};
use idgen_fork::IgnorePoison;
use sqlx::{Connection, Database};
use tokio::time::timeout;

use super::engine::{Configured, Engine};
use crate::request::{ConnectError, LastConnectError};

/// How long an attempt may take. It outlives a request that times out, so that a slow
/// server collects no half-open connections.
pub(super) const OPEN_WITHIN: Duration = Duration::from_secs(6);

/// Number of attempts, and the pause between them, if the server is at its connection limit.
const TRIES: u32 = 40;
const PAUSE: Duration = Duration::from_millis(40);

/// Opens a connection to the server of an address. If it gets a tag, the login should carry that
/// tag, because [`Engine::sweep`] will look for it.
pub(crate) type OpenConnection<DB> = Arc<
    dyn Fn(Option<u64>) -> BoxFuture<'static, sqlx::Result<<DB as Database>::Connection>>
        + Send
        + Sync,
>;

/// Returns a function that connects to a host with sqlx's own transport.
pub(crate) fn direct<DB: Engine>(
    options: <DB::Connection as Connection>::Options,
) -> OpenConnection<DB> {
    Arc::new(move |tag| DB::log_in(options.clone(), tag))
}

/// Wraps `host`, so that the result of each connection attempt is recorded in `connect_error`.
pub(super) fn recording_errors<DB: Engine>(
    host: OpenConnection<DB>,
    connect_error: LastConnectError,
) -> OpenConnection<DB> {
    Arc::new(move |tag| {
        let attempt = host(tag);
        let connect_error = Arc::clone(&connect_error);
        Box::pin(async move {
            let opened = attempt.await;
            let failure = opened.as_ref().err().map(|error| match error {
                sqlx::Error::Io(cause) => ConnectError {
                    why: cause.to_string(),
                    is_timeout: cause.kind() == io::ErrorKind::TimedOut,
                },
                error => ConnectError { why: error.to_string(), is_timeout: false },
            });
            *connect_error.lock().ignore_poison() = failure;
            opened
        })
    })
}

/// A connection of our own.
pub(super) struct Open<DB: Engine> {
    pub(super) connection: DB::Connection,
    /// See [`Configured`].
    pub(super) tag: u64,
    pub(super) refusal: Option<String>,
    /// When it was last used, by the monotonic clock.
    pub(super) used: Duration,
    /// Whether it has shown that no earlier backend of this process is busy.
    pub(super) has_swept: bool,
}

/// Opens and prepares a connection. `must_sweep` tells whether old backends may still live.
pub(super) async fn open<DB: Engine>(
    host: OpenConnection<DB>,
    must_sweep: bool,
    limit: Duration,
) -> sqlx::Result<Open<DB>> {
    let attempt = async {
        let random = crate::random().map_err(|error| sqlx::Error::Configuration(error.into()))?;
        let login_tag = if must_sweep { Some(random) } else { None };
        let mut connection = connect_with_retries(|| host(login_tag)).await?;

        let Configured { tag, refusal } = DB::configure(&mut connection).await?;
        let tag = tag.unwrap_or(random);
        Ok(Open { connection, tag, refusal, used: SystemClock.monotonic(), has_swept: false })
    };
    timeout(limit, attempt).await.map_err(|_| io::Error::from(io::ErrorKind::TimedOut))?
}

/// Opens a connection. Retries while the server restarts. Also retries if the server is at its limit,
/// as when many processes start at once.
pub(super) async fn connect_with_retries<T, F: Future<Output = sqlx::Result<T>>>(
    open: impl Fn() -> F,
) -> sqlx::Result<T> {
    let mut failures_at_limit = 0;
    let mut failures_in_restart = 0;
    loop {
        let pause = match open().await {
            // A restart can take long, so the pauses grow.
            Err(error) if is_restarting(&error) => {
                failures_in_restart += 1;
                if failures_in_restart == TRIES {
                    return Err(error);
                }
                PAUSE * failures_in_restart
            }
            Err(error) if is_at_limit(&error) && failures_at_limit < TRIES => {
                failures_at_limit += 1;
                PAUSE
            }
            result => return result,
        };
        tokio::time::sleep(pause).await;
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
fn is_at_limit(error: &sqlx::Error) -> bool {
    let Some(error) = error.as_database_error() else { return false };
    matches!(error.code().as_deref(), Some("53300" | "08004"))
        || error.message() == "Too many connections"
}
