//! The generator of schemes that consist of random bits only.

use core::fmt;
use core::marker::PhantomData;

use super::{ErasedGenerator, Generator};
use crate::random::{RandomSource, SystemRandom};
use crate::{FillError, GenerateError, Id, IdScheme, Scheme, Stall};

/// A generator of purely random ids, such as UUIDv4s.
///
/// Every bit outside the constant fields is random, so the ids are unordered. Any number of threads
/// can share the generator, and no call ever waits.
///
/// Ids are unique only with high probability; see
/// [`collision_probability`](crate::random::collision_probability). With [`SystemRandom`], a forked
/// child does not repeat its parent's ids.
///
/// # Example
/// ```
/// use idgen_core::generator::{Drawn, Generator};
/// # use idgen_core::{IdScheme, Timebase, layout::{Field, Kind, Layout}, text::Form};
/// # struct Token;
/// # impl IdScheme for Token {
/// #     type Word = u128;
/// #     const NAME: &'static str = "token";
/// #     const LAYOUT: Layout = Layout::new(128, &[
/// #         Field::new(Kind::Version(1), 4), Field::new(Kind::Random, 60),
/// #         Field::new(Kind::Random, 64).named("more")]);
/// #     const TIMEBASE: Option<Timebase> = None;
/// #     const TEXT: Form = Form::Hex;
/// # }
/// let ids = Drawn::<Token>::new();
/// assert_ne!(ids.generate()?, ids.generate()?);
/// assert!(ids.generate()?.to_string().starts_with('1'));
/// # Ok::<(), idgen_core::GenerateError>(())
/// ```
#[doc(alias("Random", "RandomGenerator"))]
pub struct Drawn<S, R = SystemRandom> {
    random: R,
    scheme: PhantomData<fn() -> S>,
}

impl<S: IdScheme> Drawn<S> {
    /// Creates a generator that uses the cryptographically secure random source.
    #[must_use]
    pub const fn new() -> Self {
        Self::from(SystemRandom)
    }

    /// Like `new`, but without the compile-time layout check. Generic code needs this in branches
    /// that are compiled for every scheme, but only run for random ones.
    pub(crate) const fn unchecked() -> Self {
        Self { random: SystemRandom, scheme: PhantomData }
    }
}

impl<S: IdScheme> Default for Drawn<S> {
    fn default() -> Self {
        Self::new()
    }
}

impl<S: IdScheme, R> Drawn<S, R> {
    /// Checks that the layout has only constants and random bits.
    const IS_RANDOM: () = {
        let layout = S::LAYOUT;
        let other = layout.tick_bits() + layout.node_bits() + layout.sequence_bits();
        assert!(other == 0, "`Drawn` cannot fill tick, node or sequence bits");
    };

    /// Creates a generator that takes its bits from `random`. This does not compile if the scheme
    /// has a tick, a node id or a sequence.
    #[must_use]
    pub const fn from(random: R) -> Self {
        let () = Self::IS_RANDOM;
        Self { random, scheme: PhantomData }
    }
}

impl<S: IdScheme, R: RandomSource> Drawn<S, R> {
    fn draw_words(&self, out: &mut [u128]) {
        draw_words(&self.random, out, |bits| Id::<S>::of_random(bits).into());
    }
}

impl<S: IdScheme, R: RandomSource> Generator for Drawn<S, R> {
    type Scheme = S;

    #[inline(always)]
    fn try_generate(&self) -> Result<Id<S>, Stall> {
        Ok(Id::of_random(self.random.word()))
    }

    #[inline]
    fn generate(&self) -> Result<Id<S>, GenerateError> {
        Ok(Id::of_random(self.random.word()))
    }

    #[inline]
    fn try_fill(&self, out: &mut [Id<S>]) -> Result<usize, Stall> {
        self.random.fill_ids(out);
        Ok(out.len())
    }

    #[inline]
    fn fill(&self, out: &mut [Id<S>]) -> Result<(), FillError> {
        self.random.fill_ids(out);
        Ok(())
    }
}

impl<S: IdScheme, R: RandomSource> ErasedGenerator for Drawn<S, R> {
    fn scheme(&self) -> &Scheme {
        const { &Scheme::of::<S>() }
    }

    fn try_fill_words(&self, out: &mut [u128]) -> Result<usize, Stall> {
        self.draw_words(out);
        Ok(out.len())
    }

    fn fill_words(&self, out: &mut [u128]) -> Result<(), FillError> {
        self.draw_words(out);
        Ok(())
    }

    fn try_generate_word(&self) -> Result<u128, Stall> {
        self.try_generate().map(Into::into)
    }

    fn generate_word(&self) -> Result<u128, GenerateError> {
        self.generate().map(Into::into)
    }
}

impl<S: IdScheme, R> fmt::Debug for Drawn<S, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Drawn").field("scheme", &S::NAME).finish_non_exhaustive()
    }
}

/// Like [`Drawn`], for a scheme that is known only at run time.
pub(crate) struct CustomRandom {
    /// The bits of an id that are random, and the values of all others.
    mask: u128,
    constants: u128,
    scheme: Scheme,
}

impl CustomRandom {
    pub(crate) const fn new(scheme: Scheme) -> Self {
        Self { mask: scheme.layout.payload_mask(), constants: scheme.layout.stamp(0), scheme }
    }

    const fn stamp(&self, bits: u128) -> u128 {
        bits & self.mask | self.constants
    }
}

impl ErasedGenerator for CustomRandom {
    fn scheme(&self) -> &Scheme {
        &self.scheme
    }

    fn try_fill_words(&self, out: &mut [u128]) -> Result<usize, Stall> {
        draw_words(&SystemRandom, out, |bits| self.stamp(bits));
        Ok(out.len())
    }

    fn fill_words(&self, out: &mut [u128]) -> Result<(), FillError> {
        draw_words(&SystemRandom, out, |bits| self.stamp(bits));
        Ok(())
    }

    fn try_generate_word(&self) -> Result<u128, Stall> {
        Ok(self.stamp(SystemRandom.word()))
    }
}

/// Fills `out` with random bits, in which `stamp` sets the constant fields.
fn draw_words(random: &impl RandomSource, out: &mut [u128], stamp: impl Fn(u128) -> u128) {
    // Work in chunks, so that the random bits are still in the L1 cache when the constant fields are
    // set.
    for piece in out.chunks_mut(1_024) {
        random.fill(piece);
        piece.iter_mut().for_each(|word| *word = stamp(*word));
    }
}
