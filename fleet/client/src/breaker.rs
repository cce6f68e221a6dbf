//! The circuit breaker: which servers to avoid, and for how long.
//!
//! After a failure, the client avoids the server in two ways: with a short pause and with a long
//! pause. Both begin at the failure, and both double with each further failure.
//!
//! - During the short pause, the server gets no request.
//! - During the long pause, the server's circuit is *open*: the server gets a request only after
//!   all other servers have failed.
//!
//! So a broken server costs little while other servers work. An open circuit never makes a call
//! fail, because the server is still asked as a last resort.

use core::time::Duration;

use crate::error::Error;

const FIRST_RETRY: Duration = Duration::from_millis(25);
const LONGEST_RETRY: Duration = Duration::from_millis(500);
const FIRST_OPEN: Duration = Duration::from_secs(1);
const LONGEST_OPEN: Duration = Duration::from_secs(30);

/// Tracks the recent failures of one server. The default value has none. All times are readings of
/// the monotonic clock.
#[derive(Clone, Default)]
pub(crate) struct Breaker {
    /// Failures in a row.
    pub(crate) failures: u32,
    /// The end of the short pause.
    pub(crate) retry_at: Duration,
    /// The end of the long pause.
    open_until: Duration,
    pub(crate) error: Option<Error>,
}

impl Breaker {
    pub(crate) fn is_open(&self, now: Duration) -> bool {
        now < self.open_until
    }

    /// Call this before each request. If the server's last request failed, this request tests
    /// whether it is back, and one test at a time is enough. So the circuit stays open at least
    /// until `deadline`. Meanwhile, other requests try the other servers first, instead of also
    /// waiting for a timeout here.
    pub(crate) fn begin_request(&mut self, deadline: Duration) {
        if self.failures > 0 {
            self.open_until = self.open_until.max(deadline);
        }
    }

    /// Records a failure. `retry_after` is the pause that the server asked for, or zero.
    pub(crate) fn fail(&mut self, error: Error, retry_after: Duration, now: Duration) {
        let factor = 1 << self.failures.min(10);
        let retry = jittered(LONGEST_RETRY.min(FIRST_RETRY * factor));
        self.retry_at = now + retry_after.min(LONGEST_OPEN) + retry;
        self.open_until = now + jittered(LONGEST_OPEN.min(FIRST_OPEN * factor));
        self.failures = self.failures.saturating_add(1);
        self.error = Some(error);
    }
}

/// Shortens a pause at random by up to half, so that many clients do not retry at the same moment.
fn jittered(pause: Duration) -> Duration {
    pause * (500 + getrandom::u32().unwrap_or(0) % 501) / 1_000
}

#[cfg(test)]
mod tests {
    use super::*;

    fn failed(times: u32, retry_after: Duration) -> Breaker {
        let mut breaker = Breaker::default();
        for _ in 0..times {
            breaker.fail(Error::Unavailable("down".into()), retry_after, Duration::ZERO);
        }
        breaker
    }

    #[test]
    fn pauses_double_up_to_their_limits() {
        for (times, retry, open) in [(1, 25, 1_000), (3, 100, 4_000), (99, 500, 30_000)] {
            let breaker = failed(times, Duration::ZERO);
            assert!((retry / 2..=retry).contains(&breaker.retry_at.as_millis()));
            assert!((open / 2..=open).contains(&breaker.open_until.as_millis()));
        }
    }

    #[test]
    fn retry_after_is_obeyed_up_to_a_limit() {
        assert_eq!(failed(1, Duration::from_secs(7)).retry_at.as_secs(), 7);
        assert_eq!(failed(1, Duration::MAX).retry_at.as_secs(), 30);
    }

    #[test]
    fn a_trial_request_keeps_the_circuit_of_a_failed_server_open() {
        for (times, open) in [(0, false), (1, true)] {
            let mut breaker = failed(times, Duration::ZERO);
            breaker.begin_request(Duration::from_secs(9));
            assert_eq!(breaker.is_open(Duration::from_secs(8)), open);
        }
    }
}
