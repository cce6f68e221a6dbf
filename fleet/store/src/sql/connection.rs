//! Manages a process's database connection: opens it, lends it to requests, and replaces it.
//!
//! A *backend* is the server's process or thread for a connection. It can outlive a connection that
//! we have abandoned, and is then a *leftover*. So a new connection first *sweeps*: it finds the
//! leftovers by their identifying numbers (*tags*), and ends them or waits for them. See
//! `leftovers`.
//!
//! A request borrows the connection as a [`Lent`], and calls `give_back` after a success. If it just
//! drops the value, the request counts as failed.

use core::ops::{Deref, DerefMut};
use core::time::Duration;
use std::io::{self, ErrorKind};
use std::sync::Arc;

use idgen_core::clock::{Clock, SystemClock};
use sqlx::pool::PoolConnection;
use sqlx::{Connection, Pool};
use tokio::sync::{Mutex, MutexGuard, OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

use super::engine::{Batch, Ending, NO_VALUES, is_missing_table, is_read_only};
use super::leftovers::{Leftovers, MOST_BACKENDS, UNSEEN_FOR};
use super::opening::{
    OPEN_WITHIN, Open, OpenConnection, connect_with_retries, open, recording_errors,
};
use super::{Engine, MISSING_TABLES, Row};
use crate::client::{Fault, Refusal};
use crate::request::{self, LastConnectError};

/// How often a request checks whether an old backend is still busy, and the pause between two
/// checks.
const SWEEPS: u32 = 20;
const PAUSE: Duration = Duration::from_millis(25);

/// A connection is replaced this long before the server would close it as idle.
const IDLE_MARGIN: Duration = Duration::from_secs(10);

/// Either the store's own connection, or a pool that the application has supplied.
pub(crate) enum Connections<DB: Engine> {
    Dedicated(Dedicated<DB>),
    /// The permits keep requests that hang from taking the whole pool.
    ProgramPool(Pool<DB>, Arc<Semaphore>),
}

/// A single connection, kept between requests. Each process uses only one connection, because a
/// fleet has many processes and servers usually allow only 100 to 151 connections.
pub(crate) struct Dedicated<DB: Engine> {
    host: OpenConnection<DB>,
    connect_error: LastConnectError,
    slot: Mutex<Slot<DB>>,
    leftovers: Leftovers,
}

/// Where our own connection is while no request uses it.
pub(super) struct Slot<DB: Engine> {
    idle: Option<Open<DB>>,
    /// A task that waits for a failed connection to respond. Opening a new connection before then
    /// would exceed the limit on backends.
    closing: Option<JoinHandle<()>>,
    /// An attempt to connect, which outlives the request that began it.
    opening: Option<JoinHandle<sqlx::Result<Open<DB>>>>,
}

impl<DB: Engine> Connections<DB> {
    /// A connection that is opened when it is first used.
    pub(crate) fn new(host: OpenConnection<DB>) -> Self {
        let slot = Mutex::new(Slot { idle: None, closing: None, opening: None });
        let connect_error = LastConnectError::default();
        let host = recording_errors::<DB>(host, Arc::clone(&connect_error));
        Self::Dedicated(Dedicated { host, connect_error, slot, leftovers: Leftovers::default() })
    }

    pub(crate) fn of_pool(pool: Pool<DB>) -> Self {
        Self::ProgramPool(pool, Arc::new(Semaphore::new(MOST_BACKENDS)))
    }

    /// Takes over the old backends of the connections that these replace.
    pub(super) fn inherit(&self, old: &Self) {
        if let (Self::Dedicated(new), Self::Dedicated(old)) = (self, old) {
            new.leftovers.inherit(&old.leftovers);
        }
    }

    /// Whether the next request must open our own connection.
    pub(super) fn is_closed(&self) -> bool {
        let Self::Dedicated(dedicated) = self else { return false };
        // A locked slot means that another request is using the connection, or opening it.
        let Ok(slot) = dedicated.slot.try_lock() else { return false };
        slot.idle.as_ref().is_none_or(has_idled_too_long)
    }

    /// Closes our own connection if it is idle, and tells the server so.
    pub(super) async fn quit(&self) {
        let Self::Dedicated(dedicated) = self else { return };
        let idle = dedicated.slot.try_lock().ok().and_then(|mut slot| slot.idle.take());
        if let Some(open) = idle {
            // The server may have closed it already.
            _ = open.connection.close().await;
            // If the connection is relayed, let the relay pass the message on.
            sleep(Duration::from_millis(1)).await;
        }
    }

    /// Lends a connection for one request. If the request fails or is cancelled, our own connection
    /// is closed, because its server may be gone.
    pub(super) async fn lend(&self) -> sqlx::Result<Lent<'_, DB>> {
        match self {
            Self::Dedicated(dedicated) => dedicated.lend().await,
            Self::ProgramPool(pool, permits) => {
                let permit = request::wait_in_queue(Arc::clone(permits).acquire_owned()).await;
                let permit = permit.map_err(|_| sqlx::Error::PoolClosed)?;
                let connection = connect_with_retries(|| pool.acquire()).await?;
                let loan = Some(Loan::ProgramPool { connection, permit, restore: None });
                Ok(Lent { loan, is_new: false, transaction: None })
            }
        }
    }
}

