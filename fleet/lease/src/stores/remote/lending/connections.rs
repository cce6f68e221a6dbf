//! Spreads a lender's requests over its connections to the store.
//!
//! A server that is short of connections refuses the spare ones, while the first one works. A request
//! waits for such a connection until its borrower gives up. So a spare connection gets a single
//! request until it has answered, and none for a while after it has failed.

use core::time::Duration;
use std::sync::{Arc, Mutex};

use super::loan::LendError;
use crate::StoreError;
use crate::rules::process::lock;
use crate::stores::remote::Client;

/// How long a spare connection is left alone after a failure.
const REST: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub(super) struct Connections {
    /// The first is the one that the lender's own leases use.
    clients: Vec<Arc<Client>>,
    /// In the order of the clients.
    states: Mutex<Vec<State>>,
}

#[derive(Clone, Copy, Debug, Default)]
struct State {
    running: usize,
    /// Whether the store has answered its last request.
    is_open: bool,
    /// By the monotonic clock.
    rests_until: Duration,
}

impl Connections {
    pub(super) fn new(clients: Vec<Arc<Client>>) -> Self {
        Self { states: Mutex::new(vec![State::default(); clients.len()]), clients }
    }

    pub(super) fn first(&self) -> &Arc<Client> {
        &self.clients[0]
    }

    /// Runs a request on the least busy connection.
    pub(super) fn run<T>(
        &self,
        request: impl FnOnce(&Arc<Client>) -> Result<T, LendError>,
    ) -> Result<T, LendError> {
        let clock = self.first().server().clock();
        let index = {
            let mut states = lock(&self.states);
            let index = least_busy(&states, clock.monotonic());
            states[index].running += 1;
            index
        };
        let answer = request(&self.clients[index]);
        let has_failed = matches!(
            &answer,
            Err(LendError::Store(cause)) if matches!(**cause, StoreError::Server { .. })
        );
        let state = &mut lock(&self.states)[index];
        state.running -= 1;
        state.is_open = !has_failed;
        if has_failed {
            state.rests_until = clock.monotonic() + REST;
        }
        answer
    }
}

/// The index of the first usable connection with the fewest running requests.
fn least_busy(states: &[State], now: Duration) -> usize {
    let is_usable = |it: &State| it.is_open || (it.running == 0 && now >= it.rests_until);
    let usable = states.iter().enumerate().filter(|(index, it)| *index == 0 || is_usable(it));
    usable.min_by_key(|(_, it)| it.running).map_or(0, |(index, _)| index)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_spare_connection_that_may_not_open_delays_a_single_request() {
        let first = State { running: 5, ..State::default() };
        let chosen = |spare, now| least_busy(&[first, spare], now);
        assert_eq!(chosen(State::default(), Duration::ZERO), 1);
        let opening = State { running: 1, ..State::default() };
        assert_eq!(chosen(opening, Duration::ZERO), 0);
        assert_eq!(chosen(State { is_open: true, ..opening }, Duration::ZERO), 1);
        let failed = State { rests_until: REST, ..State::default() };
        assert_eq!([REST / 2, REST].map(|now| chosen(failed, now)), [0, 1]);
    }
}
