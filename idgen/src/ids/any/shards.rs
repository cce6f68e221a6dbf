//! Ids for a shard that the caller gives.
//!
//! **Invariant:** the generator leaves the shard's field 0, and its words are unique without it. So a
//! handle has one line and one lease for all shards.

use idgen_core::{GenerateError, NoShardError, Scheme, Stall};

use super::AnyIds;
use crate::ids::any_id::AnyId;

/// The shard's field in a handle's layout.
#[derive(Clone, Copy)]
pub(super) struct Shards {
    offset: u8,
    last: u64,
    /// The shard of a handle from `for_shard`.
    own: Option<u64>,
}

impl Shards {
    pub(super) fn of(scheme: &Scheme) -> Option<Self> {
        let field = scheme.layout.shard_field()?;
        Some(Self { offset: field.offset(), last: field.max(), own: None })
    }

    /// The shard as bits of an id.
    #[inline(always)]
    fn bits(self, shard: u64) -> u128 {
        u128::from(shard) << self.offset
    }
}

impl AnyIds {
    /// Returns the next id for this shard, as [`Ids::generate_for`](crate::Ids::generate_for) does.
    ///
    /// # Errors
    /// If the scheme has no such shard, or as for [`generate`](Self::generate).
    #[inline(always)]
    pub fn generate_for(&self, shard: u64) -> Result<AnyId, GenerateError> {
        match self.try_word_for(shard) {
            Some(word) => Ok(self.id(word)),
            None => self.wait_for_word_for(shard).map(|word| self.id(word)),
        }
    }

    /// [`generate_for`](Self::generate_for) without blocking, on any runtime.
    ///
    /// # Errors
    /// As for [`generate_for`](Self::generate_for).
    pub async fn generate_for_async(&self, shard: u64) -> Result<AnyId, GenerateError> {
        let bits = self.shards_with(shard)?.bits(shard);
        Ok(self.id(self.engine.word_async().await? | bits))
    }

    /// A clone whose calls all make ids for this shard, as [`Ids::for_shard`](crate::Ids::for_shard)
    /// returns it.
    ///
    /// # Errors
    /// If the scheme has no such shard.
    pub fn for_shard(&self, shard: u64) -> Result<Self, GenerateError> {
        let shards = Shards { own: Some(shard), ..self.shards_with(shard)? };
        Ok(Self { shards: Some(shards), ..self.clone() })
    }

    /// One attempt. After `None`, call `wait_for_word_for`.
    #[inline(always)]
    pub(in crate::ids) fn try_word_for(&self, shard: u64) -> Option<u128> {
        let bits = self.shards.filter(|shards| shard <= shards.last)?.bits(shard);
        Some(self.engine.try_word_now()? | bits)
    }

    #[cold]
    #[inline(never)]
    pub(in crate::ids) fn wait_for_word_for(&self, shard: u64) -> Result<u128, GenerateError> {
        let bits = self.shards_with(shard)?.bits(shard);
        Ok(self.engine.word()? | bits)
    }

    /// The bits that a call without a shard adds to its words. They are 0 in a scheme without shards.
    #[inline(always)]
    pub(super) fn own_shard(&self) -> Result<u128, Stall> {
        let Some(shards) = self.shards else { return Ok(0) };
        shards.own.map(|shard| shards.bits(shard)).ok_or(Stall::NoShard)
    }

    /// The shard's field, if it has room for this shard.
    fn shards_with(&self, shard: u64) -> Result<Shards, NoShardError> {
        let last = self.shards.map(|shards| shards.last);
        let fitting = self.shards.filter(|shards| shard <= shards.last);
        fitting.ok_or_else(|| NoShardError::new(self.scheme.name, Some(shard), last))
    }
}

#[inline]
pub(super) fn add_shard(words: &mut [u128], bits: u128) {
    if bits != 0 {
        words.iter_mut().for_each(|word| *word |= bits);
    }
}
