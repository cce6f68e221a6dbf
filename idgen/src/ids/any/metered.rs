//! The measured state of `AnyIds`.

use std::sync::Arc;
use std::time::Duration;

use idgen_core::clock::{Clock as _, SystemClock};
use idgen_core::generator::ErasedGenerator;
use idgen_core::{FillError, GenerateError, Stall};
use idgen_metrics::{Handle, Meter, Metered};

use super::AnyIds;
use crate::ids::any_id::AnyId;
use crate::ids::data::Data;

impl AnyIds {
    /// Returns the wrapper that gets the calls of a measured handle.
    #[doc(hidden)]
    #[must_use]
    #[inline(always)]
    pub fn metered(&self) -> Option<&Metered<Self>> {
        self.metered.as_deref()
    }

    /// Returns a clone that is not measured.
    pub(in crate::ids) fn to_bare(&self) -> Self {
        self.metered().map_or(self, Metered::generator).clone()
    }

    pub(super) fn from_metered(ids: Metered<Self>) -> Self {
        let without_values = ids.generator().with_data(Data::never_complete());
        Self { metered: Some(Arc::new(ids)), ..without_values }
    }
}

impl Handle for AnyIds {
    fn in_shard(&self, shard: u64) -> Result<Self, GenerateError> {
        self.for_shard(shard)
    }

    fn with_value(&self, field: &str, value: u64) -> Result<Self, GenerateError> {
        self.with_field(field, value)
    }

    #[inline]
    fn try_issue(&self) -> Result<AnyId, Stall> {
        self.try_generate()
    }

    fn issue_async(&self) -> impl Future<Output = Result<AnyId, GenerateError>> + Send + Sync {
        self.generate_async()
    }

    fn try_issue_words(&self, out: &mut [u128]) -> Result<usize, Stall> {
        self.try_fill_words(out)
    }

    async fn issue_words_async(&self, out: &mut [u128]) -> Result<(), FillError> {
        self.fill_words_async(out).await
    }

    fn ids_of(&self, words: &[u128]) -> Vec<AnyId> {
        self.ids(words)
    }

    fn issue_batch(metered: &Metered<Self>, count: usize) -> Result<Vec<AnyId>, FillError> {
        let mut words = vec![0; count];
        metered.fill_words(&mut words)?;
        Ok(metered.generator().ids(&words))
    }

    fn with_meter(&self, meter: Meter) -> Self {
        Self::from_metered(Metered::of_bare(self.to_bare(), meter))
    }

    fn into_installed(self) -> &'static Self {
        self.install()
    }
}

/// The measured version of `AnyIds::fill_part_async`.
pub(super) async fn fill_part(
    ids: &Metered<AnyIds>,
    out: &mut [u128],
    max_wait: impl Fn(Stall) -> Duration,
) -> Result<usize, GenerateError> {
    let begun = SystemClock.monotonic();
    let filled = ids.generator().fill_part_unmeasured(out, max_wait).await;
    match filled {
        Ok(made) => ids.meter().issued(&out[..made], SystemClock.monotonic().saturating_sub(begun)),
        Err(_) => ids.meter().failed(),
    }
    filled
}
