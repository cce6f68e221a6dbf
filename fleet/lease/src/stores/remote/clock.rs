//! Estimates a server's time between two of its answers.

use core::time::Duration;

use idgen_core::UnixTime;
use idgen_core::clock::Clock;

use super::after;

/// The server's time: the time in its last answer, plus the time that has passed since that answer.
///
/// Pass the same clock of this machine to every call.
#[derive(Clone, Copy, Debug)]
pub struct ServerClock {
    reported: UnixTime,
    /// When the answer came, by the monotonic clock of this machine.
    at: Duration,
}

impl ServerClock {
    /// Notes the time in an answer that has just arrived.
    #[must_use]
    pub fn new(reported: UnixTime, clock: &dyn Clock) -> Self {
        Self { reported, at: clock.monotonic() }
    }

    /// Estimates the server's current time.
    ///
    /// If the last answer took 5 ms to arrive, the estimate is 5 ms behind. A lease may then ask
    /// for windows that end 5 ms earlier than they could.
    #[must_use]
    pub fn now(self, clock: &dyn Clock) -> UnixTime {
        after(self.reported, self.age(clock))
    }

    /// The time since the answer.
    pub(super) fn age(self, clock: &dyn Clock) -> Duration {
        clock.monotonic().saturating_sub(self.at)
    }
}
