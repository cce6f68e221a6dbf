//! The connection of a process to its database.

use core::ops::{Deref, DerefMut};
use core::time::Duration;

use futures_util::future::BoxFuture;
use sqlx::pool::PoolConnection;
use sqlx::{Connection, Database, Pool};
use tokio::sync::{Mutex, MutexGuard};

use super::Engine;

/// Number of attempts, and the pause between them, if the server is at its connection limit.
const TRIES: u32 = 40;
const PAUSE: Duration = Duration::from_millis(40);

/// Opens a connection to one host.
pub(crate) type Host<DB> =
    Box<dyn Fn() -> BoxFuture<'static, sqlx::Result<<DB as Database>::Connection>> + Send + Sync>;

/// A host to which sqlx connects by itself.
pub(crate) fn direct<DB: Engine>(options: <DB::Connection as Connection>::Options) -> Host<DB> {
    Box::new(move || {
        let options = options.clone();
        Box::pin(async move { DB::Connection::connect_with(&options).await })
    })
}

/// Either the store's own connection, or a pool that the application has supplied.
pub(crate) enum Connections<DB: Engine> {
    /// A single connection, kept between requests. Each process uses only one connection, because a
    /// fleet has many processes and servers usually allow only 100 to 151 connections.
    Own {
        hosts: Vec<Host<DB>>,
        idle: Mutex<Idle<DB>>,
    },
    ProgramPool(Pool<DB>),
}

pub(crate) struct Idle<DB: Engine> {
    connection: Option<DB::Connection>,
    /// The index of the host to try first, modulo their number.
    host: usize,
}

impl<DB: Engine> Connections<DB> {
    /// A connection that is opened when it is first used, to the first of these hosts that accepts
    /// writes.
    pub(crate) fn new(hosts: Vec<Host<DB>>) -> Self {
        Self::Own { hosts, idle: Mutex::new(Idle { connection: None, host: 0 }) }
    }

    /// Whether the next request must open our own connection.
    pub(super) fn is_closed(&self) -> bool {
        let Self::Own { idle, .. } = self else { return false };
        idle.try_lock().is_ok_and(|idle| idle.connection.is_none())
    }

    /// Lends a connection for one request. If the request fails or is cancelled, the connection is
    /// closed, because its server may be gone.
    pub(super) async fn lend(&self) -> sqlx::Result<Lent<'_, DB>> {
        match self {
            Self::Own { hosts, idle } => {
                let mut idle = idle.lock().await;
                let connection = match idle.connection.take() {
                    Some(connection) => connection,
                    None => open_own::<DB>(hosts, &mut idle.host).await?,
                };
                Ok(Lent::Own(connection, idle))
            }
            Self::ProgramPool(pool) => patiently(|| pool.acquire()).await.map(Lent::ProgramPool),
        }
    }
}

/// Opens and prepares a connection. Of several hosts, it skips those that accept no writes.
async fn open_own<DB: Engine>(
    hosts: &[Host<DB>],
    host: &mut usize,
) -> sqlx::Result<DB::Connection> {
    let mut failure = sqlx::Error::Protocol("each host is read-only".into());
    for _ in hosts {
        // Move on first, because the caller may give up on a host that hangs.
        let index = core::mem::replace(host, (*host + 1) % hosts.len());
        let opened =
            if hosts.len() == 1 { patiently(&hosts[0]).await } else { hosts[index]().await };
        match opened {
            Ok(mut connection) => {
                DB::configure(&mut connection).await?;
                if hosts.len() == 1
                    || DB::rows(&mut connection, DB::IS_STANDBY, &[]).await?.is_empty()
                {
                    *host = index;
                    return Ok(connection);
                }
            }
            Err(error) => failure = error,
        }
    }
    Err(failure)
}

/// Opens a connection. Retries while the server restarts, until the request's time is over. Also
/// retries if the server is at its limit, as when many processes start at once.
async fn patiently<T, F: Future<Output = sqlx::Result<T>>>(
    open: impl Fn() -> F,
) -> sqlx::Result<T> {
    let (mut tries, mut backoff) = (0..TRIES, 1..TRIES);
    loop {
        let pauses = match open().await {
            Err(error) if is_restarting(&error) => backoff.next().ok_or(error)?,
            Err(sqlx::Error::Database(error)) if is_at_limit(&*error) => {
                tries.next().map(|_| 1).ok_or(sqlx::Error::Database(error))?
            }
            connection => return connection,
        };
        tokio::time::sleep(PAUSE * pauses).await;
    }
}

fn is_restarting(error: &sqlx::Error) -> bool {
    match error {
        sqlx::Error::Io(error) => error.kind() == std::io::ErrorKind::ConnectionRefused,
        sqlx::Error::Database(error) => error.is_transient_in_connect_phase(),
        _ => false,
    }
}

/// Whether the error says that the server has reached its connection limit.
fn is_at_limit(error: &dyn sqlx::error::DatabaseError) -> bool {
    matches!(error.code().as_deref(), Some("53300" | "08004"))
        || error.message() == "Too many connections"
}

/// A connection for one request.
pub(super) enum Lent<'a, DB: Engine> {
    Own(DB::Connection, MutexGuard<'a, Idle<DB>>),
    ProgramPool(PoolConnection<DB>),
}

impl<DB: Engine> Lent<'_, DB> {
    /// Prepares the connection for one transaction that writes.
    pub(super) async fn before_write(&mut self) -> sqlx::Result<()> {
        match self {
            Self::Own(..) => Ok(()),
            Self::ProgramPool(connection) => DB::configure_write(connection).await,
        }
    }

    /// Keeps the connection for reuse after a successful request.
    pub(super) fn give_back(self) {
        if let Self::Own(connection, mut idle) = self {
            idle.connection = Some(connection);
        }
    }
}

impl<DB: Engine> Deref for Lent<'_, DB> {
    type Target = DB::Connection;

    fn deref(&self) -> &DB::Connection {
        match self {
            Self::Own(connection, _) => connection,
            Self::ProgramPool(connection) => connection,
        }
    }
}

impl<DB: Engine> DerefMut for Lent<'_, DB> {
    fn deref_mut(&mut self) -> &mut DB::Connection {
        match self {
            Self::Own(connection, _) => connection,
            Self::ProgramPool(connection) => connection,
        }
    }
}
