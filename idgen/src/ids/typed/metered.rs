//! The measured state of `Ids`.

use std::sync::Arc;

use idgen_core::generator::Generator;
use idgen_core::{FillError, GenerateError, Id, IdScheme, Stall};
use idgen_metrics::{Handle, Meter, Metered};

use super::inlined::{Inlined, typed};
use super::{Ids, State};
use crate::ids::backend::Backend;

impl<S: IdScheme> Ids<S> {
    /// Returns the wrapper that gets the calls of a measured handle.
    #[inline(always)]
    pub(super) fn metered(&self) -> Option<&Metered<Self>> {
        match &self.state {
            State::Bare(_) => None,
            State::Measured(ids) => Some(ids),
        }
    }

    /// Returns a clone that is not measured.
    pub(in crate::ids) fn to_bare(&self) -> Self {
        self.metered().map_or(self, Metered::generator).clone()
    }

    pub(super) fn from_metered(ids: Metered<Self>) -> Self {
        Self { data: ids.generator().data, state: State::Measured(Arc::new(ids)) }
    }

    #[cold]
    pub(super) fn backend_of(ids: &Metered<Self>) -> &Backend<Inlined<S>> {
        ids.generator().backend()
    }
}

impl<S: IdScheme> Handle for Ids<S> {
    fn in_shard(&self, shard: u64) -> Result<Self, GenerateError> {
        self.for_shard(shard)
    }

    fn with_value(&self, field: &str, value: u64) -> Result<Self, GenerateError> {
        self.with_field(field, value)
    }

    #[inline]
    fn try_issue(&self) -> Result<Id<S>, Stall> {
        self.try_generate()
    }

    fn issue_async(&self) -> impl Future<Output = Result<Id<S>, GenerateError>> + Send + Sync {
        self.generate_async()
    }

    fn try_issue_words(&self, out: &mut [u128]) -> Result<usize, Stall> {
        let values = self.data.values()?;
        let made = self.backend().try_fill(out)?;
        values.put_into_all(&mut out[..made]);
        Ok(made)
    }

    async fn issue_words_async(&self, out: &mut [u128]) -> Result<(), FillError> {
        let values = self.data.values_of_batch(Self::SCHEME, out.len())?;
        let filled = self.backend().fill_async(out).await;
        values.put_into_all(out);
        filled
    }

    fn ids_of(&self, words: &[u128]) -> Vec<Id<S>> {
        words.iter().copied().map(typed).collect()
    }

    fn issue_batch(metered: &Metered<Self>, count: usize) -> Result<Vec<Id<S>>, FillError> {
        Generator::generate_batch(metered, count)
    }

    fn with_meter(&self, meter: Meter) -> Self {
        Self::from_metered(Metered::of_bare(self.to_bare(), meter))
    }

    fn into_installed(self) -> &'static Self {
        self.install()
    }
}
