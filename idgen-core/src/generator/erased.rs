//! Type-erased generators, for programs that choose a scheme at run time.

use super::engine::{LineShifts, id_of};
use super::{Generator, Shared};
use crate::clock::Ticks;
use crate::observer::Observer;
use crate::{FillError, GenerateError, Id, IdScheme, Scheme, Stall, Windowed};

#[cfg(feature = "std")]
use super::Laned;
#[cfg(feature = "alloc")]
use alloc::boxed::Box;

/// A type-erased generator, for schemes that are chosen at run time. It returns ids as `u128`.
///
/// # Example
/// This example uses a fixed node id. Nothing stops a second generator from using the same one and
/// issuing duplicate ids, so applications should use `idgen::Ids`, which leases its node id.
/// ```
/// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
/// # use {idgen_core::Id, schemes::*};
/// use idgen_core::generator::{ErasedGenerator, Shared};
///
/// let ids: Box<dyn ErasedGenerator> = Box::new(Shared::<Snowflake>::builder().node(7).shared()?);
/// let mut words = [0; 100];
/// ids.fill_words(&mut words)?;
/// assert_eq!(ids.scheme().layout.unpack(words[99]).node, 7);
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
pub trait ErasedGenerator: Send + Sync {
    /// Returns the scheme of the ids.
    fn scheme(&self) -> &Scheme;

    /// Fills the front of `out` with as many ids as the generator can reserve in one step. Returns
    /// the number of ids, which is at least one unless `out` is empty.
    ///
    /// This call does not wait for the clock. For generators with a lease, see
    /// [`try_generate`](super::Generator::try_generate).
    ///
    /// # Errors
    /// Returns a [`Stall`] if no id is available right now.
    fn try_fill_words(&self, out: &mut [u128]) -> Result<usize, Stall>;

    /// Fills all of `out`. Whenever the generator runs out of ids, waits for up to its `max_wait`.
    ///
    /// # Errors
    /// Returns an error if no further id becomes available within `max_wait`. The error reports how
    /// many ids were written.
    fn fill_words(&self, out: &mut [u128]) -> Result<(), FillError>;

    /// Returns the handle for granting and revoking windows, the ranges of ticks that the generator
    /// may issue. Returns `None` if the generator relies on random bits for uniqueness.
    fn windowed(&self) -> Option<&dyn Windowed> {
        None
    }

    /// Returns the tick that an id generated now would have, ignoring any drift, or `None` if it is
    /// unknown.
    fn present_tick(&self) -> Option<u64> {
        self.windowed().map(Windowed::now)
    }

    /// Returns the queue of threads that are waiting for this generator, so that async tasks can
    /// join it. Callers in the queue are served with ids from
    /// [`try_fill_words`](Self::try_fill_words).
    #[cfg(feature = "std")]
    #[doc(hidden)]
    fn waiting_callers(&self) -> Option<&super::queue::Queue> {
        None
    }

    /// The twin of `Generator::reports_to`.
    #[doc(hidden)]
    fn reports_words_to(&self, _meter: usize) -> bool {
        false
    }

    /// Returns the next id as an integer, without waiting. See
    /// [`try_fill_words`](Self::try_fill_words).
    ///
    /// # Errors
    /// Returns a [`Stall`] if no id is available right now.
    fn try_generate_word(&self) -> Result<u128, Stall> {
        let mut word = [0];
        self.try_fill_words(&mut word).map(|_| word[0])
    }

    /// Like `try_generate_word`, but without the error, so that the result can stay in registers.
    #[doc(hidden)]
    #[inline(always)]
    fn try_word(&self) -> Option<u128> {
        self.try_generate_word().ok()
    }

    /// Returns the next id, as an integer. If none is available yet, waits for up to the
    /// generator's `max_wait`.
    ///
    /// # Errors
    /// Returns an error if no id becomes available within `max_wait`.
    fn generate_word(&self) -> Result<u128, GenerateError> {
        let mut word = [0];
        self.fill_words(&mut word).map_err(|failed| failed.error)?;
        Ok(word[0])
    }
}

