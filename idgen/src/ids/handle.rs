//! `Handle`: what `Ids` and `AnyIds` have in common. Each of its calls finds the caller's data, asks
//! the backend for ids, inserts the data, and reports to the meter if there is one.

use std::hint::cold_path;
#[cfg(feature = "metrics")]
use std::sync::Arc;
use std::time::Duration;

use idgen_core::generator::ErasedGenerator;
use idgen_core::{FillError, GenerateError, Scheme, Stall};
use idgen_lease::Leased;
#[cfg(feature = "metrics")]
use idgen_metrics::{Call, Meter, Slots};

use super::backend::{Backend, Element};
use super::data::{Data, Values};
#[cfg(not(feature = "metrics"))]
use super::unmeasured::Call;

pub(super) struct Handle<G: ErasedGenerator + 'static> {
    route: Route<G>,
    pub(super) data: Data,
    /// The scheme that the handle was opened with.
    pub(super) scheme: &'static Scheme,
}

/// The backend, with its meter if it has one. The fast path already has to match the backend's
/// variant, and this shares its tag. So an unmeasured id pays nothing for the choice.
enum Route<G: ErasedGenerator + 'static> {
    Direct(Backend<G>),
    #[cfg(feature = "metrics")]
    Measured(Arc<Measured<G>>),
}

#[cfg(feature = "metrics")]
struct Measured<G: ErasedGenerator + 'static> {
    backend: Backend<G>,
    meter: Meter,
    slots: Slots,
}

