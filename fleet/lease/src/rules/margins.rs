//! The limits on windows and on clock skew that a server records for a namespace.

use core::time::Duration;

use idgen_core::{Timebase, UnixTime};

use super::grant::Reach;
use crate::Realm;

/// Limits on the length of windows and on clock skew. They decide how long a store waits after it
/// may have lost writes.
///
/// The margins are written into the namespace's record when the record is created, and every client
/// uses the recorded values.
///
/// The margins must not change while the namespace is in use. Otherwise a replica could miss the
/// change and then take over. It would wait according to the old margins, and its windows could
/// begin too early.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Margins {
    /// How far ahead of its clock a holder may reserve ticks.
    pub longest_window: Duration,
    /// How far a holder's clock may be ahead of the store's.
    pub max_skew: Duration,
    /// How far the clocks of two servers of the store may differ, and how far one of them may be
    /// set back.
    pub server_skew: Duration,
}

impl Default for Margins {
    /// Allows windows of up to 10 s, and sets both `max_skew` and `server_skew` to 1 s.
    fn default() -> Self {
        let second = Duration::from_secs(1);
        Self { longest_window: second * 10, max_skew: second, server_skew: second }
    }
}

impl Margins {
    /// Returns the latest tick at which a window may end, if it is granted when the store's clock
    /// shows `now`. A counter without time is limited like a clock that ticks each microsecond.
    #[must_use]
    pub fn last_end(&self, realm: &Realm, now: UnixTime) -> u64 {
        let base = pace_of(realm);
        let fastest_holder_tick = base.nearest_tick(after(now, self.max_skew));
        Reach::of(Some(base), self.longest_window).end(fastest_holder_tick)
    }

    /// Returns the time that the store's clock must reach before it may grant a window that ends at
    /// `end`. The result is in whole microseconds. This is the inverse of
    /// [`last_end`](Self::last_end).
    #[must_use]
    pub fn not_before(&self, realm: &Realm, end: u64) -> UnixTime {
        let base = pace_of(realm);
        let holder_time = base.time_of(Reach::of(Some(base), self.longest_window).shown(end));
        let store_nanos = holder_time.as_nanos() - nanos(self.max_skew);

        // Rounding the negated time down rounds the time up.
        let micros = -(-store_nanos).div_euclid(1_000);
        UnixTime::from_nanos(micros * 1_000)
    }

    /// These margins with another longest window.
    pub(crate) const fn with_window(self, longest_window: Duration) -> Self {
        Self { longest_window, ..self }
    }

    /// How long a store grants nothing after it may have lost writes: the sum of the margins.
    #[must_use]
    pub fn wait(&self) -> Duration {
        self.longest_window.saturating_add(self.max_skew).saturating_add(self.server_skew)
    }
}

/// The clock that limits a scheme's windows. After a loss, a counter without time continues at the
/// microseconds since 1970, so it must never get ahead of them.
fn pace_of(realm: &Realm) -> Timebase {
    realm.scheme().timebase.unwrap_or(Timebase::UNIX_MICROS)
}

pub(crate) fn before(time: UnixTime, duration: Duration) -> UnixTime {
    UnixTime::from_nanos(time.as_nanos().saturating_sub(nanos(duration)))
}

pub(crate) fn after(time: UnixTime, duration: Duration) -> UnixTime {
    UnixTime::from_nanos(time.as_nanos().saturating_add(nanos(duration)))
}

pub(crate) fn nanos(duration: Duration) -> i128 {
    i128::try_from(duration.as_nanos()).unwrap_or(i128::MAX / 2)
}
