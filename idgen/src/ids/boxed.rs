//! The async calls of a measured handle.
//!
//! A measured handle awaits its wrapper, which awaits a bare handle of the same type. A future cannot
//! contain its own type, so these are boxed.

use std::pin::Pin;

use idgen_core::generator::ErasedGenerator;
use idgen_core::{FillError, GenerateError};
use idgen_metrics::{Handle, Metered};

type Boxed<'a, T> = Pin<Box<dyn Future<Output = T> + Send + Sync + 'a>>;

pub(super) fn generate<H: Handle>(ids: &Metered<H>) -> Boxed<'_, Result<H::Id, GenerateError>> {
    Box::pin(ids.generate_async())
}

pub(super) fn generate_for<H: Handle>(
    ids: &Metered<H>,
    shard: u64,
) -> Boxed<'_, Result<H::Id, GenerateError>> {
    Box::pin(ids.generate_for_async(shard))
}

pub(super) fn generate_batch<H: Handle>(
    ids: &Metered<H>,
    count: usize,
) -> Boxed<'_, Result<Vec<H::Id>, FillError>> {
    Box::pin(ids.generate_batch_async(count))
}

pub(super) fn fill_words<'a, H: Handle + ErasedGenerator>(
    ids: &'a Metered<H>,
    out: &'a mut [u128],
) -> Boxed<'a, Result<(), FillError>> {
    Box::pin(ids.fill_words_async(out))
}
