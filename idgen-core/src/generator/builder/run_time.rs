//! Builds the generators of a scheme that is known only at run time.

use alloc::boxed::Box;
#[cfg(feature = "random")]
use core::marker::PhantomData;

use super::{AtRunTime, Builder};
#[cfg(feature = "random")]
use crate::Word;
use crate::clock::Ticks;
#[cfg(feature = "std")]
use crate::generator::any::{AnyGenerator, Inner};
#[cfg(feature = "random")]
use crate::generator::custom_random_tail::{AnyWord, CustomRandomTail};
use crate::generator::ticked::{CustomTicked, ids_per_tick_of};
use crate::generator::{BuildError, Custom, ErasedGenerator};
use crate::observer::Observer;

#[cfg(feature = "std")]
impl Builder<AtRunTime> {
    /// Builds the same generator as [`erased`](Self::erased), as a type that is faster to call.
    ///
    /// # Errors
    /// Returns the same errors as [`shared`](Self::shared).
    pub fn any(self) -> Result<AnyGenerator, BuildError> {
        let scheme = self.scheme;
        if scheme.layout.width() == 64 {
            Ok(AnyGenerator(Inner::Narrow(Custom { engine: self.engine()?, scheme })))
        } else {
            self.erased().map(AnyGenerator::from)
        }
    }
}

impl<T: Ticks + 'static, O: Observer + 'static> Builder<AtRunTime, T, O> {
    /// Builds a generator whose ids are in strict order, for a scheme that is known only at run
    /// time. If tick and sequence have more than 64 bits together, it works like
    /// [`ticked`](Self::ticked).
    ///
    /// # Errors
    /// Returns the same errors as [`shared`](Self::shared).
    pub fn erased(self) -> Result<Box<dyn ErasedGenerator>, BuildError> {
        let scheme = self.scheme;
        let layout = self.layout()?;
        if scheme.layout.width() == 64 {
            Ok(Box::new(Custom::<u64, T, O> { engine: self.engine()?, scheme }))
        } else if layout.counted() != layout {
            self.erased_ticked()
        } else {
            Ok(Box::new(Custom::<u128, T, O> { engine: self.engine()?, scheme }))
        }
    }

    /// Like [`ticked`](Self::ticked), for a scheme of 128 bits.
    pub(crate) fn erased_ticked(self) -> Result<Box<dyn ErasedGenerator>, BuildError> {
        let scheme = self.scheme;
        let ids_per_tick = ids_per_tick_of(&self.layout()?);
        let (engine, sequence) = self.engine_of_ticks()?;
        Ok(Box::new(CustomTicked { engine, sequence, ids_per_tick, scheme }))
    }

    /// Like [`tailed`](Self::tailed).
    #[cfg(feature = "random")]
    pub(crate) fn erased_random_tail(self) -> Result<Box<dyn ErasedGenerator>, BuildError> {
        match self.scheme.layout.width() {
            64 => self.random_tail_of_width::<u64>(),
            _ => self.random_tail_of_width::<u128>(),
        }
    }

    #[cfg(feature = "random")]
    fn random_tail_of_width<W: Word>(self) -> Result<Box<dyn ErasedGenerator>, BuildError> {
        let Self { scheme, settings, refined, ticks, observer, .. } = self;
        let marker = PhantomData::<fn() -> AnyWord<W>>;
        let ids = Builder { scheme, settings, refined, ticks, observer, marker }.tailed()?;
        Ok(Box::new(CustomRandomTail { ids, scheme }))
    }
}
