//! A generator that reports each call to a meter.

pub(crate) mod handle;
mod nesting;

use idgen_core::generator::{BoxedGenerate, ErasedGenerator, Generator};
use idgen_core::layout::Layout;
use idgen_core::{FillError, GenerateError, Id, IdScheme, Scheme, Stall, Windowed};

use self::handle::Twin;
use crate::clock::CallStart;
use crate::meter::Meter;

/// Wraps a generator, and reports its ids, stalls and errors to a [`Meter`].
///
/// Measuring adds two readings of the time and a short lock to each call. If that cost matters,
/// generate ids in batches.
///
/// A `Metered` that wraps `Ids` or `AnyIds` has the same methods as that handle. If it comes from
/// the handle's `measured` method, it also dereferences to a handle that is measured. So you can
/// pass it to a function that takes `&Ids`. To get an owned handle that is measured, call `into`.
#[derive(Clone, Debug)]
pub struct Metered<G> {
    generator: G,
    meter: Meter,
    /// `None` unless a handle's `measured` has created this wrapper. In that case, `generator` is
    /// known to report no calls itself.
    twin: Option<Twin>,
}

impl<G> Metered<G> {
    /// Measures `generator` with `meter`.
    pub const fn new(generator: G, meter: Meter) -> Self {
        Self { generator, meter, twin: None }
    }

    /// Returns the wrapped generator. Ids that come directly from it are not measured.
    pub const fn generator(&self) -> &G {
        &self.generator
    }

    /// Returns the meter that receives the measurements.
    pub const fn meter(&self) -> &Meter {
        &self.meter
    }

    /// Calls the generator, and keeps it from reporting the same call to the same meter.
    #[inline(always)]
    fn call<R>(&self, call: impl FnOnce(&G) -> R) -> R {
        let _outer = self.twin.is_none().then(|| nesting::enter(&self.meter));
        call(&self.generator)
    }

    #[inline]
    fn record_attempt<I: Copy + Into<u128>>(
        &self,
        made: Result<I, Stall>,
        start: CallStart,
    ) -> Result<I, Stall> {
        made.inspect(|&id| self.record_id(id.into(), start))
            .inspect_err(|stall| self.meter.stalled(stall))
    }

    fn record_one<I: Copy + Into<u128>>(
        &self,
        made: Result<I, GenerateError>,
        start: CallStart,
    ) -> Result<I, GenerateError> {
        made.inspect(|&id| self.record_id(id.into(), start)).inspect_err(|_| self.record_failure())
    }

    #[inline]
    fn record_id(&self, id: u128, start: CallStart) {
        if !nesting::is_inside(&self.meter) {
            self.meter.issued_one_since(id, start);
        }
    }

    fn record_ids<I: Copy + Into<u128>>(&self, ids: &[I], start: CallStart) {
        if !nesting::is_inside(&self.meter) {
            self.meter.issued_since(ids, start);
        }
    }

    fn record_failure(&self) {
        if !nesting::is_inside(&self.meter) {
            self.meter.failed();
        }
    }

    /// Records a batch that failed after generating `ids`, and returns its error.
    fn failed_batch<I: Copy + Into<u128>>(
        &self,
        ids: &[I],
        asked: usize,
        error: GenerateError,
        start: CallStart,
    ) -> FillError {
        self.record_ids(ids, start);
        self.record_failure();
        FillError::new(ids.len(), asked, error)
    }

    fn measure_attempt<I: Copy + Into<u128>>(
        &self,
        out: &mut [I],
        attempt: impl Fn(&G, &mut [I]) -> Result<usize, Stall>,
    ) -> Result<usize, Stall> {
        let start = self.meter.start();
        self.call(|generator| attempt(generator, out))
            .inspect(|&len| self.record_ids(&out[..len], start))
            .inspect_err(|stall| self.meter.stalled(stall))
    }

    /// Fills `out`, and records each stall.
    ///
    /// `attempt` and `wait` are the generator's two fill methods. `attempt` returns a stall as an
    /// error, which the meter can record. `wait` blocks until the stall is over, which hides the
    /// stall from the meter.
    ///
    /// So this method fills with `attempt`. After a stall, it uses `wait` for one tick's worth of
    /// ids, and then goes back to `attempt`.
    fn measure_fill<I: Copy + Into<u128>>(
        &self,
        out: &mut [I],
        layout: &Layout,
        attempt: impl Fn(&G, &mut [I]) -> Result<usize, Stall>,
        wait: impl Fn(&G, &mut [I]) -> Result<(), FillError>,
    ) -> Result<(), FillError> {
        let start = self.meter.start();
        let mut filled = 0;
        while filled < out.len() {
            let rest = &mut out[filled..];
            let stall = match self.call(|generator| attempt(generator, rest)) {
                Ok(len) => {
                    filled += len;
                    continue;
                }
                Err(stall) => stall,
            };

            self.meter.stalled(&stall);
            let len = ids_to_wait_for(&stall, layout).min(rest.len());
            if let Err(failed) = self.call(|generator| wait(generator, &mut rest[..len])) {
                let made = &out[..filled + failed.filled];
                return Err(self.failed_batch(made, out.len(), failed.error, start));
            }
            filled += len;
        }

        self.record_ids(out, start);
        Ok(())
    }
}

impl<G: Generator> Generator for Metered<G> {
    type Scheme = G::Scheme;

    fn try_generate(&self) -> Result<Id<G::Scheme>, Stall> {
        let start = self.meter.start();
        self.record_attempt(self.call(G::try_generate), start)
    }

    fn generate(&self) -> Result<Id<G::Scheme>, GenerateError> {
        let start = self.meter.start();
        let made = self.call(|generator| {
            generator.generate_or(|stall| {
                self.meter.stalled(&stall);
                generator.generate()
            })
        });
        self.record_one(made, start)
    }

    fn generate_boxed(&self) -> BoxedGenerate<'_, G::Scheme> {
        Box::pin(async {
            let start = self.meter.start();
            if let Ok(id) = self.record_attempt(self.call(G::try_generate), start) {
                return Ok(id);
            }
            let made = nesting::within(&self.meter, self.generator.generate_boxed()).await;
            self.record_one(made, start)
        })
    }

    fn try_fill(&self, out: &mut [Id<G::Scheme>]) -> Result<usize, Stall> {
        self.measure_attempt(out, G::try_fill)
    }

    fn fill(&self, out: &mut [Id<G::Scheme>]) -> Result<(), FillError> {
        self.measure_fill(out, &G::Scheme::LAYOUT, G::try_fill, G::fill)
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
        self.measure_fill(out, &self.generator.scheme().layout, G::try_fill_words, G::fill_words)
    }

    #[inline]
    fn try_generate_word(&self) -> Result<u128, Stall> {
        let start = self.meter.start();
        self.record_attempt(self.call(G::try_generate_word), start)
    }

    fn windowed(&self) -> Option<&dyn Windowed> {
        self.generator.windowed()
    }

    fn present_tick(&self) -> Option<u64> {
        self.generator.present_tick()
    }
}

/// Returns how many ids a batch waits for after a stall.
///
/// A wait for more than one tick would hide an overflow from the meter. A wait for fewer ids would
/// lose the rest of the tick to other callers, which an unmeasured batch does not.
fn ids_to_wait_for(stall: &Stall, layout: &Layout) -> usize {
    match stall {
        Stall::SequenceExhausted { .. } => 2_usize.saturating_pow(layout.sequence_bits()),
        _ => 1,
    }
}
