//! Shows a generator to a check in the form that the check needs.

use core::marker::PhantomData;

use idgen_core::generator::{AnyGenerator, ErasedGenerator, Generator};
use idgen_core::layout::Layout;
use idgen_core::{FillError, GenerateError, Id, IdScheme, Scheme, Stall, Word};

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

/// A generator of words as a generator of `Id<S>`. It panics if a word is no id of the scheme.
pub(crate) struct AsType<S>(AnyGenerator, PhantomData<fn() -> S>);

impl<S: IdScheme> AsType<S> {
    pub(crate) const fn new(ids: AnyGenerator) -> Self {
        Self(ids, PhantomData)
    }

    fn id(word: u128) -> Id<S> {
        let id = S::Word::from_u128(word).and_then(|word| Id::from_word(word).ok());
        id.unwrap_or_else(|| panic!("{word} is not a {} id", S::NAME))
    }

    fn copy(words: &[u128], out: &mut [Id<S>]) {
        out.iter_mut().zip(words).for_each(|(id, &word)| *id = Self::id(word));
    }
}

impl<S: IdScheme> Generator for AsType<S> {
    type Scheme = S;

    fn try_generate(&self) -> Result<Id<S>, Stall> {
        self.0.try_generate_word().map(Self::id)
    }

    fn generate(&self) -> Result<Id<S>, GenerateError> {
        self.0.generate_word().map(Self::id)
    }

    fn try_fill(&self, out: &mut [Id<S>]) -> Result<usize, Stall> {
        let mut words = vec![0; out.len()];
        self.0.try_fill_words(&mut words).inspect(|&made| Self::copy(&words[..made], out))
    }

    fn fill(&self, out: &mut [Id<S>]) -> Result<(), FillError> {
        let mut words = vec![0; out.len()];
        let filled = self.0.fill_words(&mut words);
        Self::copy(&words[..filled.err().map_or(out.len(), |failed| failed.filled)], out);
        filled
    }
}
