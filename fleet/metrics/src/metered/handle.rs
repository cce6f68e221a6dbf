//! The calls of a `Metered` that wraps `Ids` or `AnyIds`.

use core::any::Any;
use core::fmt;
use core::ops::Deref;

use idgen_core::generator::{ErasedGenerator, Issuer};
use idgen_core::{FieldError, FillError, GenerateError, Stall};
use once_cell::race::OnceBox;

use super::{Metered, ids_to_wait_for, nesting};
use crate::clock::CallStart;
use crate::meter::Meter;

/// The interface of `Ids` and `AnyIds`, which are defined in a higher layer. This trait may change
/// in any release.
pub trait Handle: Issuer + Send + Sync + Sized + 'static {
    /// The handle's `for_shard`.
    ///
    /// # Errors
    /// Returns an error if the scheme has no such shard.
    fn in_shard(&self, shard: u64) -> Result<Self, GenerateError>;

    /// The handle's `with_field`. By default, only the field `shard` takes a value.
    ///
    /// # Errors
    /// Returns an error if the layout has no such data field, or the value does not fit it.
    fn with_value(&self, field: &str, value: u64) -> Result<Self, GenerateError> {
        match field {
            "shard" => self.in_shard(value),
            _ => Err(FieldError::unknown(self.issued_scheme().name, field).into()),
        }
    }

    /// The handle's `try_generate`.
    ///
    /// # Errors
    /// Returns an error if no id is available right now.
    fn try_issue(&self) -> Result<Self::Id, Stall>;

    /// The handle's `generate_async`.
    fn issue_async(&self) -> impl Future<Output = Result<Self::Id, GenerateError>> + Send + Sync;

    /// Fills the start of `out` with ids as integers, without waiting. Returns their number.
    ///
    /// # Errors
    /// Returns an error if no id is available right now.
    fn try_issue_words(&self, out: &mut [u128]) -> Result<usize, Stall>;

    /// Fills `out` with ids as integers, and waits if necessary.
    fn issue_words_async(
        &self,
        out: &mut [u128],
    ) -> impl Future<Output = Result<(), FillError>> + Send + Sync;

    /// Converts integers that this handle has generated.
    fn ids_of(&self, words: &[u128]) -> Vec<Self::Id>;

    /// Generates a batch through the wrapper's `Generator` or `ErasedGenerator` methods.
    ///
    /// # Errors
    /// Returns an error if a wait for the next id exceeds the handle's `max_wait`.
    fn issue_batch(metered: &Metered<Self>, count: usize) -> Result<Vec<Self::Id>, FillError>;

    /// Returns a clone that reports each of its calls to `meter`.
    #[must_use]
    fn with_meter(&self, meter: Meter) -> Self;

    /// The handle's `install`.
    fn into_installed(self) -> &'static Self;
}

/// The measured clone of a wrapper's handle, to which the wrapper dereferences.
///
/// It is created on first use, because a program may call `for_shard` for every id. Its type is
/// erased, so that the cell does not restrict how long a borrowed generator must live.
#[derive(Default)]
pub(super) struct Twin(OnceBox<Box<dyn Any + Send + Sync>>);

impl Twin {
    fn get_or_create<H: Handle>(&self, create: impl FnOnce() -> H) -> &H {
        let twin = self.0.get_or_init(|| Box::new(Box::new(create())));
        twin.downcast_ref().unwrap_or_else(|| unreachable!("a wrapper has one type of handle"))
    }
}

impl Clone for Twin {
    fn clone(&self) -> Self {
        Self::default()
    }
}

impl fmt::Debug for Twin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Twin").finish_non_exhaustive()
    }
}

/// Measured versions of the handle's methods that generate ids.
impl<H: Handle> Metered<H> {
    /// Wraps a handle that reports no calls itself, for its `measured` method.
    #[doc(hidden)]
    pub fn of_bare(handle: H, meter: Meter) -> Self {
        Self { generator: handle, meter, twin: Some(Twin::default()) }
    }

    /// Returns the next id, without waiting.
    ///
    /// # Errors
    /// Returns an error if no id is available right now.
    #[inline(always)]
    pub fn try_generate(&self) -> Result<H::Id, Stall> {
        self.try_since(self.meter.start())
    }

    /// Returns the next id.
    ///
    /// # Errors
    /// Returns an error if no id becomes available within the handle's `max_wait`.
    #[inline(always)]
    pub fn generate(&self) -> Result<H::Id, GenerateError> {
        let start = self.meter.start();
        match self.try_since(start) {
            Ok(id) => Ok(id),
            Err(_) => self.wait_since(start),
        }
    }

    /// The async version of [`generate`](Self::generate). It works on any runtime.
    ///
    /// # Errors
    /// The same as for [`generate`](Self::generate).
    pub async fn generate_async(&self) -> Result<H::Id, GenerateError> {
        let start = self.meter.start();
        if let Ok(id) = self.try_since(start) {
            return Ok(id);
        }
        self.record_one(nesting::within(&self.meter, self.generator.issue_async()).await, start)
    }

