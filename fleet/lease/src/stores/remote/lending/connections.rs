//! Spreads a lender's requests over its connections to the store.
//!
//! A *lender* is a server that leases node ids on behalf of other processes, its *borrowers*.
//!
//! A store that is near its connection limit may refuse additional connections while the first one
//! still works. So no request waits for a spare connection to open. If all open connections are
//! busy, the request queues on one of them, and a thread opens another for later requests.

use core::time::Duration;
use std::sync::{Arc, Mutex};

use idgen_core::Name;

use super::loan::LendError;
use crate::StoreError;
use crate::process::lock;
use crate::stores::remote::Client;

/// How long no spare connection is opened after one has failed to open.
const REOPEN_PAUSE: Duration = Duration::from_secs(10);

/// How long a spare connection counts as open after an answer. MariaDB closes it after a minute.
const OPEN_FOR: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub(super) struct Connections {
    /// The first is the one that the lender's own leases use.
    clients: Vec<Arc<Client>>,
    load: Arc<Mutex<Load>>,
}

/// All times are by the monotonic clock.
#[derive(Debug)]
struct Load {
    /// In the order of the clients.
    states: Vec<ConnectionUse>,
    /// When the next spare connection may be opened. `None` while a thread opens one.
    next_opening: Option<Duration>,
}

#[derive(Clone, Copy, Debug, Default)]
struct ConnectionUse {
    /// How many requests use the connection, or wait for it.
    running: usize,
    open_until: Duration,
}

impl Connections {
    pub(super) fn new(clients: Vec<Arc<Client>>) -> Self {
        Self { load: Arc::new(Load::new(clients.len()).into()), clients }
    }

    pub(super) fn first(&self) -> &Arc<Client> {
        &self.clients[0]
    }

    /// Runs a request on the least busy open connection.
    pub(super) fn run<T>(
        &self,
        request: impl FnOnce(&Arc<Client>) -> Result<T, LendError>,
    ) -> Result<T, LendError> {
        let clock = self.first().server().clock();
        let (index, to_open) = lock(&self.load).assign(clock.monotonic());
        if let Some(spare) = to_open {
            self.open(spare);
        }

        let answer = request(&self.clients[index]);
        let has_failed = matches!(
            &answer,
            Err(LendError::Store(cause)) if matches!(**cause, StoreError::Server { .. })
        );

        let state = &mut lock(&self.load).states[index];
        state.running -= 1;
        state.open_until = if has_failed { Duration::ZERO } else { clock.monotonic() + OPEN_FOR };
        answer
    }

    /// Opens a spare connection on another thread.
    fn open(&self, spare: usize) {
        let client = Arc::clone(&self.clients[spare]);
        let load = Arc::clone(&self.load);
        let thread = idgen_fork::spawn("idgen-connect", move || {
            // Any read opens the connection. This namespace need not exist. A failure needs no report,
            // because requests keep using the open connections.
            let is_open = client.server().read(Name::new("check"), None).is_ok();
            lock(&load).end_opening(spare, is_open, client.server().clock().monotonic());
        });

        if thread.is_err() {
            lock(&self.load).end_opening(spare, false, self.first().server().clock().monotonic());
        }
    }
}

impl Load {
    fn new(connections: usize) -> Self {
        Self {
            states: vec![ConnectionUse::default(); connections],
            next_opening: Some(Duration::ZERO),
        }
    }

    /// Returns the connection for a request, and a spare one that the caller must open.
    fn assign(&mut self, now: Duration) -> (usize, Option<usize>) {
        let all = 0..self.states.len();

        // The lender's own leases keep the first connection open.
        let is_open = |&index: &usize| index == 0 || now < self.states[index].open_until;
        let closed = all.clone().find(|index| !is_open(index));
        let index =
            all.filter(is_open).min_by_key(|&index| self.states[index].running).unwrap_or(0);
        let must_queue = self.states[index].running > 0;
        self.states[index].running += 1;

        let may_open = self.next_opening.is_some_and(|at| at <= now);
        if must_queue && may_open && closed.is_some() {
            self.next_opening = None;
            return (index, closed);
        }
        (index, None)
    }

    fn end_opening(&mut self, spare: usize, is_open: bool, now: Duration) {
        self.next_opening = Some(if is_open { now } else { now + REOPEN_PAUSE });
        if is_open {
            self.states[spare].open_until = now + OPEN_FOR;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_spare_connection_gets_requests_only_while_it_is_open() {
        let mut load = Load::new(2);
        let start = Duration::ZERO;
        assert_eq!([start; 3].map(|now| load.assign(now)), [(0, None), (0, Some(1)), (0, None)]);
        load.end_opening(1, false, start);
        assert_eq!(
            [REOPEN_PAUSE / 2, REOPEN_PAUSE].map(|now| load.assign(now)),
            [(0, None), (0, Some(1))]
        );
        load.end_opening(1, true, REOPEN_PAUSE);
        assert_eq!(
            [REOPEN_PAUSE, REOPEN_PAUSE + OPEN_FOR].map(|now| load.assign(now)),
            [(1, None), (0, Some(1))]
        );
    }
}
