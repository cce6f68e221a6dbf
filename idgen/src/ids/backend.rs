//! The generator behind a handle, with or without a lease. It produces ids or plain integers
//! (*words*), to which the handle then adds the caller's data, such as a shard.

use std::sync::Arc;
use std::time::Duration;

use idgen_core::clock::Gap;
use idgen_core::generator::{AnyGenerator, ErasedGenerator, Generator};
use idgen_core::hint::cold_path;
use idgen_core::{FillError, GenerateError, Id, Stall};
use idgen_lease::{Health, Leased};

use super::clock;
use super::repeatable::Repeatable;
use super::tasks::{AsyncWaits, explained};
use crate::Recipe;

pub(super) enum Backend<G: ErasedGenerator + 'static> {
    Leased(Leased<G>),
    Unleased { generator: Arc<G>, tasks: Arc<AsyncWaits>, observer: Observer },
}

/// Where a logical clock without a lease records the ids that it observes.
#[derive(Clone)]
pub(super) enum Observer {
    /// The generator's counter.
    Line,
    /// The counter of an `Hlc`, which can follow a jump of wall time.
    #[cfg(feature = "lamport")]
    Hybrid(super::random_node::HybridLine),
    /// A test handle has no counter, so this is a clone of its generator.
    #[cfg_attr(not(feature = "lamport"), expect(dead_code, reason = "only clocks observe"))]
    Repeatable(Arc<Repeatable>),
}

impl<G: ErasedGenerator + From<AnyGenerator> + 'static> Backend<G> {
    pub(super) fn unleased(ids: AnyGenerator, wait: Option<Duration>, observer: Observer) -> Self {
        let tasks = AsyncWaits::new(ids.scheme(), wait).into();
        Self::Unleased { generator: Arc::new(ids.into()), tasks, observer }
    }

    pub(super) fn repeatable(recipe: &Recipe, seed: u64) -> Self {
        let repeatable = Repeatable::new(recipe, seed);
        let generator: Box<dyn ErasedGenerator> = Box::new(repeatable.clone());
        Self::unleased(generator.into(), None, Observer::Repeatable(repeatable.into()))
    }
}

impl<G: ErasedGenerator + 'static> Backend<G> {
    /// Tries once to generate a word, without waking an idle lease.
    #[inline(always)]
    pub(super) fn try_word_now(&self) -> Option<u128> {
        // Both arms share one call, so that the generator is inlined only once. The leased arm is
        // the likely one, because an extra jump hurts snowflakes most: they are the fastest ids.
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
    pub(super) fn lease(&self) -> Option<&Leased<G>> {
        match self {
            Self::Leased(leased) => Some(leased),
            Self::Unleased { .. } => None,
        }
    }

    pub(super) const fn is_for_test(&self) -> bool {
        matches!(self, Self::Unleased { observer: Observer::Repeatable(_), .. })
    }

    pub(super) fn node(&self) -> Option<u64> {
        Some(self.lease()?.held()?.0.first())
    }

    pub(super) fn health(&self) -> Health {
        clock::health(self.lease().map(Leased::health).unwrap_or_default(), self.clock_gap())
    }

    pub(super) fn can_generate(&self) -> bool {
        match self {
            Self::Leased(leased) => leased.can_generate(),
            Self::Unleased { generator, .. } => {
                generator.windowed().is_none_or(|line| line.has_window())
            }
        }
    }

    pub(super) fn clock_gap(&self) -> Gap {
        match self {
            Self::Leased(leased) => clock::gap(leased),
            Self::Unleased { generator, .. } => clock::gap(&**generator),
        }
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
            Self::Unleased { generator, .. } => generator.fill_words(out).map_err(explained_batch),
        }
    }

    pub(super) async fn fill_async(&self, out: &mut [u128]) -> Result<(), FillError> {
        match self {
            Self::Leased(leased) => leased.fill_words_async(out).await,
            Self::Unleased { generator, tasks, .. } => tasks.fill(&**generator, out).await,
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
                tasks.fill_part(&**generator, out, max_wait).await
            }
        }
    }
}

impl<G: Generator + ErasedGenerator + 'static> Backend<G> {
    #[inline]
    pub(super) fn try_fill_ids(&self, out: &mut [Id<G::Scheme>]) -> Result<usize, Stall> {
        match self {
            Self::Leased(leased) => leased.try_fill(out),
            Self::Unleased { generator, .. } => generator.try_fill(out),
        }
    }

    #[inline]
    pub(super) fn fill_ids(&self, out: &mut [Id<G::Scheme>]) -> Result<(), FillError> {
        match self {
            Self::Leased(leased) => leased.fill(out),
            Self::Unleased { generator, .. } => generator.fill(out).map_err(explained_batch),
        }
    }
}

impl<G: ErasedGenerator + 'static> Clone for Backend<G> {
    fn clone(&self) -> Self {
        match self {
            Self::Leased(leased) => Self::Leased(leased.clone()),
            Self::Unleased { generator, tasks, observer } => Self::Unleased {
                generator: Arc::clone(generator),
                tasks: Arc::clone(tasks),
                observer: observer.clone(),
            },
        }
    }
}

#[cold]
fn explained_batch(failed: FillError) -> FillError {
    FillError::new(failed.filled, failed.asked, explained(failed.error))
}
