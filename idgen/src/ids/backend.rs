//! The generator behind a handle, with or without a lease. It produces ids or plain integers
//! (*words*), to which the handle then adds the caller's data, such as a shard.

use std::hint::cold_path;
use std::sync::Arc;
use std::time::Duration;

use idgen_core::blueprint::{Inlined, Shape};
use idgen_core::clock::Gap;
use idgen_core::generator::{AnyGenerator, ErasedGenerator, Generator};
use idgen_core::{FillError, GenerateError, Id, IdScheme, Stall, Word};
use idgen_lease::{Health, Leased};

use super::clock;
use super::data::Values;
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
    /// A clone of the generator of an `Hlc`, whose counter can follow a jump of wall time.
    #[cfg(feature = "lamport")]
    Hybrid(super::random_node::RandomNode),
    /// A test handle has no counter, so this is a clone of its generator.
    #[cfg_attr(not(feature = "lamport"), expect(dead_code, reason = "only clocks observe"))]
    Repeatable(Arc<Repeatable>),
}

impl<G: ErasedGenerator + From<AnyGenerator> + 'static> Backend<G> {
    pub(super) fn unleased(ids: G, wait: Option<Duration>, observer: Observer) -> Self {
        let tasks = AsyncWaits::new(ids.scheme(), wait).into();
        Self::Unleased { generator: Arc::new(ids), tasks, observer }
    }

    /// Wraps a generator that has no lease, and reads a scripted clock.
    pub(super) fn scripted(ids: G) -> Self {
        let mut tasks = AsyncWaits::new(ids.scheme(), None);
        tasks.is_scripted = true;
        Self::Unleased { generator: Arc::new(ids), tasks: tasks.into(), observer: Observer::Line }
    }

    pub(super) fn repeatable(recipe: &Recipe, seed: u64) -> Self {
        let repeatable = Repeatable::new(recipe, seed);
        let generator: Box<dyn ErasedGenerator> = Box::new(repeatable.clone());
        Self::unleased(
            AnyGenerator::from(generator).into(),
            None,
            Observer::Repeatable(repeatable.into()),
        )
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

    /// Whether the clock is scripted. Async calls must then wait as blocking calls do, because only
    /// that advances the clock. It takes no real time.
    fn is_scripted(&self) -> bool {
        match self {
            Self::Leased(leased) => leased.is_scripted(),
            Self::Unleased { tasks, .. } => tasks.is_scripted,
        }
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
            _ if self.is_scripted() => return self.word(),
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

    pub(super) async fn fill_async(&self, out: &mut [u128]) -> Result<(), FillError> {
        match self {
            _ if self.is_scripted() => Element::fill(self, out),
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

/// An element of a batch: an id, or a plain integer.
pub(super) trait Element<G: ErasedGenerator + 'static>: Copy + Into<u128> {
    fn try_fill(backend: &Backend<G>, out: &mut [Self]) -> Result<usize, Stall>;

    fn fill(backend: &Backend<G>, out: &mut [Self]) -> Result<(), FillError>;

    /// Puts the caller's data into each element.
    fn insert(all: &mut [Self], values: Values);
}

impl<G: ErasedGenerator + 'static> Element<G> for u128 {
    #[inline]
    fn try_fill(backend: &Backend<G>, out: &mut [Self]) -> Result<usize, Stall> {
        backend.try_fill(out)
    }

    #[inline]
    fn fill(backend: &Backend<G>, out: &mut [Self]) -> Result<(), FillError> {
        match backend {
            Backend::Leased(leased) => leased.fill_words(out),
            Backend::Unleased { generator, .. } => {
                generator.fill_words(out).map_err(explained_batch)
            }
        }
    }

    #[inline]
    fn insert(all: &mut [Self], values: Values) {
        values.put_into_all(all);
    }
}

impl<S: IdScheme> Element<Inlined<S>> for Id<S> {
    #[inline]
    fn try_fill(backend: &Backend<Inlined<S>>, out: &mut [Self]) -> Result<usize, Stall> {
        match backend {
            Backend::Leased(leased) => leased.try_fill(out),
            Backend::Unleased { generator, .. } => generator.try_fill(out),
        }
    }

    #[inline]
    fn fill(backend: &Backend<Inlined<S>>, out: &mut [Self]) -> Result<(), FillError> {
        match backend {
            Backend::Leased(leased) => leased.fill(out),
            Backend::Unleased { generator, .. } => generator.fill(out).map_err(explained_batch),
        }
    }

    #[inline]
    fn insert(all: &mut [Self], values: Values) {
        if !values.is_empty() {
            all.iter_mut().for_each(|id| *id = typed(values.put_into((*id).into())));
        }
    }
}

impl<S: IdScheme> Backend<Inlined<S>> {
    /// Tries once to generate an id, without waking an idle lease. It also returns `None` if the
    /// generator is not inlined, as in a test handle.
    #[inline(always)]
    pub(super) fn try_inlined(&self) -> Option<Id<S>> {
        #[cfg(feature = "lamport")]
        if const { has_random_node::<S>() } {
            if let Self::Unleased { observer: Observer::Hybrid(ids), .. } = self {
                return ids.try_word().map(typed);
            }
            cold_path();
        }
        if const { !Inlined::<S>::NEEDS_NODE && !has_random_node::<S>() } {
            if let Self::Unleased { generator, .. } = self {
                return generator.try_inlined();
            }
            cold_path();
        }
        if Inlined::<S>::TAKES_NODE {
            if let Self::Leased(leased) = self {
                return leased.generator().try_inlined();
            }
            cold_path();
        }
        None
    }
}

/// Returns whether a handle without a lease draws its node id, as `Hlc` does.
const fn has_random_node<S: IdScheme>() -> bool {
    !Inlined::<S>::NEEDS_NODE && matches!(Inlined::<S>::SHAPE, Some(Shape::Shared))
}

/// Converts an integer that the generator of `S` has returned, with the caller's data in it.
#[inline(always)]
pub(super) fn typed<S: IdScheme>(word: u128) -> Id<S> {
    // A computed field covers the data too, so it is filled last.
    if const { S::LAYOUT.computed_field().is_some() } {
        return Id::stamped(S::Word::of_halves(word.halves()));
    }

    match S::Word::from_u128(word).map(Id::from_word) {
        Some(Ok(id)) => id,
        _ => unreachable!("a generator makes only ids of its scheme"),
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
