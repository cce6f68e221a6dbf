//! The driver for a call that must not block its thread. It works on any runtime.

use core::future::poll_fn;
use core::pin::pin;
use core::task::Poll;
use core::time::Duration;

use super::Call;
use super::machine::{LONGEST_TURN, Until, Wait};
use crate::clock::Clock;
use crate::generator::queue::Served;
use crate::{GenerateError, Stall, Timebase};

/// The shortest sleep for a tick. It keeps a task from spinning on a layout with very short ticks.
const SHORTEST_SLEEP: Duration = Duration::from_micros(100);

/// The sleep for a tick that has no known length.
const POLL: Duration = Duration::from_millis(1);

/// How a task sleeps.
#[derive(Debug)]
pub struct Timer<C, P> {
    /// Measures the sleeps.
    pub clock: C,
    /// Returns a future that ends after the given time, or earlier.
    pub pause: P,
    /// The ticks of the generator.
    pub timebase: Option<Timebase>,
}

impl<W, L> Call<'_, W, L>
where
    W: Fn(&mut [u128]) -> Result<usize, Stall>,
    L: Fn(Stall) -> Duration,
{
    /// Waits until the caller is served. `try_generate` makes the caller's own ids, or returns why
    /// the generator still has none.
    ///
    /// # Errors
    /// If `max_wait` has passed, or waiting cannot help.
    pub async fn wait<R, F: Future<Output = ()>>(
        self,
        mut timer: Timer<impl Clock, impl FnMut(Duration) -> F>,
        mut try_generate: impl FnMut() -> Result<R, Stall>,
    ) -> Result<Served<R>, GenerateError> {
        let mut wait = Wait::new(self.scheme, self.stall);
        let mut queued = self.queue.join(self.wants);
        loop {
            // 1. Plan the sleep, or fail if the time is over. Only the first caller in the queue
            // waits for the generator. The others wait for the callers ahead of them.
            let (until, at_most) = wait.sleep(queued.is_first(), (self.max_wait)(wait.stall))?;
            let planned = match until {
                Until::Tick(_) => at_most.min(time_to_retry(wait.stall, timer.timebase)),
                Until::Window | Until::Turn => at_most,
            };

            // 2. Sleep. Another caller wakes this task early if it has made the task's ids, or if
            // the task has become the first in the queue.
            let began = timer.clock.monotonic();
            let mut pause = pin!((timer.pause)(planned));
            poll_fn(|context| {
                let is_served_or_promoted = queued.has_news(context.waker());
                if is_served_or_promoted { Poll::Ready(()) } else { pause.as_mut().poll(context) }
            })
            .await;

            // 3. Count the sleep against `max_wait`.
            let elapsed = timer.clock.monotonic().saturating_sub(began);
            let retry = wait.woke(planned, elapsed, (self.max_wait)(wait.stall));
            queued.set_urgent(retry.is_urgent);

            // 4. Collect the ids that another caller has made, or try the generator again.
            match queued.attempt(retry.is_last, &self.words, &mut try_generate) {
                Some(Ok(served)) => return Ok(served),
                Some(Err(stall)) => wait.stall = stall,
                // The callers ahead are making progress, so this task does not overtake them.
                None => {}
            }
        }
    }
}

/// How long the first task sleeps for a tick. The timer does not have the generator's clock, so it
/// cannot know when the tick begins.
fn time_to_retry(stall: Stall, timebase: Option<Timebase>) -> Duration {
    let (
        Stall::SequenceExhausted { now, retry, .. } | Stall::ClockRegressed { now, retry, .. },
        Some(base),
    ) = (stall, timebase)
    else {
        return POLL;
    };
    // The current tick may be nearly over, so sleep only through the whole ticks between it and
    // `retry`. If there are none, poll four times a tick.
    let whole_ticks = retry.saturating_sub(now).saturating_sub(1);
    let whole_time = Duration::from_nanos(whole_ticks.saturating_mul(base.tick_nanos()));
    whole_time.max(base.tick() / 4).clamp(SHORTEST_SLEEP, LONGEST_TURN)
}
