//! One concrete type for the generator of any scheme.

use core::fmt;
use core::hint::cold_path;
use std::boxed::Box;

use super::{Custom, ErasedGenerator};
use crate::clock::CachedTicks;
use crate::{FillError, GenerateError, Scheme, Stall, Windowed};

/// A generator for a scheme that is chosen at run time.
///
/// It is faster than a `Box<dyn ErasedGenerator>` for snowflakes and other 64-bit schemes that
/// consist of a tick, a node id and a sequence.
///
/// A call through a trait object writes its return address and its result to memory, and the atomic
/// addition for the next id waits for those writes. This type lets the compiler inline the call
/// instead. For all other schemes it holds a trait object, and is about as fast as that.
///
/// [`Builder::any`](super::Builder::any) and
/// [`Entry::any_generator`](crate::catalog::Entry::any_generator) build this generator. `From`
/// wraps a trait object, but does not make it faster.
///
/// # Example
/// This example uses a fixed node id. Nothing stops a second generator from using the same one and
/// issuing duplicate ids, so applications should use `idgen::Ids`, which leases its node id.
/// ```
/// use core::time::Duration;
/// use idgen_core::generator::{Builder, ErasedGenerator};
/// use idgen_core::{Name, Scheme, Timebase, UnixTime, text::Form};
///
/// let scheme = Scheme {
///     name: Name::new("mine"),
///     layout: "tick=42:node=10:sequence=12".parse()?,
///     timebase: Some(Timebase::new(UnixTime::EPOCH, Duration::from_millis(1))),
///     text: Form::Decimal,
/// };
/// let ids = Builder::of(scheme).node(7).any()?;
/// assert_eq!(scheme.layout.unpack(ids.generate_word()?).node, 7);
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
pub struct AnyGenerator(pub(super) Inner);

#[expect(clippy::large_enum_variant, reason = "a box would add a load before each id")]
#[repr(u8)] // otherwise the tag hides in a 128-bit field, which is slow to compare
pub(super) enum Inner {
    Narrow(Custom<u64, CachedTicks>),
    Other(Box<dyn ErasedGenerator>),
}

impl AnyGenerator {
    /// Converts the generator into a boxed trait object.
    #[doc(hidden)]
    #[must_use]
    pub fn into_box(self) -> Box<dyn ErasedGenerator> {
        match self.0 {
            Inner::Narrow(ids) => Box::new(ids),
            Inner::Other(ids) => ids,
        }
    }

    fn erased(&self) -> &dyn ErasedGenerator {
        match &self.0 {
            Inner::Narrow(ids) => ids,
            Inner::Other(ids) => &**ids,
        }
    }

    /// Marked cold so that the compiler keeps the inlined path's result in registers, instead of
    /// sharing a stack slot with this call.
    #[cold]
    #[inline(never)]
    fn generate_erased(&self) -> Result<u128, GenerateError> {
        self.erased().generate_word()
    }
}

impl From<Box<dyn ErasedGenerator>> for AnyGenerator {
    fn from(ids: Box<dyn ErasedGenerator>) -> Self {
        Self(Inner::Other(ids))
    }
}

impl ErasedGenerator for AnyGenerator {
    fn scheme(&self) -> &Scheme {
        self.erased().scheme()
    }

    fn try_fill_words(&self, out: &mut [u128]) -> Result<usize, Stall> {
        self.erased().try_fill_words(out)
    }

    fn fill_words(&self, out: &mut [u128]) -> Result<(), FillError> {
        self.erased().fill_words(out)
    }

    fn waiting_callers(&self) -> Option<&super::queue::Queue> {
        self.erased().waiting_callers()
    }

    fn windowed(&self) -> Option<&dyn Windowed> {
        self.erased().windowed()
    }

    fn present_tick(&self) -> Option<u64> {
        self.erased().present_tick()
    }

    #[inline(always)]
    fn try_generate_word(&self) -> Result<u128, Stall> {
        match &self.0 {
            Inner::Narrow(ids) => ids.try_generate_word(),
            Inner::Other(ids) => ids.try_generate_word(),
        }
    }

    #[inline(always)]
    fn try_word(&self) -> Option<u128> {
        match &self.0 {
            Inner::Narrow(Custom { engine, .. }) => {
                engine.line.take().ok().map(|position| engine.packer.dress(position).into())
            }
            Inner::Other(ids) => {
                // Keep this branch out of line. The extra jump costs little next to the virtual
                // call.
                cold_path();
                ids.try_generate_word().ok()
            }
        }
    }

    #[inline(always)]
    fn generate_word(&self) -> Result<u128, GenerateError> {
        if let Inner::Narrow(ids) = &self.0
            && let Ok(word) = ids.try_generate_word()
        {
            return Ok(word);
        }
        self.generate_erased()
    }
}

impl fmt::Debug for AnyGenerator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AnyGenerator").field("scheme", &self.scheme().name).finish_non_exhaustive()
    }
}
