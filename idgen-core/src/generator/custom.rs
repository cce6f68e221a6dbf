//! Generators of schemes that are known only at run time.

use super::ErasedGenerator;
use super::engine::{Engine, RunTimeShifts};
use crate::clock::Ticks;
use crate::observer::{Observer, Silent};
use crate::{FillError, GenerateError, Line, Scheme, Stall, Windowed, Word};

/// A thread-safe generator for a scheme that is defined at run time, for example in a configuration
/// file. It has the same guarantees as [`Shared`](super::Shared).
///
/// `W` is `u64` or `u128`, depending on the width of the layout.
///
/// # Example
/// This example uses a fixed node id. Nothing stops a second generator from using the same one and
/// issuing duplicate ids, so applications should use `idgen::Ids`, which leases its node id.
/// ```
/// use core::time::Duration;
/// use idgen_core::generator::{Builder, ErasedGenerator};
/// use idgen_core::{Name, Scheme, Timebase, UnixTime, text::Form};
///
/// let epoch = UnixTime::from_seconds(1_700_000_000);
/// let scheme = Scheme {
///     name: Name::new("mine"),
///     layout: "tick=41:region(node)=3:worker=7:sequence=12".parse()?,
///     timebase: Some(Timebase::new(epoch, Duration::from_millis(1))),
///     text: Form::Base62,
/// };
/// let ids = Builder::of(scheme).node(1_023).erased()?;
/// let word = ids.generate_word()?;
/// assert_eq!(scheme.layout.field("region").unwrap().of(word), 7);
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
#[derive(Debug)]
pub struct Custom<W, T, O = Silent> {
    pub(super) engine: Engine<W, T, O>,
    pub(super) scheme: Scheme,
}

impl<W: Word, T: Ticks, O: Observer> Custom<W, T, O> {
    /// Returns the counter behind this generator. Use it to grant or revoke windows, the ranges of
    /// ticks that the generator may issue.
    #[must_use]
    pub fn line(&self) -> &Line<T, O> {
        &self.engine.line
    }
}

impl<W: Word, T: Ticks, O: Observer> ErasedGenerator for Custom<W, T, O> {
    fn scheme(&self) -> &Scheme {
        &self.scheme
    }

    fn try_fill_words(&self, out: &mut [u128]) -> Result<usize, Stall> {
        self.engine.try_fill(out, Into::into)
    }

    fn fill_words(&self, out: &mut [u128]) -> Result<(), FillError> {
        self.engine.fill_words(out, |rest| self.engine.try_fill(rest, Into::into))
    }

    #[cfg(feature = "std")]
    fn waiting_callers(&self) -> Option<&super::queue::Queue> {
        Some(&self.engine.queue)
    }

    fn windowed(&self) -> Option<&dyn Windowed> {
        Some(self.line())
    }

    #[inline(always)]
    fn try_generate_word(&self) -> Result<u128, Stall> {
        self.engine.try_erased::<RunTimeShifts>()
    }

    #[inline(always)]
    fn generate_word(&self) -> Result<u128, GenerateError> {
        self.engine.erased::<RunTimeShifts>()
    }
}
