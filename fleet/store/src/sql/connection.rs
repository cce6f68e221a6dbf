//! The connection of a process to its database.
//!
//! A *backend* is the server's process or thread for a connection. It can outlive a connection that
//! we have given up, so a new connection first *sweeps*: see `leftovers`.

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

use super::engine::{Batch, is_read_only};
use super::leftovers::{Leftovers, MOST_BACKENDS, UNSEEN_FOR};
use super::opening::{Host, Open, open, patiently, reporting};
use super::{Engine, Row};
use crate::client::{Fault, Refusal};
use crate::request::{self, Obstacle};

/// How often a request checks whether an old backend is still busy, and the pause between two
/// checks.
const SWEEPS: u32 = 20;
const PAUSE: Duration = Duration::from_millis(25);

/// A connection is replaced this long before the server would close it as idle.
const IDLE_MARGIN: Duration = Duration::from_secs(10);

/// Either the store's own connection, or a pool that the application has supplied.
pub(crate) enum Connections<DB: Engine> {
    Own(Own<DB>),
    /// The permits keep requests that hang from taking the whole pool.
    ProgramPool(Pool<DB>, Arc<Semaphore>),
}

/// A single connection, kept between requests. Each process uses only one connection, because a
/// fleet has many processes and servers usually allow only 100 to 151 connections.
pub(crate) struct Own<DB: Engine> {
    host: Host<DB>,
    obstacle: Obstacle,
    slot: Mutex<Slot<DB>>,
    leftovers: Leftovers,
}

/// Where our own connection is while no request uses it.
pub(super) struct Slot<DB: Engine> {
    idle: Option<Open<DB>>,
    /// Waits for a failed connection to answer. A new one would be one backend too many until then.
    closing: Option<JoinHandle<()>>,
    /// An attempt to connect, which outlives the request that began it.
    opening: Option<JoinHandle<sqlx::Result<Open<DB>>>>,
}

impl<DB: Engine> Connections<DB> {
    /// A connection that is opened when it is first used.
    pub(crate) fn new(host: Host<DB>) -> Self {
        let slot = Mutex::new(Slot { idle: None, closing: None, opening: None });
        let obstacle = Obstacle::default();
        let host = reporting::<DB>(host, Arc::clone(&obstacle));
        Self::Own(Own { host, obstacle, slot, leftovers: Leftovers::default() })
    }

    pub(crate) fn of_pool(pool: Pool<DB>) -> Self {
        Self::ProgramPool(pool, Arc::new(Semaphore::new(MOST_BACKENDS)))
    }

    /// Takes over the old backends of the connections that these replace.
    pub(super) fn inherit(&self, old: &Self) {
        if let (Self::Own(new), Self::Own(old)) = (self, old) {
            new.leftovers.inherit(&old.leftovers);
        }
    }

    /// Whether the next request must open our own connection.
    pub(super) fn is_closed(&self) -> bool {
        let Self::Own(own) = self else { return false };
        own.slot.try_lock().is_ok_and(|slot| slot.idle.as_ref().is_none_or(is_stale))
    }

    /// Lends a connection for one request. If the request fails or is cancelled, our own connection
    /// is closed, because its server may be gone.
    pub(super) async fn lend(&self) -> sqlx::Result<Lent<'_, DB>> {
        match self {
            Self::Own(own) => own.lend().await,
            Self::ProgramPool(pool, permits) => {
                let permit = request::queue(Arc::clone(permits).acquire_owned()).await;
                let permit = permit.map_err(|_| sqlx::Error::PoolClosed)?;
                let loan = Some(Loan::ProgramPool(patiently(|| pool.acquire()).await?, permit));
                Ok(Lent { loan, is_new: false, is_in_transaction: false })
            }
        }
    }
}

