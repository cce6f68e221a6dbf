//! The calls of a leased generator that wait without blocking the thread.

use core::convert::identity;
use core::time::Duration;

use idgen_core::clock::{Clock, SystemClock};
use idgen_core::generator::queue::{Place, Served, Wants};
use idgen_core::generator::{ErasedGenerator, Generator};
use idgen_core::{FillError, GenerateError, Id, Stall};

use super::Leased;
use super::stalls::typed;

/// The shortest and the longest sleep between two attempts, unless a tick is due sooner.
const SLEEPS: (Duration, Duration) = (Duration::from_millis(1), Duration::from_millis(250));

/// The shortest sleep for a tick. It keeps a task from spinning on a layout with very short ticks.
const SHORTEST_SLEEP: Duration = Duration::from_micros(100);

/// By how much a sleep may overrun and still count towards `max_wait`. If it takes longer, the
/// process was stopped, and the keeper thread had no chance to renew the window.
const LONGEST_OVERRUN: Duration = Duration::from_millis(10);

impl<G: Generator + ErasedGenerator + 'static> Leased<G> {
    /// [`generate`](Generator::generate) for any async runtime. It never blocks the thread.
    ///
    /// The future is `Send`, and may be dropped at any time. It waits in real time, also if the
    /// generator has a scripted clock.
    ///
    /// # Errors
    /// Those of `generate`, after the same `max_wait`.
    ///
    /// # Example
    /// ```
    /// use idgen_core::GenerateError;
    /// use idgen_core::generator::Shared;
    /// use idgen_lease::Leased;
    /// use idgen_snowflake::Snowflake;
    ///
    /// async fn new_order(ids: &Leased<Shared<Snowflake>>) -> Result<String, GenerateError> {
    ///     Ok(format!("order {}", ids.generate_async().await?))
    /// }
    /// ```
    #[inline]
    pub async fn generate_async(&self) -> Result<Id<G::Scheme>, GenerateError> {
        match self.generator().try_generate() {
            Ok(id) => Ok(id),
            // The box keeps the future small for calls that need not wait.
            Err(_) => {
                Ok(Box::pin(self.wait_async(Wants::One, G::try_generate)).await?.or_given(typed))
            }
        }
    }

    /// [`fill`](Generator::fill) for any async runtime. It never blocks the thread.
    ///
    /// If the future is dropped, the ids that it has written so far are issued and unique.
    ///
    /// # Errors
    /// Those of `fill`, after the same `max_wait`.
    pub async fn fill_async(&self, out: &mut [Id<G::Scheme>]) -> Result<(), FillError> {
        self.fill_all_async(out, G::try_fill, typed).await
    }
}

impl<G: ErasedGenerator + 'static> Leased<G> {
    /// [`generate_word`](ErasedGenerator::generate_word) for any async runtime: see
    /// [`generate_async`](Self::generate_async).
    ///
    /// # Errors
    /// Those of `generate_word`, after the same `max_wait`.
    #[inline]
    pub async fn generate_word_async(&self) -> Result<u128, GenerateError> {
        match self.generator().try_generate_word() {
            Ok(word) => Ok(word),
            Err(_) => Ok(Box::pin(self.wait_async(Wants::One, G::try_generate_word))
                .await?
                .or_given(identity)),
        }
    }

    /// [`fill_words`](ErasedGenerator::fill_words) for any async runtime: see
    /// [`fill_async`](Self::fill_async).
    ///
    /// # Errors
    /// Those of `fill_words`, after the same `max_wait`.
    pub async fn fill_words_async(&self, out: &mut [u128]) -> Result<(), FillError> {
        self.fill_all_async(out, G::try_fill_words, identity).await
    }

    /// Fills `out` in parts, and sleeps whenever the generator stalls.
    async fn fill_all_async<I>(
        &self,
        out: &mut [I],
        attempt: impl Fn(&G, &mut [I]) -> Result<usize, Stall>,
        given: fn(u128) -> I,
    ) -> Result<(), FillError> {
        let (mut filled, asked) = (0, out.len());
        while filled < asked {
            let rest = &mut out[filled..];
            filled += match attempt(self.generator(), rest) {
                Ok(len) => len,
                Err(_) => {
                    Box::pin(self.wait_async(Wants::of(rest.len()), |ids| attempt(ids, rest)))
                        .await
                        .map_err(|error| FillError::new(filled, asked, error))?
                        .fill(rest, given)
                }
            };
        }
        Ok(())
    }

    /// Waits in the queue until the caller is served, the lease is closed, or `max_wait` has passed.
    async fn wait_async<R>(
        &self,
        wants: Wants,
        mut attempt: impl FnMut(&G) -> Result<R, Stall>,
    ) -> Result<Served<R>, GenerateError> {
        let tenancy = self.tenancy();
        let (mut limit, mut waited) = (tenancy.lease().max_wait(), Duration::ZERO);
        let mut extension = Some(self.extension());
        let mut seen = tenancy.changed.count();
        let mut stall = match self.attempt(&mut attempt) {
            Ok(made) => return Ok(Served::Own(made)),
            Err(stall) => stall,
        };
        let mut place = tenancy.queue.join(wants);
        loop {
            if waited >= limit
                && let Some(more) = extension.take().and_then(|extension| extension())
            {
                limit = limit.saturating_add(more);
            }
            if waited >= limit || self.is_closed() || matches!(stall, Stall::LayoutEnded { .. }) {
                let error = GenerateError::from_stall(self.scheme().name, stall, waited);
                return Err(self.give_up(error));
            }
            // A new window wakes all tasks, so none of them depends on the first.
            let sleep = match place.is_first() || stall.retry_tick().is_none() {
                true => self.next_sleep(stall),
                false => Place::LONGEST_SLEEP,
            };
            let sleep = sleep.min(limit - waited);
            let began = SystemClock.monotonic();
            place.sleep_async(tenancy.changed.pause(seen, sleep)).await;
            waited += SystemClock.monotonic().saturating_sub(began).min(sleep + LONGEST_OVERRUN);
            seen = tenancy.changed.count();
            let words = |words: &mut [u128]| self.words_for_others(words);
            match place.attempt(waited >= limit, words, || self.attempt(&mut attempt)) {
                Some(Ok(served)) => return Ok(served),
                Some(Err(again)) => stall = again,
                None => {}
            }
        }
    }

    /// How long a task sleeps for the generator, unless the lease wakes it.
    fn next_sleep(&self, stall: Stall) -> Duration {
        let tenancy = self.tenancy();
        let (Some(retry), Some(base)) = (stall.retry_tick(), self.scheme().timebase) else {
            // A new window wakes the task. These attempts restart a keeper thread that has ended.
            return (tenancy.lease().max_wait() / 8).clamp(SLEEPS.0, SLEEPS.1);
        };
        // The current tick may be nearly over, so only a part of it counts.
        let whole = retry.saturating_sub(tenancy.line().now()).saturating_sub(1);
        let due =
            Duration::from_nanos(whole.saturating_mul(base.tick_nanos())).max(base.tick() / 4);
        due.clamp(SHORTEST_SLEEP, SLEEPS.1)
    }
}
