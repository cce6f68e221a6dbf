//! Detects a lost connection. If the network drops a connection, neither side is told, and a
//! statement would wait for its answer forever.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::sync::OnceCell;

use super::{Address, Session, Value};
use crate::Error;

/// While a statement runs, a second connection checks at this interval that the statement's
/// connection is still at work.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// How many checks in a row may fail to reach the server before the connection counts as lost.
const MAX_FAILED_CHECKS: u32 = 2;

const UNREACHABLE: &str = "no answer, and the server is unreachable or has dropped the connection";

/// How long a statement waits for its answer.
#[derive(Clone, Debug)]
pub(super) enum Patience {
    /// Without limit.
    Endless,
    /// For this long.
    Within(Duration),
    /// As long as the server works on the statement, or its rows arrive.
    While(Arc<Watched>),
}

impl Patience {
    /// Records that a row has arrived.
    pub(super) fn record_row(&self) {
        if let Self::While(watched) = self {
            watched.rows.fetch_add(1, Ordering::Relaxed);
        }
    }
}

/// A connection whose statements are watched.
#[derive(Debug)]
pub(super) struct Watched {
    address: Address,
    /// The connection's id on the server.
    id: i64,
    /// The statement that ends a connection, with `?` for its id.
    end: &'static str,
    /// How many rows have arrived. Only the task that awaits a statement reads and writes it.
    rows: AtomicU64,
    /// Why the connection is lost. Later statements, such as a ROLLBACK, fail at once.
    loss: OnceCell<String>,
}

/// What the server says about a connection.
enum Liveness {
    Working,
    Idle,
    Gone,
}

impl Watched {
    pub(super) fn new(address: Address, id: i64, end: &'static str) -> Self {
        Self { address, id, end, rows: AtomicU64::new(0), loss: OnceCell::new() }
    }

    /// Asks the server, over a second connection, what the watched connection is doing.
    ///
    /// The second connection has a fixed timeout. If it were watched too, it would open a third
    /// connection, and so on.
    ///
    /// The future is boxed because its type is recursive: this function runs a query, every query
    /// calls `in_time`, and `in_time` calls this function.
    fn liveness(&self) -> Pin<Box<dyn Future<Output = Result<Liveness, Error>> + Send + '_>> {
        Box::pin(async {
            let mut session =
                Session::connect(&self.address).await?.answering_within(CHECK_INTERVAL);
            let Some(queries) = &session.connection.facts().connection else {
                return Ok(Liveness::Working);
            };

            Ok(match session.row(queries.is_idle, &[self.id.into()]).await? {
                None => Liveness::Gone,
                Some(row) if row.0 == [Value::Integer(1)] => Liveness::Idle,
                Some(_) => Liveness::Working,
            })
        })
    }

    /// Returns when the connection is lost, and says why.
    async fn lost(&self) -> String {
        let mut failed_checks = 0;
        // The count of rows at the previous check, if the connection was idle then.
        let mut rows_when_idle = None;

        while failed_checks < MAX_FAILED_CHECKS {
            tokio::time::sleep(CHECK_INTERVAL).await;
            let liveness = self.liveness().await;

            // The server is idle once it has sent the last row, which may still be on its way.
            let rows = self.rows.load(Ordering::Relaxed);
            let is_idle = matches!(liveness, Ok(Liveness::Idle));
            if is_idle && rows_when_idle == Some(rows) {
                return self.with_advice(
                    "no answer, although the server shows the session as idle, so the network has \
                     dropped the connection",
                );
            }
            rows_when_idle = is_idle.then_some(rows);

            failed_checks = match liveness {
                Ok(Liveness::Gone) => return UNREACHABLE.into(),
                Err(error) if error.is_connection_lost() => failed_checks + 1,
                // The server answered, so it can be reached.
                Ok(_) | Err(_) => 0,
            };
        }
        self.with_advice(UNREACHABLE)
    }

    fn with_advice(&self, why: &str) -> String {
        format!(
            "{why}; run the command again, and if session {id} still holds the migration's lock, \
             end it with `{end}`",
            id = self.id,
            end = self.end.replace('?', &self.id.to_string())
        )
    }
}

/// Awaits `work`, or returns an error when `patience` runs out. After that error, the work may or
/// may not have been done, and the connection must not be used again.
pub(super) async fn in_time<T, E: From<Silent>>(
    patience: Patience,
    work: impl Future<Output = Result<T, E>>,
) -> Result<T, E> {
    match patience {
        Patience::Endless => work.await,
        Patience::Within(limit) => match tokio::time::timeout(limit, work).await {
            Ok(ended) => ended,
            Err(_) => Err(Silent(format!("no answer for {limit:?}")).into()),
        },
        Patience::While(watched) => {
            if let Some(why) = watched.loss.get() {
                return Err(Silent(why.clone()).into());
            }
            tokio::select! {
                biased;
                ended = work => ended,
                why = watched.lost() => {
                    let why = watched.loss.get_or_init(|| async { why }).await;
                    Err(Silent(why.clone()).into())
                }
            }
        }
    }
}

/// The database did not answer. The text says how long the session waited, or why no answer can
/// come.
pub(super) struct Silent(String);

impl From<Silent> for sqlx::Error {
    fn from(silent: Silent) -> Self {
        Self::Io(std::io::Error::new(std::io::ErrorKind::TimedOut, silent.0))
    }
}

impl From<Silent> for Error {
    fn from(silent: Silent) -> Self {
        Self::database("waiting for the database")(silent.into())
    }
}