impl<S: IdScheme, T: Ticks, O: Observer> ErasedGenerator for Shared<S, T, O> {
    fn scheme(&self) -> &Scheme {
        const { &Scheme::of::<S>() }
    }

    fn try_fill_words(&self, out: &mut [u128]) -> Result<usize, Stall> {
        self.engine.try_fill(out, |word| Id::<S>::completed(word).into())
    }

    fn fill_words(&self, out: &mut [u128]) -> Result<(), FillError> {
        let words = |words: &mut [u128]| self.try_fill_words(words);
        self.engine.fill(words, out, completed::<S>, words)
    }

    /// The threads in the queue leave a computed field at 0, so tasks must not join them.
    #[cfg(feature = "std")]
    fn waiting_callers(&self) -> Option<&super::queue::Queue> {
        (!Id::<S>::IS_COMPUTED).then_some(&self.engine.queue)
    }

    fn windowed(&self) -> Option<&dyn Windowed> {
        Some(self.line())
    }

    #[inline]
    fn try_generate_word(&self) -> Result<u128, Stall> {
        if Id::<S>::IS_COMPUTED {
            return self.try_generate().map(Into::into);
        }
        self.engine.try_erased::<LineShifts<S>>()
    }

    fn generate_word(&self) -> Result<u128, GenerateError> {
        if Id::<S>::IS_COMPUTED {
            return self.generate().map(Into::into);
        }
        self.engine.erased::<LineShifts<S>>()
    }
}

/// Fills in the computed field of an id that another thread has generated for this one.
fn completed<S: IdScheme>(word: u128) -> u128 {
    id_of::<S>(word).into()
}

#[cfg(feature = "std")]
impl<S: IdScheme, T: Ticks, O: Observer> ErasedGenerator for Laned<S, T, O> {
    fn scheme(&self) -> &Scheme {
        const { &Scheme::of::<S>() }
    }

    fn try_fill_words(&self, out: &mut [u128]) -> Result<usize, Stall> {
        self.forget_lane();
        self.shared.try_fill_words(out)
    }

    fn fill_words(&self, out: &mut [u128]) -> Result<(), FillError> {
        self.forget_lane();
        self.shared.fill_words(out)
    }

    fn waiting_callers(&self) -> Option<&super::queue::Queue> {
        self.shared.waiting_callers()
    }

    fn windowed(&self) -> Option<&dyn Windowed> {
        Some(self.line())
    }

    #[inline]
    fn try_generate_word(&self) -> Result<u128, Stall> {
        self.try_generate().map(Into::into)
    }

    fn generate_word(&self) -> Result<u128, GenerateError> {
        self.generate().map(Into::into)
    }
}

#[cfg(feature = "alloc")]
impl<G: ErasedGenerator + ?Sized> ErasedGenerator for Box<G> {
    fn scheme(&self) -> &Scheme {
        (**self).scheme()
    }

    fn try_fill_words(&self, out: &mut [u128]) -> Result<usize, Stall> {
        (**self).try_fill_words(out)
    }

    fn fill_words(&self, out: &mut [u128]) -> Result<(), FillError> {
        (**self).fill_words(out)
    }

    #[cfg(feature = "std")]
    fn waiting_callers(&self) -> Option<&super::queue::Queue> {
        (**self).waiting_callers()
    }

    fn windowed(&self) -> Option<&dyn Windowed> {
        (**self).windowed()
    }

    fn present_tick(&self) -> Option<u64> {
        (**self).present_tick()
    }

    fn reports_words_to(&self, meter: usize) -> bool {
        (**self).reports_words_to(meter)
    }

    #[inline]
    fn try_generate_word(&self) -> Result<u128, Stall> {
        (**self).try_generate_word()
    }

    fn generate_word(&self) -> Result<u128, GenerateError> {
        (**self).generate_word()
    }
}
