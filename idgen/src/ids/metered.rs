//! Gives `Metered` the calls of the handle that it wraps.

use idgen_core::generator::{ErasedGenerator, Generator};
use idgen_core::{GenerateError, Id, IdScheme, Stall};
use idgen_metrics::Handle;

use super::any::AnyIds;
use super::any_id::AnyId;
use super::typed::Ids;

impl<S: IdScheme> Handle for Ids<S> {
    fn in_shard(&self, shard: u64) -> Result<Self, GenerateError> {
        self.for_shard(shard)
    }

    fn with_value(&self, field: &str, value: u64) -> Result<Self, GenerateError> {
        self.with_field(field, value)
    }

    fn try_issue(&self) -> Result<Id<S>, Stall> {
        self.try_generate()
    }

    fn issue_async(&self) -> impl Future<Output = Result<Id<S>, GenerateError>> + Send {
        self.generate_async()
    }

    fn try_issue_into(&self, ids: &mut Vec<Id<S>>, most: usize) -> Result<(), Stall> {
        let mut part = vec![Id::stamped(S::Word::default()); most];
        let made = self.try_fill(&mut part)?;
        ids.extend(&part[..made]);
        Ok(())
    }
}

impl Handle for AnyIds {
    fn in_shard(&self, shard: u64) -> Result<Self, GenerateError> {
        self.for_shard(shard)
    }

    fn with_value(&self, field: &str, value: u64) -> Result<Self, GenerateError> {
        self.with_field(field, value)
    }

    fn try_issue(&self) -> Result<AnyId, Stall> {
        self.try_generate()
    }

    fn issue_async(&self) -> impl Future<Output = Result<AnyId, GenerateError>> + Send {
        self.generate_async()
    }

    fn try_issue_into(&self, ids: &mut Vec<AnyId>, most: usize) -> Result<(), Stall> {
        let mut words = vec![0; most];
        let made = self.try_fill_words(&mut words)?;
        ids.extend(self.ids(&words[..made]));
        Ok(())
    }
}
