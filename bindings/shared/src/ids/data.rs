//! Ids with data from the caller, such as a shard.

use std::sync::Arc;

use idgen::GenerateError;

use super::{Ids, Shared};
use crate::{Error, Pending};

impl Ids {
    /// A handle on the same lease, whose ids all have this value in a data field. Closing it closes no
    /// other handle. It is closed together with the handle that was opened.
    ///
    /// # Errors
    /// If the layout has no such data field, the value does not fit it, or the handle is closed.
    pub fn with_field(&self, name: &str, value: u64) -> Result<Self, Error> {
        self.check_open()?;
        let ids = self.0.ids.with_field(name, value).map_err(|error| match error {
            GenerateError::NoShard(_) => Error::of_call(error, self.0.ids.scheme()),
            _ => Error::invalid(error),
        })?;
        let owner = Some(self.owner().clone());
        Ok(Self(Arc::new(Shared { owner, ..self.0.on_same_lease(ids) })))
    }

    /// The handle that was opened: this one, unless it is from [`with_field`](Self::with_field).
    #[must_use]
    #[inline(always)]
    pub fn owner(&self) -> &Self {
        self.0.owner.as_ref().unwrap_or(self)
    }

    /// The next id for this shard, if there is one now. After `None`, call
    /// [`generate_for`](Self::generate_for).
    #[must_use]
    #[inline(always)]
    pub fn try_generate_for(&self, shard: u64) -> Option<u128> {
        if self.is_closed() {
            return None;
        }
        self.0.ids.try_word_for(shard).or_else(|| self.try_again_for(shard))
    }

    #[cold]
    #[inline(never)]
    fn try_again_for(&self, shard: u64) -> Option<u128> {
        self.enlist();
        self.0.ids.try_generate_word_for(shard)
    }

    /// The next id for this shard. The call waits as [`generate`](Self::generate) does.
    pub fn generate_for(&self, shard: u64) -> Pending<u128> {
        let this = self.clone();
        Pending::new(async move {
            this.begin_call()?;
            this.end_call(this.0.ids.generate_for_async(shard).await.map(|id| id.word()))
        })
    }

    /// Whether the handle has a value for each data field that its ids need.
    #[must_use]
    pub fn has_all_data(&self) -> bool {
        self.0.ids.has_all_data()
    }
}
