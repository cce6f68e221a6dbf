//! The methods of `AnyIds` that take data, such as a shard.

use idgen_core::generator::ErasedGenerator;
use idgen_core::{GenerateError, Word};

use super::AnyIds;
use crate::ids::any_id::AnyId;
use crate::ids::backend::Backend;

impl AnyIds {
    /// Returns a clone that puts `value` into the data field `name` of every id, like
    /// [`Ids::with_field`](crate::Ids::with_field).
    ///
    /// # Errors
    /// Returns an error if the layout has no data field with this name, or the value is too large
    /// for it.
    pub fn with_field(&self, name: &str, value: u64) -> Result<Self, GenerateError> {
        Ok(self.with_handle(self.handle.with_field(name, value)?))
    }

    /// Returns a clone that generates all of its ids for the given shard. It is short for
    /// `with_field("shard", shard)`.
    ///
    /// See [`Ids::for_shard`](crate::Ids::for_shard) for an example.
    ///
    /// # Errors
    /// Returns an error if the scheme has no shard field, or the shard is out of range.
    pub fn for_shard(&self, shard: u64) -> Result<Self, GenerateError> {
        Ok(self.with_handle(self.handle.for_shard(shard)?))
    }

    /// Returns a clone with an arbitrary value in each data field, for benchmarks and tests.
    /// Consecutive seeds give scattered values. Also returns those values, positioned as bits of an
    /// id.
    #[doc(hidden)]
    #[must_use]
    pub fn with_any_data(&self, seed: u64) -> (Self, u128) {
        /// 2^128 divided by the golden ratio, made odd.
        const SCATTER: u128 = 0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835;

        let word = SCATTER.wrapping_mul(seed.into());
        let (data, bits) = self.handle.data.with_values_of(&self.handle.scheme.layout, word);
        (self.with_handle(self.handle.with_data(data)), bits)
    }

    /// Returns the next id for the given shard, like
    /// [`Ids::generate_for`](crate::Ids::generate_for).
    ///
    /// # Errors
    /// Returns an error if the scheme has no shard field or the shard is out of range, and
    /// otherwise the same errors as [`generate`](Self::generate).
    #[inline(always)]
    pub fn generate_for(&self, shard: u64) -> Result<AnyId, GenerateError> {
        match self.at_once_for(shard) {
            Some(id) => Ok(id),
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
        match self.try_word_for(shard).or_else(|| self.untimed_for(shard)) {
            Some(word) => Ok(self.id(word)),
            None => self.handle.word_async(Some(shard)).await.map(|word| self.id(word)),
        }
    }

    /// The fast path of `generate_for`. It does not wake an idle lease, so call that method if this
    /// returns `None`.
    #[doc(hidden)]
    #[must_use]
    #[inline(always)]
    pub fn try_word_for(&self, shard: u64) -> Option<u128> {
        self.attempt_for(
            shard,
            #[inline(always)]
            || self.handle.unmeasured()?.try_word_now(),
        )
    }

    /// Tries once to generate an id for the shard, also on a measured handle. If this returns
    /// `None`, `generate_for` waits or reports the error.
    #[doc(hidden)]
    #[must_use]
    pub fn try_generate_word_for(&self, shard: u64) -> Option<u128> {
        self.untimed_for(shard).or_else(|| self.handle.for_shard(shard).ok()?.try_word().ok())
    }

    #[inline(always)]
    fn attempt_for(&self, shard: u64, attempt: impl FnOnce() -> Option<u128>) -> Option<u128> {
        let shards = self.handle.data.shards().filter(|shards| shard <= shards.last)?;
        Some(attempt()? | shards.others | u128::place(shard, shards.offset.into()))
    }

    /// The fast path for one id, which also finds the id's scheme.
    #[inline(always)]
    fn at_once_for(&self, shard: u64) -> Option<AnyId> {
        let Some(leased) = self.handle.unmeasured_lease() else {
            return Some(AnyId::unchecked(self.try_word_for(shard)?, self.handle.scheme));
        };
        let word = self.attempt_for(
            shard,
            #[inline(always)]
            || leased.generator().try_word(),
        )?;
        Some(AnyId::unchecked(word, leased.later_scheme(word).unwrap_or(self.handle.scheme)))
    }

    fn untimed_for(&self, shard: u64) -> Option<u128> {
        self.attempt_for(shard, || self.handle.untimed(Backend::try_word_now))
    }

    #[cold]
    #[inline(never)]
    fn wait_for_word_for(&self, shard: u64) -> Result<u128, GenerateError> {
        self.untimed_for(shard).map_or_else(|| self.handle.word(Some(shard)), Ok)
    }
}