    /// Returns `count` ids.
    ///
    /// # Errors
    /// Returns an error if a wait for the next id exceeds the handle's `max_wait`.
    ///
    /// # Panics
    /// Like [`Vec::with_capacity`], panics or aborts if `count` ids do not fit in memory.
    pub fn generate_batch(&self, count: usize) -> Result<Vec<H::Id>, FillError> {
        H::issue_batch(self, count)
    }

    /// The async version of [`generate_batch`](Self::generate_batch). It works on any runtime.
    ///
    /// # Errors
    /// The same as for [`generate_batch`](Self::generate_batch).
    pub async fn generate_batch_async(&self, count: usize) -> Result<Vec<H::Id>, FillError> {
        let mut words = vec![0; count];
        self.measure_fill_async(&mut words).await?;
        Ok(self.generator.ids_of(&words))
    }

    /// Returns the next id for this shard.
    ///
    /// # Errors
    /// Returns an error if the scheme has no such shard, or if [`generate`](Self::generate) fails.
    pub fn generate_for(&self, shard: u64) -> Result<H::Id, GenerateError> {
        self.for_shard_of_call(shard)?.generate()
    }

    /// The async version of [`generate_for`](Self::generate_for). It works on any runtime.
    ///
    /// # Errors
    /// The same as for [`generate_for`](Self::generate_for).
    pub async fn generate_for_async(&self, shard: u64) -> Result<H::Id, GenerateError> {
        self.for_shard_of_call(shard)?.generate_async().await
    }

    /// Returns a clone that generates ids for this shard. It reports to the same meter.
    ///
    /// # Errors
    /// Returns an error if the scheme has no such shard.
    pub fn for_shard(&self, shard: u64) -> Result<Self, GenerateError> {
        Ok(self.around(self.generator.in_shard(shard)?))
    }

    /// Returns a clone whose ids all have this value in a data field. It reports to the same meter.
    ///
    /// # Errors
    /// Returns an error if the layout has no such data field, or the value does not fit it.
    pub fn with_field(&self, name: &str, value: u64) -> Result<Self, GenerateError> {
        Ok(self.around(self.generator.with_value(name, value)?))
    }

    /// Installs a measured clone of the handle as the process-wide one, like the handle's own
    /// `install`. Calls through `installed()` then report to this meter.
    pub fn install(self) -> &'static H {
        self.generator.with_meter(self.meter).into_installed()
    }

    fn around(&self, generator: H) -> Self {
        Self { generator, meter: self.meter.clone(), twin: self.twin.clone() }
    }

    fn for_shard_of_call(&self, shard: u64) -> Result<Self, GenerateError> {
        self.for_shard(shard).inspect_err(|_| self.record_failure())
    }

    #[inline(always)]
    fn try_since(&self, start: CallStart) -> Result<H::Id, Stall> {
        self.record_attempt(self.call(H::try_issue), start)
    }

    #[cold]
    #[inline(never)]
    fn wait_since(&self, start: CallStart) -> Result<H::Id, GenerateError> {
        self.record_one(self.call(H::issue), start)
    }

    /// The async version of `measure_fill`.
    async fn measure_fill_async(&self, out: &mut [u128]) -> Result<(), FillError> {
        let start = self.meter.start();
        let mut filled = 0;
        while filled < out.len() {
            let rest = &mut out[filled..];
            let stall = match self.call(|handle| handle.try_issue_words(rest)) {
                Ok(len) => {
                    filled += len;
                    continue;
                }
                Err(stall) => stall,
            };

            self.meter.stalled(&stall);
            let layout = &self.generator.issued_scheme().layout;
            let len = ids_to_wait_for(&stall, layout).min(rest.len());
            let wait = self.generator.issue_words_async(&mut rest[..len]);
            if let Err(failed) = nesting::within(&self.meter, wait).await {
                let made = &out[..filled + failed.filled];
                return Err(self.failed_batch(made, out.len(), failed.error, start));
            }
            filled += len;
        }

        self.record_ids(out, start);
        Ok(())
    }
}

/// A measured version of the method that only `AnyIds` has.
impl<H: Handle + ErasedGenerator> Metered<H> {
    /// The async version of [`fill_words`](ErasedGenerator::fill_words). It works on any runtime.
    ///
    /// # Errors
    /// The same as for [`generate_batch`](Self::generate_batch).
    pub async fn fill_words_async(&self, out: &mut [u128]) -> Result<(), FillError> {
        self.measure_fill_async(out).await
    }
}

/// Gives access to the handle's other methods, such as `health`, `observe` and `close`.
///
/// If the wrapper comes from `measured`, the target reports to the same meter. If it comes from
/// [`Metered::new`], the target is the wrapped handle.
impl<H: Handle> Deref for Metered<H> {
    type Target = H;

    fn deref(&self) -> &H {
        match &self.twin {
            Some(twin) => twin.get_or_create(|| self.generator.with_meter(self.meter.clone())),
            None => &self.generator,
        }
    }
}