impl<DB: Engine> Dedicated<DB> {
    async fn lend(&self) -> sqlx::Result<Lent<'_, DB>> {
        request::watch_connect_errors(&self.connect_error);
        let mut slot = request::wait_in_queue(self.slot.lock()).await;
        if let Some(stale) = slot.idle.take_if(|open| has_idled_too_long(open)) {
            // If a firewall has dropped the connection, only a sweep ends its backend.
            if DB::IDLE_LIMIT.is_none() {
                self.leftovers.add_closed(stale.tag);
            }
            // The server may have closed it already.
            _ = stale.connection.close().await;
        }

        let mut open = match slot.idle.take() {
            Some(open) => open,
            None => {
                let must_sweep = !self.leftovers.is_empty();
                slot.open(&self.host, must_sweep).await?
            }
        };
        request::set_tag(open.tag);

        // A connection counts as new until a sweep on it has succeeded. If the sweep below finds a
        // busy backend, it clears the flag again.
        let is_new = !open.has_swept;
        open.has_swept = true;
        let loan = Some(Loan::Dedicated { open, slot, leftovers: &self.leftovers });
        let lent = Lent { loan, is_new, transaction: None };
        if is_new { self.wait_for_leftovers(lent).await } else { Ok(lent) }
    }

    /// Returns the new connection once no old backend is busy, or fails.
    ///
    /// The statement of a failed request may still wait on the server. Each further request would wait
    /// behind it and leave another backend, until the server has no connection left.
    async fn wait_for_leftovers<'a>(&self, mut lent: Lent<'a, DB>) -> sqlx::Result<Lent<'a, DB>> {
        for _ in 0..SWEEPS {
            let is_old_backend_busy = self.leftovers.sweep::<DB>(&mut lent).await?;
            if !is_old_backend_busy {
                return Ok(lent);
            }
            sleep(PAUSE).await;
        }

        // Keep the connection, and let the next request sweep again.
        if let Some(Loan::Dedicated { open, .. }) = &mut lent.loan {
            open.has_swept = false;
        }
        lent.give_back();

        let why = "an earlier request still waits on the server; check its synchronous replicas and \
            its locks";
        Err(sqlx::Error::Configuration(Refusal(why.into()).into()))
    }
}

impl<DB: Engine> Slot<DB> {
    /// Opens the connection. If the request is cancelled, the next one continues the same attempt.
    async fn open(
        &mut self,
        host: &OpenConnection<DB>,
        must_sweep: bool,
    ) -> sqlx::Result<Open<DB>> {
        if let Some(closing) = &mut self.closing {
            // Only the end of the task matters, not its result.
            _ = closing.await;
            self.closing = None;
        }

        loop {
            let ended_before_request = self.opening.as_ref().is_some_and(JoinHandle::is_finished);
            let limit = request::connect_timeout(OPEN_WITHIN);
            let attempt = || tokio::spawn(open::<DB>(Arc::clone(host), must_sweep, limit));
            let opened = self.opening.get_or_insert_with(attempt).await;
            self.opening = None;

            match opened.map_err(io::Error::from)? {
                // An earlier request began this attempt, and the connection has idled too long since.
                Ok(open) if has_idled_too_long(&open) => {}
                Ok(open) => {
                    request::restart_timeout();
                    return Ok(open);
                }
                // The request's own time limit ends these retries.
                Err(sqlx::Error::Io(error)) if error.kind() == ErrorKind::TimedOut => {}
                // The attempt failed before this request began, and the server may be back by now.
                Err(_) if ended_before_request => {}
                Err(error) => return Err(error),
            }
        }
    }
}

