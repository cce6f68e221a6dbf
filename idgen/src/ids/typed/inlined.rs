//! `Inlined<S>`: the generator of an `Ids<S>`, as a type that the compiler can inline.
//!
//! **Invariant:** this module builds no generator. It takes the one that an `AnyIds` would get out of its
//! trait object. If that one has another type than the layout suggests, it stays behind the trait object.
//! So a wrong guess costs speed, and changes no id.

use idgen_core::blueprint::Method;
use idgen_core::clock::{SystemClock, Timeless};
use idgen_core::generator::queue::Queue;
use idgen_core::generator::{
    AnyGenerator, Drawn, ErasedGenerator, Generator, Shared, SharedMonotonic, Tailed, Ticked,
    WithRandomBits,
};
use idgen_core::hint::cold_path;
use idgen_core::layout::Kind;
use idgen_core::{FillError, GenerateError, Id, IdScheme, Scheme, Stall, Windowed, Word};

use crate::ids::backend::Backend;
#[cfg(feature = "lamport")]
use crate::ids::random_node::RandomNode;

/// A generator that makes only integers converts a batch in pieces of this many ids.
const PIECE: usize = 256;

#[repr(u8)] // otherwise the tag hides in a 128-bit field, which is slow to compare
pub(in crate::ids) enum Inlined<S: IdScheme> {
    Shared(Shared<S>),
    Ticked(Ticked<S>),
    SharedEvents(Shared<S, Timeless<SystemClock>>),
    TickedEvents(Ticked<S, Timeless<SystemClock>>),
    SharedWithBits(WithRandomBits<Shared<S>>),
    TickedWithBits(WithRandomBits<Ticked<S>>),
    Tailed(Tailed<S>),
    Monotonic(SharedMonotonic<S>),
    Drawn(Drawn<S>),
    #[cfg(feature = "lamport")]
    RandomNode(RandomNode),
    /// The generator of `for_test`, or one that `Guess` has missed.
    Erased(Box<dyn ErasedGenerator>),
}

/// The variant of `Inlined` that a scheme is likely to get. A program has the code of no other.
enum Guess {
    Shared,
    Ticked,
    SharedEvents,
    TickedEvents,
    SharedWithBits,
    TickedWithBits,
    Tailed,
    Monotonic,
    Drawn,
    /// `Hlc` has a `RandomNode`, or with a lease a `Shared`.
    Hybrid,
    /// UUIDs of versions 1 and 6 have a `Tailed`, or with a node id a `Shared`.
    Gregorian,
}

impl Guess {
    const fn of<S: IdScheme>() -> Self {
        let is_wide = S::LAYOUT.tick_bits() + S::LAYOUT.sequence_bits() > u64::BITS;
        let has_random_bits = S::LAYOUT.first_of(&[Kind::Random]).is_some();

        // The standards of a few built-in schemes ask for another generator than their layouts get.
        match (S::NAME.as_bytes(), Method::of(&Scheme::of::<S>())) {
            (b"uuid-v1" | b"uuid-v6", _) => Self::Gregorian,
            (b"ulid", Ok(Method::Tailed)) => Self::Monotonic,
            (b"hlc", Ok(Method::Shared)) => Self::Hybrid,
            (_, Ok(Method::Drawn)) => Self::Drawn,
            (_, Ok(Method::Tailed)) => Self::Tailed,
            (_, Ok(Method::Timeless)) if is_wide => Self::TickedEvents,
            (_, Ok(Method::Timeless)) => Self::SharedEvents,
            _ if has_random_bits && is_wide => Self::TickedWithBits,
            _ if has_random_bits => Self::SharedWithBits,
            _ if is_wide => Self::Ticked,
            _ => Self::Shared,
        }
    }

    const fn can_have_lease(&self) -> bool {
        !matches!(self, Self::Tailed | Self::Monotonic | Self::Drawn)
    }

    const fn can_lack_lease(&self) -> bool {
        !self.can_have_lease() || matches!(self, Self::Hybrid | Self::Gregorian)
    }
}

/// Whether the scheme's guess matches the pattern. It is a constant, so a branch that it rules out is
/// not compiled.
macro_rules! guessed {
    ($guess:pat) => {
        const { matches!(Guess::of::<S>(), $guess) }
    };
}

/// Returns from the calling function if the generator has a guessed type: with `$typed` for a generator of
/// `Id<S>`, or with `$erased` for one that makes only integers. If a guess has two types, the usual one
/// comes first.
///
/// This is a chain of `if`, because the compiler ignores `cold_path` in a `match` with guards.
macro_rules! return_if_guessed {
    ($inlined:expr, $ids:ident => $typed:expr, $words:ident => $erased:expr) => {
        #[cfg(feature = "lamport")]
        return_if_guessed!($inlined, $words => $erased; RandomNode if Guess::Hybrid);
        return_if_guessed!($inlined, $ids => $typed;
            Tailed if Guess::Tailed | Guess::Gregorian,
            Monotonic if Guess::Monotonic,
            Drawn if Guess::Drawn,
            Shared if Guess::Shared | Guess::Hybrid | Guess::Gregorian,
            Ticked if Guess::Ticked,
            SharedEvents if Guess::SharedEvents,
            TickedEvents if Guess::TickedEvents,
            SharedWithBits if Guess::SharedWithBits,
            TickedWithBits if Guess::TickedWithBits
        );
    };
    ($inlined:expr, $ids:ident => $result:expr; $($Variant:ident if $guess:pat),*) => {$(
        if guessed!($guess) {
            if let Inlined::$Variant($ids) = $inlined {
                return $result;
            }
            cold_path();
        }
    )*};
}