impl<DB: Engine> Own<DB> {
    async fn lend(&self) -> sqlx::Result<Lent<'_, DB>> {
        request::set_obstacle(&self.obstacle);
        let mut slot = request::queue(self.slot.lock()).await;
        if let Some(stale) = slot.idle.take_if(|open| is_stale(open)) {
            _ = stale.connection.close().await;
        }
        let mut open = match slot.idle.take() {
            Some(open) => open,
            None => slot.open(&self.host, !self.leftovers.is_empty()).await?,
        };
        request::set_tag(open.tag);
        let is_new = !core::mem::replace(&mut open.has_swept, true);
        let loan = Some(Loan::Own(open, slot, &self.leftovers));
        let mut lent = Lent { loan, is_new, is_in_transaction: false };
        if !is_new {
            return Ok(lent);
        }
        // The statement of a failed request may still wait on the server. Each further request
        // would wait behind it and leave another backend, until the server has no connection left.
        for _ in 0..SWEEPS {
            let is_old_backend_busy = self.leftovers.sweep::<DB>(&mut lent).await?;
            if !is_old_backend_busy {
                return Ok(lent);
            }
            sleep(PAUSE).await;
        }
        // Keep the connection, and let the next request sweep again.
        if let Some(Loan::Own(open, ..)) = &mut lent.loan {
            open.has_swept = false;
        }
        lent.give_back();
        let why = "an earlier request still waits on the server; check its synchronous replicas and \
            its locks";
        Err(sqlx::Error::Configuration(Refusal(why.into()).into()))
    }
}

impl<DB: Engine> Slot<DB> {
    /// If the request is cancelled, the next one goes on with the same attempt.
    async fn open(&mut self, host: &Host<DB>, must_sweep: bool) -> sqlx::Result<Open<DB>> {
        if let Some(closing) = &mut self.closing {
            _ = closing.await;
            self.closing = None;
        }
        loop {
            let is_outdated = self.opening.as_ref().is_some_and(JoinHandle::is_finished);
            let attempt = || tokio::spawn(open::<DB>(Arc::clone(host), must_sweep));
            let opened = self.opening.get_or_insert_with(attempt).await;
            self.opening = None;
            match opened.map_err(io::Error::from)? {
                Ok(open) if is_stale(&open) => {}
                Ok(open) => {
                    request::note_answer();
                    return Ok(open);
                }
                Err(sqlx::Error::Io(error)) if error.kind() == ErrorKind::TimedOut => {}
                // The attempt failed before this request began, and the server may be back by now.
                Err(_) if is_outdated => {}
                Err(error) => return Err(error),
            }
        }
    }
}

/// Whether the server may close this idle connection before a request has ended.
fn is_stale<DB: Engine>(open: &Open<DB>) -> bool {
    DB::IDLE_LIMIT.is_some_and(|limit| SystemClock.monotonic() + IDLE_MARGIN > open.used + limit)
}

/// A connection for one request.
pub(super) struct Lent<'a, DB: Engine> {
    /// `None` only after the request.
    loan: Option<Loan<'a, DB>>,
    /// Whether this is the connection's first request. It may lead to a restarted server.
    pub(super) is_new: bool,
    is_in_transaction: bool,
}

enum Loan<'a, DB: Engine> {
    Own(Open<DB>, MutexGuard<'a, Slot<DB>>, &'a Leftovers),
    ProgramPool(PoolConnection<DB>, OwnedSemaphorePermit),
}

impl<'a, DB: Engine> Lent<'a, DB> {
    /// Prepares the connection for one transaction that writes.
    pub(super) async fn before_write(&mut self) -> sqlx::Result<()> {
        match &mut self.loan {
            Some(Loan::ProgramPool(connection, _)) => DB::configure_write(connection).await,
            _ => Ok(()),
        }
    }

    /// Passes on the result of a write. If the server is read-only, makes the request disconnect.
    pub(super) fn after_write<T>(
        &mut self,
        result: Result<T, impl Into<Fault>>,
    ) -> Result<T, Fault> {
        match result.map_err(Into::into) {
            Err(error) if error.downcast_ref().is_some_and(is_read_only) => {
                Err(self.leave_read_only_server())
            }
            result => result,
        }
    }

