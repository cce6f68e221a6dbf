//! The time by which a lender grants windows: the store's, without its jumps.
//!
//! A *lender* is a server that leases node ids on behalf of other processes, its *borrowers*.
//!
//! A direct holder asks for windows by its own clock, so a jump of the store's clock does not move
//! its windows. A lender cannot rely on its own clock, which may be an hour off. It therefore
//! follows the store's clock as long as that runs steadily, and follows a jump only on further
//! evidence. The answers to its own lease count too, so a replica that has lent nothing yet also
//! notices a jump.
//!
//! Uniqueness does not depend on this. The store checks each window against its own clock.

use core::time::Duration;

use idgen_core::UnixTime;
use idgen_core::clock::Clock;

use super::clock::ServerClock;
use crate::rules::margins::nanos;

/// Two times that are this close count as equal. It leaves room for a slow answer.
const TOLERANCE: Duration = Duration::from_secs(2);

/// If the lender's own clock supports neither time, the store's wins after this long.
const FOLLOW_JUMP_AFTER: Duration = Duration::from_secs(60);

#[derive(Clone, Copy, Debug)]
pub(crate) struct SteadyTime {
    /// The store's clock, from the last answer that was accepted.
    followed: ServerClock,
    /// How far the store's clock was ahead of this machine's when it was last followed, in
    /// nanoseconds.
    offset: i128,
    ignored_jump: Option<IgnoredJump>,
}

/// A jump that the lender has not followed.
#[derive(Clone, Copy, Debug)]
struct IgnoredJump {
    /// By the monotonic clock.
    since: Duration,
    nanos: i128,
}

impl SteadyTime {
    pub(super) fn new(reported: UnixTime, clock: &dyn Clock) -> Self {
        let offset = reported.as_nanos() - clock.wall().as_nanos();
        Self { followed: ServerClock::new(reported, clock), offset, ignored_jump: None }
    }

    /// Notes the time in an answer that has just arrived.
    pub(super) fn observe(&mut self, reported: UnixTime, clock: &dyn Clock) {
        let is_small = |difference: i128| difference.abs() <= nanos(TOLERANCE);
        let new = Self::new(reported, clock);
        let jump = reported.as_nanos() - self.followed.now(clock).as_nanos();

        // This machine's clock confirms the jump if it agrees with the new time. It also does if it has
        // jumped alike, which means that this machine has slept.
        let is_confirmed = is_small(new.offset) || is_small(new.offset - self.offset);
        // It contradicts the jump if it agrees with the store's earlier time.
        let is_contradicted = is_small(new.offset - jump);

        let since = match self.ignored_jump {
            Some(ignored) => ignored.since,
            None => clock.monotonic(),
        };
        let has_lasted = clock.monotonic().saturating_sub(since) >= FOLLOW_JUMP_AFTER;

        if is_small(jump) || is_confirmed || (has_lasted && !is_contradicted) {
            *self = new;
        } else {
            self.ignored_jump = Some(IgnoredJump { since, nanos: jump });
        }
    }

    pub(super) const fn clock(&self) -> ServerClock {
        self.followed
    }

    /// The seconds by which the store's clock is ahead, if the lender has not followed it.
    pub(super) fn jump(&self) -> Option<f64> {
        self.ignored_jump.map(|ignored_jump| ignored_jump.nanos as f64 / 1e9)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use super::*;

    const DAY: i64 = 86_400;

    /// Wall time and monotonic time, in seconds.
    #[derive(Debug)]
    struct Machine(Mutex<(i64, u64)>);

    impl Clock for Machine {
        fn wall(&self) -> UnixTime {
            UnixTime::from_seconds(self.0.lock().unwrap().0)
        }

        fn monotonic(&self) -> Duration {
            Duration::from_secs(self.0.lock().unwrap().1)
        }

        fn wait(&self, _: Duration) {}
    }

    /// The lender's time after answers with these values of monotonic, wall and the store's time.
    fn time_after(answers: &[(u64, i64, i64)]) -> i64 {
        let machine = Machine(Mutex::default());
        let mut time = None;
        for &(monotonic, wall, store) in answers {
            *machine.0.lock().unwrap() = (wall, monotonic);
            let store = UnixTime::from_seconds(store);
            time.get_or_insert_with(|| SteadyTime::new(store, &machine)).observe(store, &machine);
        }
        i64::try_from(time.unwrap().clock().now(&machine).as_millis() / 1_000).unwrap()
    }

    #[test]
    fn a_jump_that_the_own_clock_contradicts_is_never_followed() {
        assert_eq!(time_after(&[(0, 0, 0), (5, 5, DAY), (900, 900, DAY + 895)]), 900);
    }

    #[test]
    fn a_lender_with_a_wrong_clock_follows_a_jump_that_lasts() {
        let answers =
            [(0, 3_600, 0), (5, 3_605, DAY), (64, 3_664, DAY + 59), (65, 3_665, DAY + 60)];
        assert_eq!((time_after(&answers[..3]), time_after(&answers)), (64, DAY + 60));
    }

    #[test]
    fn a_corrected_store_is_followed_at_once() {
        assert_eq!(time_after(&[(0, 0, DAY), (5, 5, 5)]), 5);
    }

    #[test]
    fn a_lender_that_has_slept_follows_at_once() {
        assert_eq!(time_after(&[(0, 3_600, 0), (1, 3_600 + DAY, DAY)]), DAY);
    }
}