impl<S: IdScheme> From<AnyGenerator> for Inlined<S> {
    fn from(mut ids: AnyGenerator) -> Self {
        macro_rules! try_as {
            ($Variant:ident if $guess:pat) => {
                if guessed!($guess) {
                    ids = match ids.downcast() {
                        Ok(ids) => return Self::$Variant(ids),
                        Err(ids) => ids,
                    };
                }
            };
        }

        try_as!(Shared if Guess::Shared | Guess::Hybrid | Guess::Gregorian);
        try_as!(Ticked if Guess::Ticked);
        try_as!(SharedEvents if Guess::SharedEvents);
        try_as!(TickedEvents if Guess::TickedEvents);
        try_as!(SharedWithBits if Guess::SharedWithBits);
        try_as!(TickedWithBits if Guess::TickedWithBits);
        try_as!(Tailed if Guess::Tailed | Guess::Gregorian);
        try_as!(Monotonic if Guess::Monotonic);
        try_as!(Drawn if Guess::Drawn);
        #[cfg(feature = "lamport")]
        try_as!(RandomNode if Guess::Hybrid);

        Self::Erased(ids.into_box())
    }
}

impl<S: IdScheme> Inlined<S> {
    /// One attempt, which wakes no lease. It also returns `None` if the handle is not of the guessed kind,
    /// as in a test. The caller's loop then has no call whose result would mix with the inlined one.
    #[inline(always)]
    pub(super) fn at_once(backend: &Backend<Self>) -> Option<Id<S>> {
        if const { Guess::of::<S>().can_lack_lease() } {
            if let Backend::Unleased { generator, .. } = backend {
                return generator.try_if_guessed();
            }
            cold_path();
        }
        if const { Guess::of::<S>().can_have_lease() } {
            if let Backend::Leased(leased) = backend {
                return leased.generator().try_if_guessed();
            }
            cold_path();
        }
        None
    }

    #[inline(always)]
    fn try_if_guessed(&self) -> Option<Id<S>> {
        return_if_guessed!(
            self,
            ids => ids.generate_or(|_| Err(())).ok(),
            words => words.try_word().map(typed)
        );
        None
    }

    #[inline]
    fn unguessed(&self) -> &dyn ErasedGenerator {
        match self {
            Self::Erased(ids) => &**ids,
            _ => unreachable!("a generator has the guessed type, or is erased"),
        }
    }

    #[inline]
    fn erased(&self) -> &dyn ErasedGenerator {
        return_if_guessed!(self, ids => ids, words => words);
        self.unguessed()
    }
}

impl<S: IdScheme> Generator for Inlined<S> {
    type Scheme = S;

    fn try_generate(&self) -> Result<Id<S>, Stall> {
        self.try_generate_word().map(typed)
    }

    fn generate(&self) -> Result<Id<S>, GenerateError> {
        self.generate_word().map(typed)
    }

    #[inline]
    fn try_fill(&self, out: &mut [Id<S>]) -> Result<usize, Stall> {
        return_if_guessed!(self, ids => ids.try_fill(out), words => try_fill_piece(words, out));
        try_fill_piece(self.unguessed(), out)
    }

    #[inline]
    fn fill(&self, out: &mut [Id<S>]) -> Result<(), FillError> {
        return_if_guessed!(self, ids => ids.fill(out), words => fill_in_pieces(words, out));
        fill_in_pieces(self.unguessed(), out)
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

    fn generate_word(&self) -> Result<u128, GenerateError> {
        self.erased().generate_word()
    }
}

#[inline(always)]
pub(super) fn typed<S: IdScheme>(word: u128) -> Id<S> {
    match S::Word::from_u128(word).map(Id::from_word) {
        Some(Ok(id)) => id,
        _ => unreachable!("a generator makes only ids of its scheme"),
    }
}

fn try_fill_piece<S: IdScheme>(
    ids: &dyn ErasedGenerator,
    out: &mut [Id<S>],
) -> Result<usize, Stall> {
    let mut words = [0; PIECE];
    let made = ids.try_fill_words(&mut words[..out.len().min(PIECE)])?;
    out.iter_mut().zip(&words[..made]).for_each(|(id, &word)| *id = typed(word));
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
        piece.iter_mut().zip(&words[..made]).for_each(|(id, &word)| *id = typed(word));
        if let Some(failed) = failed {
            return Err(FillError::new(number * PIECE + made, asked, failed.error));
        }
    }
    Ok(())
}

#[cfg(test)]
#[cfg(feature = "all-schemes")]
mod tests;
