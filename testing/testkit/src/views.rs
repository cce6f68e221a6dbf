//! A wrapper that hides a generator's random bits, which could otherwise mask a repeated tick and
//! sequence number.

use idgen_core::generator::{AnyGenerator, ErasedGenerator};
use idgen_core::layout::Layout;
use idgen_core::{FillError, GenerateError, Scheme, Stall};

/// A generator whose random bits are all 0.
pub(crate) struct WithoutPayload {
    ids: AnyGenerator,
    kept: u128,
}

impl WithoutPayload {
    pub(crate) const fn new(ids: AnyGenerator, line: &Layout) -> Self {
        Self { ids, kept: !line.payload_mask() }
    }

    fn clear(&self, words: &mut [u128]) {
        words.iter_mut().for_each(|word| *word &= self.kept);
    }
}

impl ErasedGenerator for WithoutPayload {
    fn scheme(&self) -> &Scheme {
        self.ids.scheme()
    }

    fn try_fill_words(&self, out: &mut [u128]) -> Result<usize, Stall> {
        self.ids.try_fill_words(out).inspect(|&made| self.clear(&mut out[..made]))
    }

    fn fill_words(&self, out: &mut [u128]) -> Result<(), FillError> {
        let filled = self.ids.fill_words(out);
        let made = filled.err().map_or(out.len(), |failed| failed.filled);
        self.clear(&mut out[..made]);
        filled
    }

    fn try_generate_word(&self) -> Result<u128, Stall> {
        Ok(self.ids.try_generate_word()? & self.kept)
    }

    fn generate_word(&self) -> Result<u128, GenerateError> {
        Ok(self.ids.generate_word()? & self.kept)
    }
}