/// Whether the server may close this idle connection before a request has ended, or a firewall may
/// have dropped it.
fn has_idled_too_long<DB: Engine>(open: &Open<DB>) -> bool {
    let idle = SystemClock.monotonic().saturating_sub(open.used);
    DB::IDLE_LIMIT.is_some_and(|limit| idle + IDLE_MARGIN > limit)
        || DB::REPLACE_AFTER.is_some_and(|limit| idle >= limit)
}

/// A connection for one request.
pub(super) struct Lent<'a, DB: Engine> {
    /// `None` only after the request.
    loan: Option<Loan<'a, DB>>,
    /// Whether this is the connection's first request. It may lead to a restarted server.
    pub(super) is_new: bool,
    /// If a transaction is open, the statements that end it.
    transaction: Option<Ending>,
}

enum Loan<'a, DB: Engine> {
    Dedicated {
        open: Open<DB>,
        slot: MutexGuard<'a, Slot<DB>>,
        leftovers: &'a Leftovers,
    },
    ProgramPool {
        connection: PoolConnection<DB>,
        permit: OwnedSemaphorePermit,
        /// The statements that restore the program's settings, if a write has changed them.
        restore: Option<String>,
    },
}

impl<'a, DB: Engine> Lent<'a, DB> {
    /// Prepares the connection for one transaction that writes. Returns the statements that end it.
    pub(super) async fn before_write(&mut self) -> sqlx::Result<Ending> {
        match &mut self.loan {
            Some(Loan::ProgramPool { connection, restore, .. }) => {
                if restore.is_none() {
                    *restore = DB::save_settings(connection).await?;
                }
                DB::configure_write(connection).await
            }
            Some(Loan::Dedicated { open: Open { refusal: Some(why), .. }, .. }) => {
                Err(sqlx::Error::Configuration(Refusal(why.clone()).into()))
            }
            _ => Ok(DB::ENDING),
        }
    }

    /// Passes on the result of a write. If the server is read-only, returns an error that also
    /// causes the connection to be closed. If a table is missing, the error has our advice.
    pub(super) fn after_write<T>(
        &mut self,
        result: Result<T, impl Into<Fault>>,
    ) -> Result<T, Fault> {
        match result.map_err(Into::into) {
            Err(error) if error.downcast_ref().is_some_and(is_read_only) => {
                Err(self.leave_read_only_server())
            }
            Err(error) if error.downcast_ref().is_some_and(is_missing_table) => {
                Err(MISSING_TABLES.into())
            }
            result => result,
        }
    }

    /// Returns the error with which the request must fail. That closes the connection, also a pool's,
    /// because the address may lead to a new primary by now.
    pub(super) fn leave_read_only_server(&mut self) -> Fault {
        self.discard_if_pooled();
        let why = "the server is read-only (read_only or transaction_read_only is on), so idgen \
            writes nothing there; use the address of the primary, or if this is the primary, turn \
            that setting off";
        Refusal(why.into()).into()
    }

    /// Ends the request with a query. If that returns a row, closes the connection, also a pool's.
    /// Returns whether it has.
    pub(super) async fn close_if_query_has_rows(mut self, sql: &str) -> Result<bool, Fault> {
        if DB::rows(&mut self, sql, &[]).await?.is_empty() {
            self.give_back();
            return Ok(false);
        }

        self.discard_if_pooled();
        self.close().await;
        Ok(true)
    }

    fn discard_if_pooled(&mut self) {
        if let Some(Loan::ProgramPool { connection, .. }) = &mut self.loan {
            connection.close_on_drop();
        }
    }

