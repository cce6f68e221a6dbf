//! The driver for a call that blocks its thread.

use core::time::Duration;

use super::machine::{LONGEST_TURN, Retry, Until, Wait};
use crate::{GenerateError, Name, Stall};

/// How often the first caller checks for a new window.
const WINDOW_POLL: Duration = Duration::from_millis(1);

/// A caller's position in the queue of waiting callers.
trait QueuePosition {
    fn is_first(&self) -> bool;

    /// Blocks until another caller has made this caller's ids, or until this caller has become the
    /// first. Returns how long that took.
    fn sleep(&self, at_most: Duration) -> Duration;
}

/// A caller without a queue, which is always the first.
struct Alone;

impl QueuePosition for Alone {
    fn is_first(&self) -> bool {
        true
    }

    fn sleep(&self, _: Duration) -> Duration {
        Duration::ZERO
    }
}

/// Waits without a queue. `wait_for(tick, at_most)` sleeps until that tick begins, and returns how
/// long it slept. It comes from the generator's `Ticks`.
pub(in crate::generator) fn block_alone<R>(
    scheme: Name,
    stall: Stall,
    max_wait: Duration,
    wait_for: impl Fn(u64, Duration) -> Duration,
    mut attempt: impl FnMut() -> Result<R, Stall>,
) -> Result<R, GenerateError> {
    let wait = Wait::new(scheme, stall);
    drive(wait, Alone, |_| max_wait, wait_for, Duration::MAX, |_, _| Some(attempt()))
}

/// Sleeps and retries until `attempt` succeeds or the time is over. `poll` limits each sleep for a
/// tick. `attempt` returns `None` if it is not the caller's turn.
fn drive<P: QueuePosition, R>(
    mut wait: Wait,
    mut position: P,
    max_wait: impl Fn(Stall) -> Duration,
    wait_for: impl Fn(u64, Duration) -> Duration,
    poll: Duration,
    mut attempt: impl FnMut(&mut P, Retry) -> Option<Result<R, Stall>>,
) -> Result<R, GenerateError> {
    loop {
        let (until, at_most) = wait.sleep(position.is_first(), max_wait(wait.stall))?;
        let planned = at_most.min(match until {
            Until::Tick(_) => poll,
            Until::Window => WINDOW_POLL,
            Until::Turn => LONGEST_TURN,
        });

        let elapsed = match until {
            Until::Tick(tick) => wait_for(tick, planned),
            // No tick ends this stall, so sleep for the whole time.
            Until::Window => wait_for(u64::MAX, planned),
            Until::Turn => position.sleep(planned),
        };

        // `Wait::woke` ignores a long overrun, because it assumes that the process was suspended.
        // But some sources of ticks sleep only in whole ticks, and a wait for a window would then
        // last far longer than `max_wait`. So such a sleep counts in full. A caller that polls for
        // a lease is the exception: the thread that renews the lease may have been suspended too,
        // and needs time to get a window.
        let polls_for_lease = poll != Duration::MAX;
        let overrun_counts = until == Until::Window && !polls_for_lease;
        let expected = if overrun_counts { planned.max(elapsed) } else { planned };
        let retry = wait.woke(expected, elapsed, max_wait(wait.stall));

        match attempt(&mut position, retry) {
            Some(Ok(made)) => return Ok(made),
            Some(Err(again)) => wait.stall = again,
            None => {}
        }
    }
}

#[cfg(feature = "std")]
mod queued {
    use core::time::Duration;
    use std::sync::Arc;

    use idgen_fork::Wakeup;

    use super::{QueuePosition, Retry, Wait, drive};
    use crate::clock::{Clock, SystemClock};
    use crate::generator::queue::{Place, Served};
    use crate::generator::wait::Call;
    use crate::{GenerateError, Stall};

    impl<W, L> Call<'_, W, L>
    where
        W: Fn(&mut [u128]) -> Result<usize, Stall>,
        L: Fn(Stall) -> Duration,
    {
        /// Blocks until the caller is served. `try_generate` makes the caller's own ids. `wait_for`
        /// comes from the generator's `Ticks`, and is asked to sleep for at most `poll` at a time.
        ///
        /// # Errors
        /// If `max_wait` has passed, or waiting cannot help.
        pub fn block<R>(
            self,
            wait_for: impl Fn(u64, Duration) -> Duration,
            poll: Duration,
            mut try_generate: impl FnMut() -> Result<R, Stall>,
        ) -> Result<Served<R>, GenerateError> {
            let wait = Wait::new(self.scheme, self.stall);
            let attempt = |position: &mut Place<'_>, retry: Retry| {
                position.set_urgent(retry.is_urgent);
                position.attempt(retry.is_last, &self.words, &mut try_generate)
            };
            drive(wait, self.queue.join(self.wants), &self.max_wait, wait_for, poll, attempt)
        }
    }

    impl QueuePosition for Place<'_> {
        fn is_first(&self) -> bool {
            self.is_first()
        }

        fn sleep(&self, at_most: Duration) -> Duration {
            let began = SystemClock.monotonic();
            let wakeup = Wakeup::new();
            if !self.has_news(&Arc::clone(&wakeup).into()) {
                wakeup.wait_timeout(at_most);
            }
            SystemClock.monotonic().saturating_sub(began)
        }
    }
}
