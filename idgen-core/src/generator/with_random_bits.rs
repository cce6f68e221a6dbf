//! Adds random bits to ids that are unique without them.

use core::convert::identity;

use super::engine::id_of;
use super::{ErasedGenerator, Generator};
use crate::random::{RandomSource, SystemRandom};
use crate::{FillError, GenerateError, Id, Scheme, Stall, Windowed};

/// Wraps a generator and fills the random bits of its ids.
///
/// Unlike [`Tailed`](super::Tailed), it keeps all limits of the wrapped generator: its start, drift
/// and windows, and that it stops in a forked child.
#[derive(Debug)]
pub struct WithRandomBits<G> {
    /// The wrapped generator, which leaves the bits of `mask` at 0.
    ids: G,
    mask: u128,
}

impl<G> WithRandomBits<G> {
    pub(crate) const fn new(ids: G, mask: u128) -> Self {
        Self { ids, mask }
    }

    /// `wrap` converts an integer back to an element of `ids`.
    fn add_bits<I: Copy + Into<u128>>(&self, ids: &mut [I], wrap: impl Fn(u128) -> I) {
        let mut ids = ids.iter_mut();
        SystemRandom.pieces(ids.len(), &mut |piece| {
            for (bits, id) in piece.iter().zip(&mut ids) {
                *id = wrap((*id).into() | bits & self.mask);
            }
        });
    }

    #[inline(always)]
    fn with_bits(&self, id: impl Into<u128>) -> u128 {
        id.into() | SystemRandom.word() & self.mask
    }
}

impl<G: Generator> Generator for WithRandomBits<G> {
    type Scheme = G::Scheme;

    #[inline(always)]
    fn try_generate(&self) -> Result<Id<G::Scheme>, Stall> {
        Ok(id_of(self.with_bits(self.ids.try_generate()?)))
    }

    fn generate(&self) -> Result<Id<G::Scheme>, GenerateError> {
        Ok(id_of(self.with_bits(self.ids.generate()?)))
    }

    fn try_fill(&self, out: &mut [Id<G::Scheme>]) -> Result<usize, Stall> {
        let made = self.ids.try_fill(out)?;
        self.add_bits(&mut out[..made], id_of);
        Ok(made)
    }

    fn fill(&self, out: &mut [Id<G::Scheme>]) -> Result<(), FillError> {
        let filled = self.ids.fill(out);
        let made = filled.err().map_or(out.len(), |failed| failed.filled);
        self.add_bits(&mut out[..made], id_of);
        filled
    }
}

/// Tasks do not join the inner queue, because its threads generate ids without the random bits.
impl<G: ErasedGenerator> ErasedGenerator for WithRandomBits<G> {
    fn scheme(&self) -> &Scheme {
        self.ids.scheme()
    }

    fn try_fill_words(&self, out: &mut [u128]) -> Result<usize, Stall> {
        let made = self.ids.try_fill_words(out)?;
        self.add_bits(&mut out[..made], identity);
        Ok(made)
    }

    fn fill_words(&self, out: &mut [u128]) -> Result<(), FillError> {
        let filled = self.ids.fill_words(out);
        let made = filled.err().map_or(out.len(), |failed| failed.filled);
        self.add_bits(&mut out[..made], identity);
        filled
    }

    fn windowed(&self) -> Option<&dyn Windowed> {
        self.ids.windowed()
    }

    fn try_generate_word(&self) -> Result<u128, Stall> {
        Ok(self.with_bits(self.ids.try_generate_word()?))
    }

    fn generate_word(&self) -> Result<u128, GenerateError> {
        Ok(self.with_bits(self.ids.generate_word()?))
    }
}
