//! Detects a lost connection. If the network drops a connection, neither side is told, and a
//! statement would wait for its answer forever.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use super::{Address, Session};
use crate::Error;

/// While a statement runs, a second connection checks at this interval that the statement's
/// connection still exists.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// How many checks in a row may fail to reach the server before the connection counts as lost.
const MAX_FAILED_CHECKS: u32 = 2;

/// How long a statement waits for its answer.
#[derive(Clone, Debug)]
pub(super) enum Patience {
    /// Without limit.
    Endless,
    /// For this long.
    Within(Duration),
    /// As long as the server still lists the connection.
    While(Arc<Watched>),
}

/// Identifies a connection: the server's address, and the connection's id on that server.
#[derive(Debug)]
pub(super) struct Watched {
    pub(super) address: Address,
    pub(super) id: i64,
}

impl Watched {
    /// Asks the server, over a second connection, whether the watched connection still exists.
    ///
    /// The second connection has a fixed timeout. If it were watched too, it would open a third
    /// connection, and so on.
    ///
    /// The future is boxed because its type is recursive: this function runs a query, every query
    /// calls `in_time`, and `in_time` calls this function.
    fn exists(&self) -> Pin<Box<dyn Future<Output = Result<bool, Error>> + Send + '_>> {
        Box::pin(async {
            let mut session =
                Session::connect(&self.address).await?.answering_within(CHECK_INTERVAL);
            let Some(queries) = &session.connection.facts().connection else { return Ok(true) };
            Ok(session.number(queries.count, &[self.id.into()]).await? > 0)
        })
    }

    /// Returns when the connection is lost.
    async fn lost(&self) {
        let mut failed_checks = 0;
        while failed_checks < MAX_FAILED_CHECKS {
            tokio::time::sleep(CHECK_INTERVAL).await;
            failed_checks = match self.exists().await {
                Ok(true) => 0,
                Ok(false) => MAX_FAILED_CHECKS,
                Err(error) if error.is_connection_lost() => failed_checks + 1,
                // The server answered, so it can be reached.
                Err(_) => 0,
            };
        }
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
        Patience::While(watched) => tokio::select! {
            ended = work => ended,
            () = watched.lost() => {
                let why = "no answer, and the server is unreachable or has dropped the connection";
                Err(Silent(why.into()).into())
            }
        },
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
