//! Adds random bits to ids that are unique without them.

use super::{AnyGenerator, ErasedGenerator};
use crate::random::{RandomSource, SystemRandom};
use crate::{FillError, GenerateError, Scheme, Stall, Windowed};

/// Unlike [`Tailed`](super::Tailed), this generator keeps all limits of the one that it wraps: its
/// start, its drift, its windows, and its stop in a forked child.
pub(crate) struct WithRandomBits {
    /// Leaves the bits of `mask` 0.
    ids: AnyGenerator,
    mask: u128,
}

impl WithRandomBits {
    pub(crate) const fn new(ids: AnyGenerator, mask: u128) -> Self {
        Self { ids, mask }
    }

    fn add_bits(&self, words: &mut [u128]) {
        let mut words = words.iter_mut();
        SystemRandom.pieces(words.len(), &mut |piece| {
            piece.iter().zip(&mut words).for_each(|(bits, word)| *word |= bits & self.mask);
        });
    }
}

/// Tasks do not join the inner queue, because its threads make ids without the random bits.
impl ErasedGenerator for WithRandomBits {
    fn scheme(&self) -> &Scheme {
        self.ids.scheme()
    }

    fn try_fill_words(&self, out: &mut [u128]) -> Result<usize, Stall> {
        let made = self.ids.try_fill_words(out)?;
        self.add_bits(&mut out[..made]);
        Ok(made)
    }

    fn fill_words(&self, out: &mut [u128]) -> Result<(), FillError> {
        let filled = self.ids.fill_words(out);
        let made = filled.err().map_or(out.len(), |failed| failed.filled);
        self.add_bits(&mut out[..made]);
        filled
    }

    fn windowed(&self) -> Option<&dyn Windowed> {
        self.ids.windowed()
    }

    fn try_generate_word(&self) -> Result<u128, Stall> {
        Ok(self.ids.try_generate_word()? | SystemRandom.word() & self.mask)
    }

    fn generate_word(&self) -> Result<u128, GenerateError> {
        Ok(self.ids.generate_word()? | SystemRandom.word() & self.mask)
    }
}
