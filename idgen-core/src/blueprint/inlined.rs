//! `Inlined<S>`: the generator of a scheme type, as a value that the compiler can inline.
//!
//! **Invariant:** it has only variants for which `gets!` holds, or `Erased`. Those conditions are
//! constants, so a program contains only the generator that its scheme needs.

use core::hint::cold_path;
use std::boxed::Box;

use super::method::is_wide;
use super::{Blueprint, Shape, optional_node};
use crate::clock::{SystemClock, Timeless};
use crate::generator::engine::id_of;
use crate::generator::queue::Queue;
use crate::generator::settings::Settings;
use crate::generator::{
    AnyGenerator, BuildError, Builder, Drawn, ErasedGenerator, Generator, Shared, Tailed, Ticked,
    WithRandomBits,
};
use crate::{FillError, GenerateError, Id, IdScheme, Scheme, Stall, Windowed};

/// A generator that makes only integers converts a batch in pieces of this many ids.
const PIECE: usize = 256;

/// The generator of the scheme `S`. It has a variant for each [`Shape`].
#[repr(u8)] // otherwise the tag hides in a 128-bit field, which is slow to compare
#[expect(missing_docs, reason = "`Shape` describes the variants")]
pub enum Inlined<S: IdScheme> {
    Shared(Shared<S>),
    Ticked(Ticked<S>),
    SharedEvents(Shared<S, Timeless<SystemClock>>),
    TickedEvents(Ticked<S, Timeless<SystemClock>>),
    SharedWithBits(WithRandomBits<Shared<S>>),
    TickedWithBits(WithRandomBits<Ticked<S>>),
    Tailed(Tailed<S>),
    Drawn(Drawn<S>),
    /// Any other generator, such as that of a test handle.
    Erased(Box<dyn ErasedGenerator>),
}

/// Whether the scheme `S` can get this variant.
macro_rules! gets {
    (Shared) => {
        const { matches!(Inlined::<S>::SHAPE, Some(Shape::Shared)) || S::OPTIONAL_NODE.is_some() }
    };
    ($Variant:ident) => {
        const { matches!(Inlined::<S>::SHAPE, Some(Shape::$Variant)) }
    };
}

/// Returns `$result` from the calling function, unless the generator is `Erased`. If a scheme can
/// get two variants, the usual one comes first.
///
/// This is a chain of `if`, because the compiler ignores `cold_path` in a `match` with guards.
macro_rules! return_if_inlined {
    ($inlined:expr, $ids:ident => $result:expr) => {
        return_if_inlined!($inlined, $ids => $result;
            Tailed Drawn Shared Ticked SharedEvents TickedEvents SharedWithBits TickedWithBits);
    };
    ($inlined:expr, $ids:ident => $result:expr; $($Variant:ident)*) => {$(
        if gets!($Variant) {
            if let Inlined::$Variant($ids) = $inlined {
                return $result;
            }
            cold_path();
        }
    )*};
}

impl<S: IdScheme> Inlined<S> {
    /// The scheme's generator, or `None` if no generator suits its layout. If the node id is
    /// optional, this is the generator for ids without one.
    pub const SHAPE: Option<Shape> = Shape::of_type::<S>();

    /// Whether the generator uses a node id, if it is given one.
    pub const TAKES_NODE: bool = !Self::IS_RANDOM || S::OPTIONAL_NODE.is_some();

    /// Whether the generator cannot do without a node id.
    pub const NEEDS_NODE: bool = !Self::IS_RANDOM && S::OPTIONAL_NODE.is_none();

    const IS_RANDOM: bool = matches!(Self::SHAPE, Some(Shape::Tailed | Shape::Drawn));

    /// Builds the generator, which uses the system clock. Data fields are left at 0.
    ///
    /// # Errors
    /// Returns an error if no generator suits the layout, a setting is invalid for the scheme, or
    /// the clock is outside the scheme's time range.
    pub fn new(settings: &Settings) -> Result<Self, BuildError> {
        if let Some(optional) = S::OPTIONAL_NODE {
            return if gets!(Tailed) && settings.node.is_none() {
                Builder::new().settings(settings).refined(S::LINE).tailed().map(Self::Tailed)
            } else {
                optional_node::generator(optional, settings).map(Self::Shared)
            };
        }

        let blueprint = Blueprint::of::<S>()?;
        let line = blueprint.line;
        let builder = Builder::<S>::new().settings(&blueprint.checked(settings)?);
        if gets!(Drawn) {
            return Ok(Self::Drawn(Drawn::unchecked()));
        } else if gets!(Tailed) {
            return builder.refined(line).tailed().map(Self::Tailed);
        }

        // `Ticked` uses the sequence field of `S::LAYOUT`, so it cannot fill a wider sequence.
        if is_wide(&line) && line != S::LAYOUT {
            return blueprint.generator(settings).map(Self::from);
        }

        let counter = builder.refined(line.without_payload());
        if gets!(Ticked) {
            counter.ticked().map(Self::Ticked)
        } else if gets!(SharedEvents) {
            counter.ticks(Timeless::new(SystemClock)).shared().map(Self::SharedEvents)
        } else if gets!(TickedEvents) {
            counter.ticks(Timeless::new(SystemClock)).ticked().map(Self::TickedEvents)
        } else if gets!(SharedWithBits) {
            Ok(Self::SharedWithBits(blueprint.with_random_bits(counter.shared()?)))
        } else if gets!(TickedWithBits) {
            Ok(Self::TickedWithBits(blueprint.with_random_bits(counter.ticked()?)))
        } else {
            counter.shared().map(Self::Shared)
        }
    }

