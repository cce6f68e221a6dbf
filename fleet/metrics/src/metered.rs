//! A generator that reports each call to a meter.

pub(crate) mod handle;

use idgen_core::generator::{BoxedGenerate, ErasedGenerator, Generator};
use idgen_core::{FillError, GenerateError, Id, Scheme, Stall, Windowed};

use crate::clock::CallStart;
use crate::meter::Meter;

/// Wraps a generator, and reports its ids, stalls and errors to a [`Meter`].
///
/// Measuring adds two readings of the time and a short lock to each call. If that cost matters,
/// generate ids in batches.
///
/// A `Metered` that wraps `Ids` or `AnyIds` has the same methods as that handle.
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

    #[inline]
    fn record_attempt<I: Copy + Into<u128>>(
        &self,
        made: Result<I, Stall>,
        start: CallStart,
    ) -> Result<I, Stall> {
        made.inspect(|&id| self.meter.issued_one_since(id.into(), start))
            .inspect_err(|stall| self.meter.stalled(stall))
    }

    fn record_one<I: Copy + Into<u128>>(
        &self,
        made: Result<I, GenerateError>,
        start: CallStart,
    ) -> Result<I, GenerateError> {
        made.inspect(|&id| self.meter.issued_one_since(id.into(), start))
            .inspect_err(|_| self.meter.failed())
    }

    /// Records a batch that failed after generating `ids`, and returns its error.
    fn failed_batch<I: Copy + Into<u128>>(
        &self,
        ids: &[I],
        asked: usize,
        error: GenerateError,
        start: CallStart,
    ) -> FillError {
        self.meter.issued_since(ids, start);
        self.meter.failed();
        FillError::new(ids.len(), asked, error)
    }

    fn measure_attempt<I: Copy + Into<u128>>(
        &self,
        out: &mut [I],
        attempt: impl Fn(&G, &mut [I]) -> Result<usize, Stall>,
    ) -> Result<usize, Stall> {
        let start = self.meter.start();
        attempt(&self.generator, out)
            .inspect(|&len| self.meter.issued_since(&out[..len], start))
            .inspect_err(|stall| self.meter.stalled(stall))
    }

    /// Fills `out`, and records each stall.
    ///
    /// `attempt` and `wait` are the generator's two fill methods. `attempt` returns a stall as an
    /// error, which the meter can record. `wait` blocks until the stall is over, which hides the
    /// stall from the meter.
    ///
    /// So this method fills with `attempt`. After a stall, it uses `wait` for just one id, and then
    /// goes back to `attempt`.
    fn measure_fill<I: Copy + Into<u128>>(
        &self,
        out: &mut [I],
        attempt: impl Fn(&G, &mut [I]) -> Result<usize, Stall>,
        wait: impl Fn(&G, &mut [I]) -> Result<(), FillError>,
    ) -> Result<(), FillError> {
        let start = self.meter.start();
        let mut filled = 0;
        while filled < out.len() {
            let step = attempt(&self.generator, &mut out[filled..]).or_else(|stall| {
                self.meter.stalled(&stall);
                wait(&self.generator, &mut out[filled..=filled]).map(|()| 1)
            });
            match step {
                Ok(len) => filled += len,
                Err(failed) => {
                    return Err(self.failed_batch(&out[..filled], out.len(), failed.error, start));
                }
            }
        }
        self.meter.issued_since(out, start);
        Ok(())
    }
}

impl<G: Generator> Generator for Metered<G> {
    type Scheme = G::Scheme;

    fn try_generate(&self) -> Result<Id<G::Scheme>, Stall> {
        let start = self.meter.start();
        self.record_attempt(self.generator.try_generate(), start)
    }

    fn generate(&self) -> Result<Id<G::Scheme>, GenerateError> {
        let start = self.meter.start();
        let made = self.generator.generate_or(|stall| {
            self.meter.stalled(&stall);
            self.generator.generate()
        });
        self.record_one(made, start)
    }

    fn generate_boxed(&self) -> BoxedGenerate<'_, G::Scheme> {
        Box::pin(async {
            let start = self.meter.start();
            if let Ok(id) = self.record_attempt(self.generator.try_generate(), start) {
                return Ok(id);
            }
            self.record_one(self.generator.generate_boxed().await, start)
        })
    }

    fn try_fill(&self, out: &mut [Id<G::Scheme>]) -> Result<usize, Stall> {
        self.measure_attempt(out, G::try_fill)
    }

    fn fill(&self, out: &mut [Id<G::Scheme>]) -> Result<(), FillError> {
        self.measure_fill(out, G::try_fill, G::fill)
    }
}

impl<G: ErasedGenerator> ErasedGenerator for Metered<G> {
    fn scheme(&self) -> &Scheme {
        self.generator.scheme()
    }

    fn try_fill_words(&self, out: &mut [u128]) -> Result<usize, Stall> {
        self.measure_attempt(out, G::try_fill_words)
    }

    fn fill_words(&self, out: &mut [u128]) -> Result<(), FillError> {
        self.measure_fill(out, G::try_fill_words, G::fill_words)
    }

    fn windowed(&self) -> Option<&dyn Windowed> {
        self.generator.windowed()
    }

    fn present_tick(&self) -> Option<u64> {
        self.generator.present_tick()
    }
}