    /// Returns the error with which the request must fail. That closes the connection, also a pool's,
    /// because the address may lead to a new primary by now.
    pub(super) fn leave_read_only_server(&mut self) -> Fault {
        self.keep_from_pool();
        let why = "the server is read-only (read_only or transaction_read_only is on), so idgen \
            writes nothing there; use the address of the primary, or if this is the primary, turn \
            that setting off";
        Refusal(why.into()).into()
    }

    /// Ends the request with a query. If that returns a row, closes the connection, also a pool's.
    /// Returns whether it has.
    pub(super) async fn close_if_any(mut self, sql: &str) -> Result<bool, Fault> {
        if DB::rows(&mut self, sql, &[]).await?.is_empty() {
            self.give_back();
            return Ok(false);
        }
        self.keep_from_pool();
        self.close().await;
        Ok(true)
    }

    fn keep_from_pool(&mut self) {
        if let Some(Loan::ProgramPool(connection, _)) = &mut self.loan {
            connection.close_on_drop();
        }
    }

    /// Begins a transaction with these statements. The last results are theirs.
    pub(super) async fn begin(&mut self, statements: &Batch<'_>) -> sqlx::Result<Vec<Vec<Row>>> {
        self.before_write().await?;
        self.is_in_transaction = true;
        let all = [&[(DB::BEGIN, &[][..])], statements].concat();
        DB::batch(self, &all).await
    }

    /// Ends the transaction with these statements.
    pub(super) async fn commit(&mut self, statements: &Batch<'_>) -> sqlx::Result<()> {
        let all = [statements, &[(DB::COMMIT, &[][..])]].concat();
        DB::batch(self, &all).await?;
        self.is_in_transaction = false;
        Ok(())
    }

    /// Rolls the transaction back, unless it was committed.
    pub(super) async fn roll_back(&mut self) -> sqlx::Result<()> {
        if self.is_in_transaction {
            DB::rows(self, DB::ROLLBACK, &[]).await?;
            self.is_in_transaction = false;
        }
        Ok(())
    }

    /// Closes our own connection. No other request opens one while the result lives.
    pub(super) async fn close(mut self) -> Option<MutexGuard<'a, Slot<DB>>> {
        let Some(Loan::Own(open, slot, _)) = self.loan.take() else { return None };
        _ = open.connection.close().await;
        Some(slot)
    }

    /// Keeps the connection for reuse after a successful request.
    pub(super) fn give_back(mut self) {
        if let Some(Loan::Own(open, mut slot, _)) = self.loan.take() {
            slot.idle = Some(Open { used: SystemClock.monotonic(), ..open });
        }
    }
}

/// Cleans up after a request that has failed or was cancelled. Its statement may still run.
impl<DB: Engine> Drop for Lent<'_, DB> {
    fn drop(&mut self) {
        match self.loan.take() {
            Some(Loan::Own(Open { mut connection, tag, .. }, mut slot, leftovers)) => {
                // If too many old backends may live already, keep this connection until it answers.
                let backoff = leftovers.backoff::<DB>();
                leftovers.add(tag);
                if !backoff.is_zero() {
                    let answer = async move { _ = timeout(backoff, connection.ping()).await };
                    slot.closing = Some(tokio::spawn(answer));
                }
            }
            Some(Loan::ProgramPool(mut connection, permit)) => {
                // The program's next query must not find our transaction or our running statement.
                // So the connection returns to the pool only after it has answered.
                let sql = if self.is_in_transaction { DB::ROLLBACK } else { "SELECT ''" };
                tokio::spawn(async move {
                    let answer = timeout(UNSEEN_FOR, DB::rows(&mut connection, sql, &[])).await;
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
            Some(Loan::Own(open, ..)) => &open.connection,
            Some(Loan::ProgramPool(connection, _)) => connection,
            None => unreachable!("the loan ends only with this value"),
        }
    }
}

impl<DB: Engine> DerefMut for Lent<'_, DB> {
    fn deref_mut(&mut self) -> &mut DB::Connection {
        match &mut self.loan {
            Some(Loan::Own(open, ..)) => &mut open.connection,
            Some(Loan::ProgramPool(connection, _)) => connection,
            None => unreachable!("the loan ends only with this value"),
        }
    }
}