impl<G: ErasedGenerator + 'static> Handle<G> {
    pub(super) const fn new(backend: Backend<G>, scheme: &'static Scheme, data: Data) -> Self {
        Self { route: Route::Direct(backend), data, scheme }
    }

    pub(super) fn with_data(&self, data: Data) -> Self {
        let route = match &self.route {
            Route::Direct(backend) => Route::Direct(backend.clone()),
            #[cfg(feature = "metrics")]
            Route::Measured(measured) => Route::Measured(Arc::clone(measured)),
        };
        Self { route, data, scheme: self.scheme }
    }

    pub(super) fn for_shard(&self, shard: u64) -> Result<Self, GenerateError> {
        Ok(self.with_data(self.data.for_shard(self.scheme, shard)?))
    }

    pub(super) fn with_field(&self, name: &str, value: u64) -> Result<Self, GenerateError> {
        Ok(self.with_data(self.data.with_field(self.scheme, name, value)?))
    }

    #[inline(always)]
    pub(super) fn backend(&self) -> &Backend<G> {
        match &self.route {
            Route::Direct(backend) => backend,
            #[cfg(feature = "metrics")]
            Route::Measured(measured) => &measured.backend,
        }
    }

    /// Returns the backend for the fast path that is inlined into the caller, or `None` if calls must
    /// be measured.
    #[inline(always)]
    #[cfg_attr(
        not(feature = "metrics"),
        expect(clippy::unnecessary_wraps, reason = "no call is measured")
    )]
    pub(super) fn unmeasured(&self) -> Option<&Backend<G>> {
        match &self.route {
            Route::Direct(backend) => Some(backend),
            #[cfg(feature = "metrics")]
            Route::Measured(_) => {
                cold_path();
                None
            }
        }
    }

    /// Like `unmeasured`, but only for a leased backend, which takes a single comparison.
    #[inline(always)]
    pub(super) fn unmeasured_lease(&self) -> Option<&Leased<G>> {
        if let Route::Direct(Backend::Leased(leased)) = &self.route {
            return Some(leased);
        }
        cold_path();
        None
    }

    /// The fast path of a measured handle, which counts an id without timing it. `attempt` must not
    /// wait, or wake an idle lease. After `None`, call one of the methods below.
    #[inline(always)]
    pub(super) fn untimed<I>(&self, attempt: impl FnOnce(&Backend<G>) -> Option<I>) -> Option<I> {
        #[cfg(feature = "metrics")]
        if let Route::Measured(measured) = &self.route {
            return measured.slots.untimed(
                #[inline(always)]
                || attempt(&measured.backend),
            );
        }
        drop(attempt);
        None
    }

    /// Returns the next id, and waits if necessary. `shard` overrides the handle's own.
    #[inline(never)]
    pub(super) fn word(&self, shard: Option<u64>) -> Result<u128, GenerateError> {
        let mut call = self.begin_call();
        let made = self.data.values_for(self.scheme, shard).and_then(|values| {
            match call.attempt(|| self.try_word_with(values)) {
                Some(word) => Ok(word),
                None => Ok(values.put_into(self.backend().word()?)),
            }
        });
        call.end(&made);
        made
    }

    /// Returns the next id, if one is available now.
    #[inline(never)]
    pub(super) fn try_word(&self) -> Result<u128, Stall> {
        let call = self.begin_call();
        let made = self.data.values().and_then(|values| self.try_word_with(values));
        call.end_attempt(&made);
        made
    }

    pub(super) async fn word_async(&self, shard: Option<u64>) -> Result<u128, GenerateError> {
        let mut call = self.begin_call();
        let made = match self.data.values_for(self.scheme, shard) {
            Ok(values) => match call.attempt(|| self.try_word_with(values)) {
                Some(word) => Ok(word),
                None => self.backend().word_async().await.map(|word| values.put_into(word)),
            },
            Err(error) => Err(error),
        };
        call.end(&made);
        made
    }

    /// Fills the start of `out` without waiting, and returns the number of ids.
    #[inline]
    pub(super) fn try_fill<I: Element<G>>(&self, out: &mut [I]) -> Result<usize, Stall> {
        let values = self.data.values()?;
        let call = self.begin_call();
        let made = I::try_fill(self.backend(), out);
        if let Ok(len) = made {
            I::insert(&mut out[..len], values);
        }
        call.end_batch_attempt(out, &made);
        made
    }

    #[inline]
    pub(super) fn fill<I: Element<G>>(&self, out: &mut [I]) -> Result<(), FillError> {
        let (call, values) = self.begin_batch(out.len())?;
        let attempt = |rest: &mut [I]| I::try_fill(self.backend(), rest);

        let mut part = call.fill_without_waiting(out, 0, &self.scheme.layout, attempt);
        while !part.is_empty() {
            if let Err(failed) = I::fill(self.backend(), &mut out[part.clone()]) {
                return Err(Self::fail_batch(call, values, out, part.start, &failed));
            }
            part = call.fill_without_waiting(out, part.end, &self.scheme.layout, attempt);
        }

        I::insert(out, values);
        call.end_batch(out, true);
        Ok(())
    }

    pub(super) async fn fill_async(&self, out: &mut [u128]) -> Result<(), FillError> {
        let (call, values) = self.begin_batch(out.len())?;
        let attempt = |rest: &mut [u128]| self.backend().try_fill(rest);

        let mut part = call.fill_without_waiting(out, 0, &self.scheme.layout, attempt);
        while !part.is_empty() {
            if let Err(failed) = self.backend().fill_async(&mut out[part.clone()]).await {
                return Err(Self::fail_batch(call, values, out, part.start, &failed));
            }
            part = call.fill_without_waiting(out, part.end, &self.scheme.layout, attempt);
        }

        values.put_into_all(out);
        call.end_batch(out, true);
        Ok(())
    }

    /// Fills the start of `out`, and returns the number of ids. If none is available, waits.
    pub(super) async fn fill_part_async(
        &self,
        out: &mut [u128],
        max_wait: impl Fn(Stall) -> Duration,
    ) -> Result<usize, GenerateError> {
        let (call, values) = self.begin_batch(out.len()).map_err(|failed| failed.error)?;
        let filled = self.backend().fill_part_async(out, max_wait).await;

        let made = &mut out[..filled.unwrap_or(0)];
        values.put_into_all(made);
        call.end_batch(made, filled.is_ok());
        filled
    }

    #[inline(always)]
    fn try_word_with(&self, values: Values) -> Result<u128, Stall> {
        Ok(values.put_into(self.backend().try_word()?))
    }

    #[inline(always)]
    fn begin_call(&self) -> Call<'_> {
        #[cfg(feature = "metrics")]
        return Call::begin(self.meter());
        #[cfg(not(feature = "metrics"))]
        Call::begin()
    }

    /// Begins a call for `len` ids, and finds their data.
    #[inline]
    fn begin_batch(&self, len: usize) -> Result<(Call<'_>, Values), FillError> {
        let call = self.begin_call();
        match self.data.values_for(self.scheme, None) {
            Ok(values) => Ok((call, values)),
            // An empty batch needs no data.
            Err(_) if len == 0 => Ok((call, Values::default())),
            Err(error) => {
                call.end_batch::<u128>(&[], false);
                Err(FillError::new(0, len, error))
            }
        }
    }

    /// Ends a batch in which the part that begins at `start` has failed. The ids so far stay valid.
    #[cold]
    fn fail_batch<I: Element<G>>(
        call: Call<'_>,
        values: Values,
        out: &mut [I],
        start: usize,
        failed: &FillError,
    ) -> FillError {
        let filled = start + failed.filled;
        I::insert(&mut out[..filled], values);
        call.end_batch(&out[..filled], false);
        FillError::new(filled, out.len(), failed.error)
    }
}

#[cfg(feature = "metrics")]
impl<G: ErasedGenerator + 'static> Handle<G> {
    /// Returns a clone that reports to this meter, instead of to any earlier one.
    pub(super) fn with_meter(&self, meter: Meter) -> Self {
        let measured = Measured { backend: self.backend().clone(), slots: meter.slots(), meter };
        Self { route: Route::Measured(Arc::new(measured)), ..*self }
    }

    #[inline(always)]
    pub(super) fn meter(&self) -> Option<&Meter> {
        match &self.route {
            Route::Direct(_) => None,
            Route::Measured(measured) => Some(&measured.meter),
        }
    }

    pub(super) fn reports_to(&self, address: usize) -> bool {
        self.meter().is_some_and(|meter| meter.address() == address)
    }
}

impl<G: ErasedGenerator + 'static> Clone for Handle<G> {
    fn clone(&self) -> Self {
        self.with_data(self.data)
    }
}