    /// Builds the same generator as a trait object, for a catalog entry.
    ///
    /// # Errors
    /// Returns the same errors as [`new`](Self::new).
    pub fn boxed(settings: &Settings) -> Result<Box<dyn ErasedGenerator>, BuildError> {
        let inlined = Self::new(settings)?;
        return_if_inlined!(inlined, ids => Ok(Box::new(ids)));
        match inlined {
            Self::Erased(ids) => Ok(ids),
            _ => unreachable!("a generator has its scheme's shape, or is erased"),
        }
    }

    /// Tries once to generate an id. It also returns `None` if the generator is `Erased`. The
    /// caller's loop then has no call whose result would mix with the inlined one.
    #[inline(always)]
    #[must_use]
    pub fn try_inlined(&self) -> Option<Id<S>> {
        return_if_inlined!(self, ids => ids.generate_or(|_| Err(())).ok());
        None
    }

    #[inline]
    fn erased(&self) -> &dyn ErasedGenerator {
        return_if_inlined!(self, ids => ids);
        match self {
            Self::Erased(ids) => &**ids,
            _ => unreachable!("a generator has its scheme's shape, or is erased"),
        }
    }
}

impl<S: IdScheme> From<AnyGenerator> for Inlined<S> {
    fn from(ids: AnyGenerator) -> Self {
        Self::Erased(ids.into_box())
    }
}

impl<S: IdScheme> core::fmt::Debug for Inlined<S> {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Inlined").field("scheme", &S::NAME).finish_non_exhaustive()
    }
}

impl<S: IdScheme> Generator for Inlined<S> {
    type Scheme = S;

    fn try_generate(&self) -> Result<Id<S>, Stall> {
        self.try_generate_word().map(id_of)
    }

    fn generate(&self) -> Result<Id<S>, GenerateError> {
        self.generate_word().map(id_of)
    }

    #[inline]
    fn try_fill(&self, out: &mut [Id<S>]) -> Result<usize, Stall> {
        return_if_inlined!(self, ids => ids.try_fill(out));
        try_fill_piece(self.erased(), out)
    }

    #[inline]
    fn fill(&self, out: &mut [Id<S>]) -> Result<(), FillError> {
        return_if_inlined!(self, ids => ids.fill(out));
        fill_in_pieces(self.erased(), out)
    }
}

impl<S: IdScheme> ErasedGenerator for Inlined<S> {
    fn scheme(&self) -> &Scheme {
        self.erased().scheme()
    }

    fn try_fill_words(&self, out: &mut [u128]) -> Result<usize, Stall> {
        self.erased().try_fill_words(out)
    }

    fn fill_words(&self, out: &mut [u128]) -> Result<(), FillError> {
        self.erased().fill_words(out)
    }

    #[inline]
    fn windowed(&self) -> Option<&dyn Windowed> {
        self.erased().windowed()
    }

    fn present_tick(&self) -> Option<u64> {
        self.erased().present_tick()
    }

    fn waiting_callers(&self) -> Option<&Queue> {
        self.erased().waiting_callers()
    }

    fn try_generate_word(&self) -> Result<u128, Stall> {
        self.erased().try_generate_word()
    }

    #[inline(always)]
    fn try_word(&self) -> Option<u128> {
        return_if_inlined!(self, ids => ids.generate_or(|_| Err(())).ok().map(Into::into));
        self.erased().try_word()
    }

    fn generate_word(&self) -> Result<u128, GenerateError> {
        self.erased().generate_word()
    }
}

fn try_fill_piece<S: IdScheme>(
    ids: &dyn ErasedGenerator,
    out: &mut [Id<S>],
) -> Result<usize, Stall> {
    let mut words = [0; PIECE];
    let made = ids.try_fill_words(&mut words[..out.len().min(PIECE)])?;
    out.iter_mut().zip(&words[..made]).for_each(|(id, &word)| *id = id_of(word));
    Ok(made)
}

fn fill_in_pieces<S: IdScheme>(
    ids: &dyn ErasedGenerator,
    out: &mut [Id<S>],
) -> Result<(), FillError> {
    let mut words = [0; PIECE];
    let asked = out.len();
    for (number, piece) in out.chunks_mut(PIECE).enumerate() {
        let failed = ids.fill_words(&mut words[..piece.len()]).err();
        let made = failed.as_ref().map_or(piece.len(), |failed| failed.filled);
        piece.iter_mut().zip(&words[..made]).for_each(|(id, &word)| *id = id_of(word));
        if let Some(failed) = failed {
            return Err(FillError::new(number * PIECE + made, asked, failed.error));
        }
    }
    Ok(())
}
