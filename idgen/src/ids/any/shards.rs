//! The methods of `AnyIds` that take data, such as a shard.

use idgen_core::generator::ErasedGenerator as _;
use idgen_core::{GenerateError, Word};

use super::AnyIds;
use crate::ids::any_id::AnyId;
#[cfg(feature = "metrics")]
use crate::ids::boxed;

impl AnyIds {
    /// Returns a clone that puts `value` into the data field `name` of every id, like
    /// [`Ids::with_field`](crate::Ids::with_field).
    ///
    /// # Errors
    /// Returns an error if the layout has no data field with this name, or the value is too large
    /// for it.
    pub fn with_field(&self, name: &str, value: u64) -> Result<Self, GenerateError> {
        return_if_measured!(self, ids => ids.with_field(name, value).map(Self::from_metered));
        Ok(self.with_data(self.data.with_field(self.scheme, name, value)?))
    }

    /// Returns a clone that generates all of its ids for the given shard. It is short for
    /// `with_field("shard", shard)`.
    ///
    /// See [`Ids::for_shard`](crate::Ids::for_shard) for an example.
    ///
    /// # Errors
    /// Returns an error if the scheme has no shard field, or the shard is out of range.
    pub fn for_shard(&self, shard: u64) -> Result<Self, GenerateError> {
        return_if_measured!(self, ids => ids.for_shard(shard).map(Self::from_metered));
        Ok(self.with_data(self.data.for_shard(self.scheme, shard)?))
    }

    /// Returns a clone with an arbitrary value in each data field, for benchmarks and tests.
    /// Consecutive seeds give scattered values. Also returns those values, positioned as bits of an
    /// id.
    #[doc(hidden)]
    #[must_use]
    pub fn with_any_data(&self, seed: u64) -> (Self, u128) {
        /// 2^128 divided by the golden ratio, made odd.
        const SCATTER: u128 = 0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835;

        return_if_measured!(self, ids => {
            let (bare, bits) = ids.generator().with_any_data(seed);
            (idgen_metrics::Handle::with_meter(&bare, ids.meter().clone()), bits)
        });
        let word = SCATTER.wrapping_mul(seed.into());
        let (data, bits) = self.data.with_values_of(&self.scheme.layout, word);
        (self.with_data(data), bits)
    }

    /// Returns the next id for the given shard, like
    /// [`Ids::generate_for`](crate::Ids::generate_for).
    ///
    /// # Errors
    /// Returns an error if the scheme has no shard field or the shard is out of range, and
    /// otherwise the same errors as [`generate`](Self::generate).
    #[inline(always)]
    pub fn generate_for(&self, shard: u64) -> Result<AnyId, GenerateError> {
        match self.try_word_for(shard) {
            Some(word) => Ok(self.id(word)),
            None => self.wait_for_word_for(shard).map(|word| self.id(word)),
        }
    }

    /// Returns the next id for the given shard, like [`generate_for`](Self::generate_for), but
    /// waits without blocking the thread.
    ///
    /// See [`Ids::generate_for_async`](crate::Ids::generate_for_async) for an example.
    ///
    /// # Errors
    /// Returns the same errors as [`generate_for`](Self::generate_for).
    pub async fn generate_for_async(&self, shard: u64) -> Result<AnyId, GenerateError> {
        if let Some(word) = self.try_word_for(shard) {
            return Ok(self.id(word));
        }
        return_if_measured!(self, ids => boxed::generate_for(ids, shard).await);
        let values = self.data.values_for(self.scheme, shard)?;
        Ok(self.id(values.put_into(self.backend.word_async().await?)))
    }

    /// The fast path of `generate_for`. It does not wake an idle lease, so call that method if this
    /// returns `None`.
    #[doc(hidden)]
    #[must_use]
    #[inline(always)]
    pub fn try_word_for(&self, shard: u64) -> Option<u128> {
        let shards = self.data.shards().filter(|shards| shard <= shards.last)?;
        Some(
            self.backend.try_word_now()? | shards.others | u128::place(shard, shards.offset.into()),
        )
    }

    /// Tries once to generate an id for the shard, also on a measured handle. If this returns
    /// `None`, `generate_for` waits or reports the error.
    #[doc(hidden)]
    #[must_use]
    pub fn try_generate_word_for(&self, shard: u64) -> Option<u128> {
        return_if_measured!(self, ids => ids.for_shard(shard).ok()?.try_generate_word().ok());
        self.for_shard(shard).ok()?.try_generate_word().ok()
    }

    #[cold]
    #[inline(never)]
    fn wait_for_word_for(&self, shard: u64) -> Result<u128, GenerateError> {
        return_if_measured!(self, ids => ids.generate_for(shard).map(|id| id.word()));
        let values = self.data.values_for(self.scheme, shard)?;
        Ok(values.put_into(self.backend.word()?))
    }
}