    /// Begins a transaction, and runs these statements in it. Their rows come last in the result,
    /// after those of `DB::BEGIN`.
    pub(super) async fn begin(&mut self, statements: &Batch<'_>) -> sqlx::Result<Vec<Vec<Row>>> {
        self.transaction = Some(self.before_write().await?);
        let all = [&[(DB::BEGIN, NO_VALUES)], statements].concat();
        DB::batch(self, &all).await
    }

    /// Ends the transaction with these statements.
    pub(super) async fn commit(&mut self, statements: &Batch<'_>) -> sqlx::Result<()> {
        let ending = self.transaction.unwrap_or(DB::ENDING);
        let all = [statements, &[(ending.commit, NO_VALUES)]].concat();
        DB::batch(self, &all).await?;
        self.transaction = None;
        Ok(())
    }

    /// Rolls the transaction back, unless it was committed.
    pub(super) async fn roll_back(&mut self) -> sqlx::Result<()> {
        if let Some(ending) = self.transaction {
            DB::rows(self, ending.rollback, &[]).await?;
            self.transaction = None;
        }
        Ok(())
    }

    /// Closes a dedicated connection. No other request can open a new one while the caller holds
    /// the returned guard.
    pub(super) async fn close(mut self) -> Option<MutexGuard<'a, Slot<DB>>> {
        let Some(Loan::Dedicated { open, slot, .. }) = self.loan.take() else { return None };
        // Even after an error, the socket is closed.
        _ = open.connection.close().await;
        Some(slot)
    }

    /// Keeps the connection for reuse after a successful request.
    pub(super) fn give_back(mut self) {
        if matches!(self.loan, Some(Loan::ProgramPool { restore: Some(_), .. })) {
            // Dropping the loan restores the settings.
            return;
        }
        if let Some(Loan::Dedicated { open, mut slot, .. }) = self.loan.take() {
            slot.idle = Some(Open { used: SystemClock.monotonic(), ..open });
        }
    }
}

/// Cleans up after a request that has failed, was cancelled or has changed the program's settings.
/// Its statement may still run.
impl<DB: Engine> Drop for Lent<'_, DB> {
    fn drop(&mut self) {
        match self.loan.take() {
            Some(Loan::Dedicated {
                open: Open { mut connection, tag, .. },
                mut slot,
                leftovers,
            }) => {
                // Giving up this connection may leave one more backend on the server. If the
                // process is at its limit of those, delay the next connection until this one
                // answers a ping or breaks, or the oldest backend has timed out.
                let backoff = leftovers.backoff::<DB>();
                leftovers.add(tag);
                if !backoff.is_zero() {
                    let answer = async move { _ = timeout(backoff, connection.ping()).await };
                    slot.closing = Some(tokio::spawn(answer));
                }
            }
            Some(Loan::ProgramPool { mut connection, permit, restore }) => {
                // The program's next query must not find our transaction, our settings or our running
                // statement. So the connection returns to the pool only after it has answered.
                let sql = self.transaction.map_or("SELECT ''", |ending| ending.rollback);
                tokio::spawn(async move {
                    let mut statements = vec![(sql, NO_VALUES)];
                    statements.extend(restore.as_deref().map(|sql| (sql, NO_VALUES)));
                    let answer = timeout(UNSEEN_FOR, DB::batch(&mut connection, &statements)).await;
                    if !matches!(answer, Ok(Ok(_))) {
                        connection.close_on_drop();
                    }
                    drop(permit);
                });
            }
            None => {}
        }
    }
}

impl<DB: Engine> Deref for Lent<'_, DB> {
    type Target = DB::Connection;

    fn deref(&self) -> &DB::Connection {
        match &self.loan {
            Some(Loan::Dedicated { open, .. }) => &open.connection,
            Some(Loan::ProgramPool { connection, .. }) => connection,
            None => unreachable!("the loan ends only with this value"),
        }
    }
}

impl<DB: Engine> DerefMut for Lent<'_, DB> {
    fn deref_mut(&mut self) -> &mut DB::Connection {
        match &mut self.loan {
            Some(Loan::Dedicated { open, .. }) => &mut open.connection,
            Some(Loan::ProgramPool { connection, .. }) => connection,
            None => unreachable!("the loan ends only with this value"),
        }
    }
}
