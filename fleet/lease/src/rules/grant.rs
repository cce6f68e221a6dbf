//! Computes the next window of a node id. A window is a range of ticks in which the process that
//! holds the node id may issue ids. All stores compute windows with this module.
//!
//! A store keeps one number for each node id, the high-water mark: the end of the last window that
//! any holder was granted. A grant raises the mark in one atomic step.

use core::time::Duration;

use idgen_core::{Timebase, UnixTime, Window};

pub use super::error::Refusal;
use super::stored_scheme::counter_at;
use crate::{Block, Realm, StoreError};

/// How far ahead of the clock a window may end, in ticks.
///
/// This limit is called the *reach*. It lets a store continue safely after losing its records.
/// Suppose that the reach is 60 ticks, and the store's clock shows tick 1,000. No window granted so
/// far can end after tick 1,060, which is [`end(1_000)`](Self::end). So the store starts its next
/// window at 1,060, and overlaps none of the lost windows. This works unless the clock was set back
/// meanwhile.
///
/// **Invariant.** Holders and stores use the same reach.
///
/// # Example
/// ```
/// use core::time::Duration;
/// use idgen_core::{Timebase, UnixTime};
/// use idgen_lease::grant::Reach;
///
/// let seconds = Timebase::new(UnixTime::EPOCH, Duration::from_secs(1));
/// let reach = Reach::of(Some(seconds), Duration::from_secs(60));
/// assert_eq!((reach.end(1_000), reach.shown(1_060)), (1_060, 1_000));
/// let days = Timebase::new(UnixTime::EPOCH, Duration::from_secs(86_400));
/// assert_eq!(Reach::of(Some(days), Duration::from_secs(60)).ticks(), 2);
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Reach(u64);

impl Reach {
    /// Returns the reach for windows that last at most `longest`.
    ///
    /// The reach is at least 2 ticks, so that a window can cover the current tick and the next. If
    /// the scheme has no time (`timebase` is `None`), the reach is unlimited.
    #[must_use]
    pub fn of(timebase: Option<Timebase>, longest: Duration) -> Self {
        Self(timebase.map_or(u64::MAX, |base| base.ticks_in(longest).max(2)))
    }

    /// The limit as a number of ticks, 2 or more.
    #[must_use]
    pub const fn ticks(self) -> u64 {
        self.0
    }

    /// Whether a window leaves enough room for ids that run this many ticks ahead of the clock.
    pub(crate) const fn has_room_for(self, drift: u64) -> bool {
        // The lease renews within the ticks that the drift leaves. It needs half of the window for
        // that, and at least two ticks.
        drift <= self.0 / 2 && drift + 2 <= self.0
    }

    /// The latest allowed end of a window that is granted at the tick `now`.
    #[must_use]
    pub const fn end(self, now: u64) -> u64 {
        now.saturating_add(self.0)
    }

    /// The inverse of [`end`](Self::end). If a holder was granted a window that ends at `end`, its
    /// clock must have shown at least the returned tick.
    #[must_use]
    pub const fn shown(self, end: u64) -> u64 {
        end.saturating_sub(self.0)
    }
}

/// Returns the tick at which a new store, created at `time`, can safely start granting windows.
///
/// The new store might be replacing one whose records are lost. No window ends more than `longest`
/// ahead of the clock, so all windows of the earlier store end by `time + longest`. The result is
/// the tick of that moment, but at least two ticks after `time`.
///
/// In a scheme without time, ticks are a plain counter. The result is then `time + longest` in
/// microseconds since 1970. If starting there would skip half or more of the layout's ticks, the
/// result is 0 instead.
#[must_use]
pub fn first_after(realm: &Realm, time: UnixTime, longest: Duration) -> u64 {
    if let Some(base) = realm.scheme().timebase {
        return Reach::of(Some(base), longest).end(base.nearest_tick(time));
    }

    let longest = i128::try_from(longest.as_nanos()).unwrap_or(i128::MAX / 2);
    let windows_end = UnixTime::from_nanos(time.as_nanos().saturating_add(longest));
    counter_at(&realm.scheme().layout, windows_end)
}

