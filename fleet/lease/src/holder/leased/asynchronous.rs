//! The calls of a leased generator that wait without blocking the thread.
//!
//! Each call first tries the generator directly. If that *stalls* (has no id right now), the call
//! discards the stall and joins the lease's queue, which tries again and reports any failure. The
//! caller at the front of the queue also generates ids for those behind it, and hands them over as
//! plain integers, called *words*.

use core::convert::identity;
use core::mem;
use core::time::Duration;

use idgen_core::clock::SystemClock;
use idgen_core::generator::queue::{Served, Wants};
use idgen_core::generator::wait::Timer;
use idgen_core::generator::{ErasedGenerator, Generator};
use idgen_core::{FillError, GenerateError, Id, Stall};

use super::Leased;
use super::stalls::id_from_word;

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
                let served = Box::pin(self.wait_in_queue(Wants::One, G::try_generate)).await?;
                Ok(served.or_given(id_from_word))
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
        self.fill_all_async(out, G::try_fill, id_from_word).await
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
            Err(_) => {
                let served = Box::pin(self.wait_in_queue(Wants::One, G::try_generate_word)).await?;
                Ok(served.or_given(identity))
            }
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
        from_word: fn(u128) -> I,
    ) -> Result<(), FillError> {
        let mut filled = 0;
        let asked = out.len();

        while filled < asked {
            let rest = &mut out[filled..];
            filled += match attempt(self.generator(), rest) {
                Ok(len) => len,
                Err(_) => {
                    let wants = Wants::of(rest.len());
                    let served = Box::pin(self.wait_in_queue(wants, |ids| attempt(ids, rest)))
                        .await
                        .map_err(|error| FillError::new(filled, asked, error))?;
                    served.fill(rest, from_word)
                }
            };
        }
        Ok(())
    }

    /// Fills the front of `out`, and returns the number of ids. The caller sets the limit of the wait
    /// for each stall, as the server does for its requests, and reports a failure itself.
    #[doc(hidden)]
    pub async fn fill_part_async(
        &self,
        out: &mut [u128],
        max_wait: impl Fn(Stall) -> Duration,
    ) -> Result<usize, GenerateError> {
        let wants = Wants::of(out.len());
        let served =
            self.wait_in_queue_within(wants, max_wait, |ids| ids.try_fill_words(out)).await;
        Ok(served.map_err(|error| self.with_reason(error))?.fill(out, identity))
    }

    /// Waits in the queue until the caller is served, the lease is closed, or `max_wait` has passed.
    async fn wait_in_queue<R>(
        &self,
        wants: Wants,
        attempt: impl FnMut(&G) -> Result<R, Stall>,
    ) -> Result<Served<R>, GenerateError> {
        let served = self.wait_in_queue_within(wants, self.wait_limit(), attempt).await;
        served.map_err(|error| self.report_failure(error))
    }

    async fn wait_in_queue_within<R>(
        &self,
        wants: Wants,
        max_wait: impl Fn(Stall) -> Duration,
        mut attempt: impl FnMut(&G) -> Result<R, Stall>,
    ) -> Result<Served<R>, GenerateError> {
        // A window may arrive between a failed attempt and the pause after it. To notice that, each
        // pause gets the signal's count from before the attempt, and ends if the count has changed.
        let changed = &self.state().changed;
        let mut seen = changed.count();
        let stall = match self.try_generators(&mut attempt) {
            Ok(made) => return Ok(Served::Own(made)),
            Err(stall) => stall,
        };

        let pause = |at_most| changed.pause(mem::replace(&mut seen, changed.count()), at_most);
        let timer = Timer { clock: SystemClock, pause, timebase: self.scheme().timebase };
        self.queued_call(wants, stall, max_wait)
            .wait(timer, || self.try_generators(&mut attempt))
            .await
    }
}
