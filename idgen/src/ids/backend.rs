//! The generator behind an `AnyIds`, with or without a lease. It makes ids as integers (*words*).
//! The handle then adds the caller's data, such as a shard.

use std::sync::Arc;
use std::time::Duration;

use idgen_core::generator::{AnyGenerator, ErasedGenerator};
use idgen_core::hint::cold_path;
use idgen_core::{FillError, GenerateError, Stall};
use idgen_lease::Leased;

use crate::ids::repeatable::Repeatable;
use crate::ids::tasks::{AsyncWaits, explained};

#[derive(Clone)]
pub(in crate::ids) enum Backend {
    Leased(Leased<AnyGenerator>),
    Unleased {
        generator: Arc<AnyGenerator>,
        tasks: Arc<AsyncWaits>,
        #[cfg_attr(not(feature = "lamport"), expect(dead_code, reason = "only clocks observe"))]
        observer: Observer,
    },
}

/// Where a logical clock without a lease records the ids that it observes.
#[derive(Clone)]
pub(in crate::ids) enum Observer {
    /// The generator's counter.
    Line,
    /// The counter of an `Hlc`, which can follow a jump of wall time.
    #[cfg(feature = "lamport")]
    Hybrid(crate::ids::random_node::HybridLine),
    /// In a handle for tests, a clone of the generator. It has no counter.
    #[cfg_attr(not(feature = "lamport"), expect(dead_code, reason = "only clocks observe"))]
    Repeatable(Arc<Repeatable>),
}

impl Backend {
    /// One attempt, which wakes no lease.
    #[inline(always)]
    pub(super) fn try_word_now(&self) -> Option<u128> {
        // One call serves both arms, so that the generator is inlined only once. A jump matters most
        // to snowflakes, which are the fastest ids and have a lease.
        let generator = match self {
            Self::Leased(leased) => leased.generator(),
            Self::Unleased { generator, .. } => {
                cold_path();
                generator
            }
        };
        generator.try_word()
    }

    #[inline(always)]
    pub(super) fn try_word(&self) -> Result<u128, Stall> {
        match self {
            Self::Leased(leased) => leased.try_generate_word(),
            Self::Unleased { generator, .. } => generator.try_generate_word(),
        }
    }

    pub(super) fn word(&self) -> Result<u128, GenerateError> {
        match self {
            Self::Leased(leased) => leased.generate_word(),
            Self::Unleased { generator, .. } => generator.generate_word().map_err(explained),
        }
    }

    pub(super) async fn word_async(&self) -> Result<u128, GenerateError> {
        let mut word = [0];
        match self {
            Self::Leased(leased) => word[0] = leased.generate_word_async().await?,
            Self::Unleased { .. } => {
                self.fill_async(&mut word).await.map_err(|failed| failed.error)?;
            }
        }
        Ok(word[0])
    }

    #[inline]
    pub(super) fn try_fill(&self, out: &mut [u128]) -> Result<usize, Stall> {
        match self {
            Self::Leased(leased) => leased.try_fill_words(out),
            Self::Unleased { generator, .. } => generator.try_fill_words(out),
        }
    }

    #[inline]
    pub(super) fn fill(&self, out: &mut [u128]) -> Result<(), FillError> {
        match self {
            Self::Leased(leased) => leased.fill_words(out),
            Self::Unleased { generator, .. } => generator.fill_words(out).map_err(|failed| {
                FillError::new(failed.filled, failed.asked, explained(failed.error))
            }),
        }
    }

    pub(super) async fn fill_async(&self, out: &mut [u128]) -> Result<(), FillError> {
        match self {
            Self::Leased(leased) => leased.fill_words_async(out).await,
            Self::Unleased { generator, tasks, .. } => tasks.fill(generator, out).await,
        }
    }

    pub(super) async fn fill_part_async(
        &self,
        out: &mut [u128],
        max_wait: impl Fn(Stall) -> Duration,
    ) -> Result<usize, GenerateError> {
        match self {
            Self::Leased(leased) => leased.fill_part_async(out, max_wait).await,
            Self::Unleased { generator, tasks, .. } => {
                tasks.fill_part(generator, out, max_wait).await
            }
        }
    }
}