/// Limits on how late a window may start. All numbers are ticks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// How far a holder's clock may be ahead of the store's clock. If a holder asks for a window
    /// that starts after `now + max_skew`, the store treats it as a request for `now + max_skew`.
    pub max_skew: u64,
    /// How far ahead of the store's clock a window is allowed to start. A later window is refused,
    /// because it means that a clock or a high-water mark is wrong. An operator should find out
    /// which.
    pub max_ahead: u64,
}

/// What a holder asks for, and the store's time. All numbers are ticks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Request {
    /// The first tick that the holder can use.
    pub from: u64,
    /// Number of ticks.
    pub length: u64,
    /// The store's time; `None` for schemes that keep no time.
    pub now: Option<u64>,
}

/// Computes the next window of a node id. `mark` is the end of its previous window (the high-water
/// mark), and the end of the returned window becomes the new mark.
///
/// ```text
/// start = max(mark, min(from, now + max_skew))      refused if start > now + max_ahead
/// end   = start + length
/// ```
///
/// # Errors
/// If the window would start too far ahead of the store's clock, or if no 64-bit ticks are left.
///
/// # Example
/// ```
/// use idgen_lease::grant::{Limits, Request, next};
///
/// let limits = Limits { max_skew: 50, max_ahead: 1_000 };
/// let request = Request { from: 100, length: 10, now: Some(100) };
/// let window = next(0, request, limits)?;
/// assert_eq!((window.start(), window.end()), (100, 110));
/// let window = next(window.end(), request, limits)?; // another holder, at the same time
/// assert_eq!((window.start(), window.end()), (110, 120));
/// let window = next(120, Request { from: 900, ..request }, limits)?; // a clock that is ahead
/// assert_eq!(window.start(), 150);
/// assert!(next(9_999, request, limits).is_err());
/// # Ok::<(), idgen_lease::grant::Refusal>(())
/// ```
pub fn next(mark: u64, request: Request, limits: Limits) -> Result<Window, Refusal> {
    let Request { from, length, now } = request;
    let start = match now {
        Some(now) => mark.max(from.min(now.saturating_add(limits.max_skew))),
        None => mark.max(from),
    };
    if let Some(now) = now
        && start > now.saturating_add(limits.max_ahead)
    {
        return Err(Refusal::TooFarAhead { start, now });
    }

    // The window is empty only if its end has saturated.
    Window::new(start, start.saturating_add(length.max(1))).map_err(|_| Refusal::Exhausted)
}

impl StoreError {
    /// Creates the error that says why the store refused a window for `block`.
    #[must_use]
    pub fn refused(realm: &Realm, block: Block, refusal: Refusal) -> Self {
        let times = match refusal {
            Refusal::TooFarAhead { start, now } => {
                realm.dated(start).time.zip(realm.dated(now).time)
            }
            Refusal::Exhausted => None,
        };
        Self::Refused { what: block.to_string(), refusal, times }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        /// The windows of a node id never overlap, for any requests and any clocks.
        #[test]
        fn prop_windows_are_disjoint_under_any_clock(
            requests in proptest::collection::vec(
                (any::<u64>(), 0..10_000_u64, any::<Option<u64>>()), 1..50,
            ),
            max_skew in any::<u64>(), max_ahead in any::<u64>(),
        ) {
            let mut mark = 0;
            for (from, length, now) in requests {
                let limits = Limits { max_skew, max_ahead };
                if let Ok(window) = next(mark, Request { from, length, now }, limits) {
                    prop_assert!(window.start() >= mark && window.end() > window.start());
                    if let Some(now) = now {
                        let start = window.start();
                        prop_assert!(start <= now.saturating_add(max_ahead));
                        prop_assert!(start == mark || start <= now.saturating_add(max_skew));
                    }
                    mark = window.end();
                }
            }
        }
    }
}
