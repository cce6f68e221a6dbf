//! The calls of a `Metered` that wraps `Ids` or `AnyIds`.

use core::ops::Deref;

use idgen_core::generator::{ErasedGenerator, Issuer};
use idgen_core::{FieldError, FillError, GenerateError, Stall};

use super::Metered;
use crate::clock::CallStart;

/// A batch is generated in parts of at most this many ids, so that a stall wastes little memory.
const PART: usize = 4_096;

/// The interface of `Ids` and `AnyIds`, which are defined in a higher layer. This trait may change
/// in any release.
pub trait Handle: Issuer + Sized {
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
    fn issue_async(&self) -> impl Future<Output = Result<Self::Id, GenerateError>> + Send;

    /// Appends 1 to `most` ids, without waiting.
    ///
    /// # Errors
    /// Returns an error if no id is available right now.
    fn try_issue_into(&self, ids: &mut Vec<Self::Id>, most: usize) -> Result<(), Stall>;
}

/// Measured versions of the handle's methods that generate ids.
impl<H: Handle> Metered<H> {
    /// Returns the next id, without waiting.
    ///
    /// # Errors
    /// Returns an error if no id is available right now.
    #[inline]
    pub fn try_generate(&self) -> Result<H::Id, Stall> {
        self.try_since(self.meter.start())
    }

    /// Returns the next id.
    ///
    /// # Errors
    /// Returns an error if no id becomes available within the handle's `max_wait`.
    #[inline]
    pub fn generate(&self) -> Result<H::Id, GenerateError> {
        let start = self.meter.start();
        self.try_since(start).or_else(|_| self.record_one(self.generator.issue(), start))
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
        self.record_one(self.generator.issue_async().await, start)
    }

    /// Returns `count` ids.
    ///
    /// # Errors
    /// Returns an error if a wait for the next id exceeds the handle's `max_wait`.
    pub fn generate_batch(&self, count: usize) -> Result<Vec<H::Id>, FillError> {
        let start = self.meter.start();
        let mut ids = Vec::with_capacity(count);
        while self.stalls_in_batch(&mut ids, count) {
            let id = self.generator.issue();
            ids.push(id.map_err(|error| self.failed_batch(&ids, count, error, start))?);
        }
        self.meter.issued_since(&ids, start);
        Ok(ids)
    }

    /// The async version of [`generate_batch`](Self::generate_batch). It works on any runtime.
    ///
    /// # Errors
    /// The same as for [`generate_batch`](Self::generate_batch).
    pub async fn generate_batch_async(&self, count: usize) -> Result<Vec<H::Id>, FillError> {
        let start = self.meter.start();
        let mut ids = Vec::with_capacity(count);
        while self.stalls_in_batch(&mut ids, count) {
            let id = self.generator.issue_async().await;
            ids.push(id.map_err(|error| self.failed_batch(&ids, count, error, start))?);
        }
        self.meter.issued_since(&ids, start);
        Ok(ids)
    }

    /// Returns the next id for this shard.
    ///
    /// # Errors
    /// Returns an error if the scheme has no such shard, or if [`generate`](Self::generate) fails.
    pub fn generate_for(&self, shard: u64) -> Result<H::Id, GenerateError> {
        self.for_shard(shard)?.generate()
    }

    /// The async version of [`generate_for`](Self::generate_for). It works on any runtime.
    ///
    /// # Errors
    /// The same as for [`generate_for`](Self::generate_for).
    pub async fn generate_for_async(&self, shard: u64) -> Result<H::Id, GenerateError> {
        self.for_shard(shard)?.generate_async().await
    }

    /// Returns a clone that generates ids for this shard. It reports to the same meter.
    ///
    /// # Errors
    /// Returns an error if the scheme has no such shard.
    pub fn for_shard(&self, shard: u64) -> Result<Self, GenerateError> {
        Ok(Self::new(self.generator.in_shard(shard)?, self.meter.clone()))
    }

    /// Returns a clone whose ids all have this value in a data field. It reports to the same meter.
    ///
    /// # Errors
    /// Returns an error if the layout has no such data field, or the value does not fit it.
    pub fn with_field(&self, name: &str, value: u64) -> Result<Self, GenerateError> {
        Ok(Self::new(self.generator.with_value(name, value)?, self.meter.clone()))
    }

    #[inline]
    fn try_since(&self, start: CallStart) -> Result<H::Id, Stall> {
        self.record_attempt(self.generator.try_issue(), start)
    }

    /// Appends ids until there are `count`. Returns `true` if the generator stalls before that.
    fn stalls_in_batch(&self, ids: &mut Vec<H::Id>, count: usize) -> bool {
        while ids.len() < count {
            if let Err(stall) = self.generator.try_issue_into(ids, PART.min(count - ids.len())) {
                self.meter.stalled(&stall);
                return true;
            }
        }
        false
    }
}

/// A measured version of the method that only `AnyIds` has.
impl<H: Handle + ErasedGenerator> Metered<H> {
    /// The async version of [`fill_words`](ErasedGenerator::fill_words). It works on any runtime.
    ///
    /// # Errors
    /// The same as for [`generate_batch`](Self::generate_batch).
    pub async fn fill_words_async(&self, out: &mut [u128]) -> Result<(), FillError> {
        let start = self.meter.start();
        let mut filled = 0;
        while filled < out.len() {
            match self.generator.try_fill_words(&mut out[filled..]) {
                Ok(made) => filled += made,
                Err(stall) => {
                    self.meter.stalled(&stall);
                    let id = self.generator.issue_async().await;
                    let failed = |error| self.failed_batch(&out[..filled], out.len(), error, start);
                    out[filled] = id.map_err(failed)?.into();
                    filled += 1;
                }
            }
        }
        self.meter.issued_since(out, start);
        Ok(())
    }
}

/// Gives access to the handle's other methods, such as `health`, `observe` and `close`.
impl<H: Handle> Deref for Metered<H> {
    type Target = H;

    fn deref(&self) -> &H {
        &self.generator
    }
}
