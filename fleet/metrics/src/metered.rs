//! A generator that reports each call to a meter.

use idgen_core::generator::{BoxedGenerate, ErasedGenerator, Generator};
use idgen_core::layout::Layout;
use idgen_core::{FillError, GenerateError, Id, IdScheme, Scheme, Stall, Windowed};

use crate::meter::{Call, Meter};

/// Wraps a generator, and reports its ids, stalls and errors to a [`Meter`].
///
/// Counts are exact. Every batch, and every call that waits or fails, is timed. Of a busy thread's
/// other calls, a random sample is timed. For `Ids` and `AnyIds`, call their `measured` method
/// instead, which also exports the lease.
#[derive(Clone, Debug)]
pub struct Metered<G> {
    generator: G,
    meter: Meter,
}

impl<G> Metered<G> {
    /// Measures `generator` with `meter`.
    pub const fn new(generator: G, meter: Meter) -> Self {
        Self { generator, meter }
    }

    /// Returns the wrapped generator. Ids that come directly from it are not measured.
    pub const fn generator(&self) -> &G {
        &self.generator
    }

    /// Returns the meter that receives the measurements.
    pub const fn meter(&self) -> &Meter {
        &self.meter
    }

    /// Counts an id without timing the call, if this thread's sample allows that. After `None`, make
    /// a timed call.
    #[inline(always)]
    fn untimed<I>(
        &self,
        reports_to: impl FnOnce(&G, usize) -> bool,
        attempt: impl FnOnce(&G) -> Result<I, Stall>,
    ) -> Option<I> {
        if reports_to(&self.generator, self.meter.address()) {
            return None;
        }
        self.meter.untimed(|| attempt(&self.generator).ok())
    }

    /// Generates an id, and times the call. `wait` runs only if `attempt` has no id.
    #[cold]
    fn timed<I: Copy + Into<u128>>(
        &self,
        reports_to: impl FnOnce(&G, usize) -> bool,
        attempt: impl FnOnce(&G) -> Result<I, Stall>,
        wait: impl FnOnce(&G) -> Result<I, GenerateError>,
    ) -> Result<I, GenerateError> {
        let mut call = self.begin(reports_to);
        let made = match call.attempt(|| attempt(&self.generator)) {
            Some(id) => Ok(id),
            None => wait(&self.generator),
        };
        call.end(&made);
        made
    }

    /// Makes one attempt, and times it.
    #[cold]
    fn timed_attempt<I: Copy + Into<u128>>(
        &self,
        reports_to: impl FnOnce(&G, usize) -> bool,
        attempt: impl FnOnce(&G) -> Result<I, Stall>,
    ) -> Result<I, Stall> {
        let call = self.begin(reports_to);
        let made = attempt(&self.generator);
        call.end_attempt(&made);
        made
    }

    /// Starts timing a call, unless the generator itself reports it to the same meter.
    #[inline]
    fn begin(&self, reports_to: impl FnOnce(&G, usize) -> bool) -> Call<'_> {
        let is_reported = reports_to(&self.generator, self.meter.address());
        Call::begin((!is_reported).then_some(&self.meter))
    }

    /// Fills `out`. `attempt` and `wait` are the generator's two fill methods.
    fn fill_measured<I: Copy + Into<u128>>(
        &self,
        call: Call<'_>,
        out: &mut [I],
        layout: &Layout,
        attempt: impl Fn(&G, &mut [I]) -> Result<usize, Stall>,
        wait: impl Fn(&G, &mut [I]) -> Result<(), FillError>,
    ) -> Result<(), FillError> {
        let attempt = |rest: &mut [I]| attempt(&self.generator, rest);
        let mut part = call.fill_without_waiting(out, 0, layout, attempt);
        while !part.is_empty() {
            if let Err(failed) = wait(&self.generator, &mut out[part.clone()]) {
                let filled = part.start + failed.filled;
                call.end_batch(&out[..filled], false);
                return Err(FillError::new(filled, out.len(), failed.error));
            }
            part = call.fill_without_waiting(out, part.end, layout, attempt);
        }

        call.end_batch(out, true);
        Ok(())
    }
}

impl<G: Generator> Generator for Metered<G> {
    type Scheme = G::Scheme;

    #[inline]
    fn try_generate(&self) -> Result<Id<G::Scheme>, Stall> {
        match self.untimed(G::reports_to, G::try_generate) {
            Some(id) => Ok(id),
            None => self.timed_attempt(G::reports_to, G::try_generate),
        }
    }

    #[inline]
    fn generate(&self) -> Result<Id<G::Scheme>, GenerateError> {
        match self.untimed(G::reports_to, G::try_generate) {
            Some(id) => Ok(id),
            None => self.timed(G::reports_to, G::try_generate, G::generate),
        }
    }

    fn generate_boxed(&self) -> BoxedGenerate<'_, G::Scheme> {
        Box::pin(async {
            if let Some(id) = self.untimed(G::reports_to, G::try_generate) {
                return Ok(id);
            }

            let mut call = self.begin(G::reports_to);
            let made = match call.attempt(|| self.generator.try_generate()) {
                Some(id) => Ok(id),
                None => self.generator.generate_boxed().await,
            };
            call.end(&made);
            made
        })
    }

    fn try_fill(&self, out: &mut [Id<G::Scheme>]) -> Result<usize, Stall> {
        let call = self.begin(G::reports_to);
        let made = self.generator.try_fill(out);
        call.end_batch_attempt(out, &made);
        made
    }

    fn fill(&self, out: &mut [Id<G::Scheme>]) -> Result<(), FillError> {
        let call = self.begin(G::reports_to);
        self.fill_measured(call, out, &G::Scheme::LAYOUT, G::try_fill, G::fill)
    }

    fn reports_to(&self, meter: usize) -> bool {
        meter == self.meter.address() || self.generator.reports_to(meter)
    }
}

impl<G: ErasedGenerator> ErasedGenerator for Metered<G> {
    fn scheme(&self) -> &Scheme {
        self.generator.scheme()
    }

    fn try_fill_words(&self, out: &mut [u128]) -> Result<usize, Stall> {
        let call = self.begin(G::reports_words_to);
        let made = self.generator.try_fill_words(out);
        call.end_batch_attempt(out, &made);
        made
    }

    fn fill_words(&self, out: &mut [u128]) -> Result<(), FillError> {
        let call = self.begin(G::reports_words_to);
        self.fill_measured(call, out, &self.scheme().layout, G::try_fill_words, G::fill_words)
    }

    #[inline]
    fn try_generate_word(&self) -> Result<u128, Stall> {
        match self.untimed(G::reports_words_to, G::try_generate_word) {
            Some(word) => Ok(word),
            None => self.timed_attempt(G::reports_words_to, G::try_generate_word),
        }
    }

    #[inline]
    fn generate_word(&self) -> Result<u128, GenerateError> {
        match self.untimed(G::reports_words_to, G::try_generate_word) {
            Some(word) => Ok(word),
            None => self.timed(G::reports_words_to, G::try_generate_word, G::generate_word),
        }
    }

    fn windowed(&self) -> Option<&dyn Windowed> {
        self.generator.windowed()
    }

    fn present_tick(&self) -> Option<u64> {
        self.generator.present_tick()
    }

    fn reports_words_to(&self, meter: usize) -> bool {
        meter == self.meter.address() || self.generator.reports_words_to(meter)
    }
}
