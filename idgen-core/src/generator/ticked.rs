//! Generates ids for schemes in which the tick and the sequence together exceed 64 bits.

use core::fmt;

use super::engine::{Engine, OfTicks};
use super::{DefaultTicks, ErasedGenerator, Generator};
use crate::clock::Ticks;
use crate::layout::Dressing;
use crate::observer::{Observer, Silent};
use crate::{FillError, GenerateError, Id, IdScheme, Line, Scheme, Stall, Windowed};

/// A generator that starts a new tick for each call. A single id takes one tick and has the
/// sequence 0. A batch uses the whole sequence of each tick that it takes.
///
/// The ids are in strict order over all threads, with the same guarantees as those of
/// [`Shared`](super::Shared).
///
/// This generator suits schemes with very short ticks, such as nanoseconds. A call takes longer
/// than such a tick, so using a whole tick for one id does not limit the rate.
///
/// [`Builder::ticked`](super::Builder::ticked) makes this generator.
///
/// # Example
/// ```
/// use idgen_core::generator::{Builder, Generator};
/// # use idgen_core::{IdScheme, Timebase, UnixTime, layout::{Field, Kind, Layout}, text::Form};
/// # use core::time::Duration;
/// # struct Nano;
/// # impl IdScheme for Nano {
/// #     type Word = u128;
/// #     const NAME: &'static str = "nano";
/// #     const LAYOUT: Layout = Layout::new(128, &[
/// #         Field::new(Kind::Tick, 64), Field::new(Kind::Node, 48),
/// #         Field::new(Kind::Sequence, 16)]);
/// #     const TIMEBASE: Option<Timebase> =
/// #         Some(Timebase::new(UnixTime::EPOCH, Duration::from_nanos(1)));
/// #     const TEXT: Form = Form::Hex;
/// # }
/// let ids = Builder::<Nano>::new().node(7).ticked()?;
/// let (one, other) = (ids.generate()?, ids.generate()?);
/// assert!(one.tick() < other.tick() && one.sequence() == 0);
/// let batch = ids.generate_batch(1_000)?;
/// assert_eq!((batch[0].tick(), batch[999].sequence()), (batch[999].tick(), 999));
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
pub struct Ticked<S: IdScheme, T = DefaultTicks, O = Silent> {
    pub(super) engine: Engine<S::Word, T, O>,
    /// Shifts a sequence number to its place in the layout. A batch makes each id by ORing the
    /// shifted number with the tick's first id.
    pub(super) sequence: Dressing<S::Word>,
}

impl<S: IdScheme, T: Ticks, O: Observer> Ticked<S, T, O> {
    /// Number of ids in a tick.
    const IN_A_TICK: usize = match 1_usize.checked_shl(S::LAYOUT.sequence_bits()) {
        Some(count) => count,
        None => usize::MAX,
    };

    /// The counter behind this generator. Use it to grant or revoke windows, the ranges of ticks
    /// that the generator may issue.
    #[must_use]
    pub fn line(&self) -> &Line<T, O> {
        &self.engine.line
    }

    /// Claims the next tick.
    ///
    /// If the clock is read for every id, it has usually advanced since the previous id, and
    /// `take_of_new_tick` is optimised for that case. If the tick is cached, plain `take` is used.
    #[inline(always)]
    fn take(&self) -> Result<u64, Stall> {
        let line = &self.engine.line;
        if line.ticks().is_kept() { line.take() } else { line.take_of_new_tick() }
    }

    fn try_fill_as<I>(&self, out: &mut [I], wrap: impl Fn(Id<S>) -> I) -> Result<usize, Stall> {
        if out.is_empty() {
            return Ok(0);
        }
        let run = self.engine.line.reserve(out.len().div_ceil(Self::IN_A_TICK) as u64)?;
        let mut filled = 0;
        for (tick, ids) in (run.start..run.end).zip(out.chunks_mut(Self::IN_A_TICK)) {
            let first = self.engine.dressing.dress(tick);
            self.sequence.dress_run(0, ids, |sequence| wrap(Id::dressed(first | sequence)));
            filled += ids.len();
        }
        Ok(filled)
    }
}

impl<S: IdScheme, T: Ticks, O: Observer> Generator for Ticked<S, T, O> {
    type Scheme = S;

    #[inline(always)]
    fn try_generate(&self) -> Result<Id<S>, Stall> {
        match self.take() {
            Ok(position) => Ok(Id::dressed(self.engine.dress::<OfTicks<S>>(position))),
            Err(stall) => Err(stall),
        }
    }

    #[inline(always)]
    fn generate(&self) -> Result<Id<S>, GenerateError> {
        match self.take() {
            Ok(position) => Ok(Id::dressed(self.engine.dress::<OfTicks<S>>(position))),
            Err(stall) => self.engine.until(stall, || self.try_generate()),
        }
    }

    #[inline]
    fn try_fill(&self, out: &mut [Id<S>]) -> Result<usize, Stall> {
        self.try_fill_as(out, |id| id)
    }

    #[inline]
    fn fill(&self, out: &mut [Id<S>]) -> Result<(), FillError> {
        self.engine.fill(out, |rest| self.try_fill_as(rest, |id| id))
    }
}

impl<S: IdScheme, T: Ticks, O: Observer> ErasedGenerator for Ticked<S, T, O> {
    fn scheme(&self) -> &Scheme {
        const { &Scheme::of::<S>() }
    }

    fn try_fill_words(&self, out: &mut [u128]) -> Result<usize, Stall> {
        self.try_fill_as(out, Into::into)
    }

    fn fill_words(&self, out: &mut [u128]) -> Result<(), FillError> {
        self.engine.fill(out, |rest| self.try_fill_as(rest, Into::into))
    }

    fn windowed(&self) -> Option<&dyn Windowed> {
        Some(self.line())
    }

    #[inline]
    fn try_generate_word(&self) -> Result<u128, Stall> {
        self.try_generate().map(Into::into)
    }

    fn generate_word(&self) -> Result<u128, GenerateError> {
        self.generate().map(Into::into)
    }
}

impl<S: IdScheme, T, O> fmt::Debug for Ticked<S, T, O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Ticked").field("scheme", &S::NAME).finish_non_exhaustive()
    }
}
