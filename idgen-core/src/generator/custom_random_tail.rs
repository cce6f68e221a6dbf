//! The generator of ids that end in random bits, for a scheme that is known only at run time.

use core::marker::PhantomData;

use super::queue::Queue;
use super::{ErasedGenerator, Tailed};
use crate::clock::Ticks;
use crate::layout::{Field, Kind, Layout};
use crate::observer::Observer;
use crate::text::Form;
use crate::{FillError, GenerateError, IdScheme, Scheme, Stall, Timebase, Word};

/// Wraps a generator for the placeholder scheme [`AnyWord`], and reports the real scheme instead.
pub(super) struct CustomRandomTail<W: Word, T, O> {
    pub(super) ids: Tailed<AnyWord<W>, T, O>,
    pub(super) scheme: Scheme,
}

/// A placeholder scheme in which every `W` is a valid id. The generator gets its real layout and
/// timebase from the builder, so this type only supplies the width.
pub(super) struct AnyWord<W>(PhantomData<W>);

impl<W: Word> IdScheme for AnyWord<W> {
    type Word = W;
    const NAME: &'static str = "any";
    // No counter can hold a sequence of 64 bits, so the generator gets no code for constant shifts.
    const LAYOUT: Layout = match W::BITS {
        64 => Layout::new(64, &[Field::new(Kind::Sequence, 64)]),
        _ => Layout::new(128, &[Field::new(Kind::Sequence, 64), Field::new(Kind::Random, 64)]),
    };
    const TIMEBASE: Option<Timebase> = None;
    const TEXT: Form = Form::Hex;
}

impl<W: Word, T: Ticks, O: Observer> ErasedGenerator for CustomRandomTail<W, T, O> {
    fn scheme(&self) -> &Scheme {
        &self.scheme
    }

    fn present_tick(&self) -> Option<u64> {
        self.ids.present_tick()
    }

    fn try_fill_words(&self, out: &mut [u128]) -> Result<usize, Stall> {
        self.ids.try_fill_words(out)
    }

    fn fill_words(&self, out: &mut [u128]) -> Result<(), FillError> {
        self.ids.fill_words(out)
    }

    fn waiting_callers(&self) -> Option<&Queue> {
        self.ids.waiting_callers()
    }

    fn try_generate_word(&self) -> Result<u128, Stall> {
        self.ids.try_generate_word()
    }

    fn generate_word(&self) -> Result<u128, GenerateError> {
        self.ids.generate_word()
    }
}
