//! The asynchronous calls that wait for a generator without a lease.

use std::convert::identity;
use std::time::Duration;

use idgen_core::clock::{Clock, SystemClock};
use idgen_core::generator::queue::{Place, Queue, Wants};
use idgen_core::generator::{AnyGenerator, ErasedGenerator};
use idgen_core::{FillError, GenerateError, Stall};

/// The pause between two attempts of the first task in the queue.
const POLL: Duration = Duration::from_millis(1);

pub(super) struct Tasks {
    queue: Queue,
    max_wait: Duration,
}

impl Tasks {
    pub(super) const fn new(max_wait: Duration) -> Self {
        Self { queue: Queue::new(), max_wait }
    }

    pub(super) async fn fill(&self, ids: &AnyGenerator, out: &mut [u128]) -> Result<(), FillError> {
        let (mut filled, asked) = (0, out.len());
        while filled < asked {
            let rest = &mut out[filled..];
            filled += match ids.try_fill_words(rest) {
                Ok(made) => made,
                Err(stall) => Box::pin(self.wait(ids, stall, rest))
                    .await
                    .map_err(|error| FillError::new(filled, asked, error))?,
            };
        }
        Ok(())
    }

    /// Waits in the queue, and returns how many ids the front of `out` has then.
    async fn wait(
        &self,
        ids: &AnyGenerator,
        mut stall: Stall,
        out: &mut [u128],
    ) -> Result<usize, GenerateError> {
        let mut place = self.queue.join(Wants::of(out.len()));
        let mut waited = Duration::ZERO;
        while waited < self.max_wait && !matches!(stall, Stall::LayoutEnded { .. }) {
            let sleep = if place.is_first() { POLL } else { Place::LONGEST_SLEEP };
            let sleep = sleep.min(self.max_wait - waited);
            let began = SystemClock.monotonic();
            place.sleep_async(idgen_lease::pause(sleep)).await;
            waited += SystemClock.monotonic().saturating_sub(began).min(sleep);
            let is_last = waited >= self.max_wait;
            match place.attempt(
                is_last,
                |words| ids.try_fill_words(words),
                || ids.try_fill_words(out),
            ) {
                Some(Ok(served)) => return Ok(served.fill(out, identity)),
                Some(Err(again)) => stall = again,
                None => {}
            }
        }
        Err(GenerateError::from_stall(ids.scheme().name, stall, waited))
    }
}
