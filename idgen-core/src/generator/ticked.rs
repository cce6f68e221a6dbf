//! Generates ids for schemes in which the tick and the sequence together exceed 64 bits.

use core::fmt;

use super::engine::{Engine, TickShifts, id_of};
use super::{DefaultTicks, ErasedGenerator, Generator};
use crate::clock::Ticks;
use crate::layout::{Dressing, Layout};
use crate::observer::{Observer, Silent};
use crate::{
    FillError, GenerateError, Id, IdScheme, Line, Scheme, Stall, Timebase, Windowed, Word,
};

/// A generator that uses one tick per call, for schemes with very short ticks.
///
/// A single id takes a whole tick and has sequence number 0. A batch uses the full sequence of each
/// tick that it takes.
///
/// The ids are strictly increasing across all threads, with the same guarantees as those of
/// [`Shared`](super::Shared).
///
/// This generator suits schemes with very short ticks, such as nanoseconds. A call takes longer
/// than such a tick, so using a whole tick for one id does not limit the rate.
///
/// [`Builder::ticked`](super::Builder::ticked) builds this generator.
///
/// # Example
/// This example uses a fixed node id. Nothing stops a second generator from using the same one and
/// issuing duplicate ids, so applications should use `idgen::Ids`, which leases its node id.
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
#[doc(alias = "TickPerCall")]
pub struct Ticked<S: IdScheme, T = DefaultTicks, O = Silent> {
    pub(super) engine: Engine<S::Word, T, O>,
    /// Shifts a sequence number to its place in the layout. A batch makes each id by ORing the
    /// shifted number with the tick's first id.
    pub(super) sequence: Dressing<S::Word>,
}

impl<S: IdScheme, T: Ticks, O: Observer> Ticked<S, T, O> {
    /// Number of ids in a tick.
    const IDS_PER_TICK: usize = ids_per_tick_of(&S::LAYOUT);

    /// Returns the counter behind this generator. Use it to grant or revoke windows, the ranges of
    /// ticks that the generator may issue.
    #[must_use]
    pub fn line(&self) -> &Line<T, O> {
        &self.engine.line
    }

    fn try_fill_as<I>(&self, out: &mut [I], wrap: impl Fn(Id<S>) -> I) -> Result<usize, Stall> {
        try_fill(&self.engine, &self.sequence, Self::IDS_PER_TICK, out, |word| {
            wrap(Id::completed(word))
        })
    }
}

impl<S: IdScheme, T: Ticks, O: Observer> Generator for Ticked<S, T, O> {
    type Scheme = S;

    #[inline(always)]
    fn try_generate(&self) -> Result<Id<S>, Stall> {
        match take(self.line(), S::TIMEBASE) {
            Ok(position) => Ok(Id::completed(self.engine.pack::<TickShifts<S>>(position))),
            Err(stall) => Err(stall),
        }
    }

    #[inline(always)]
    fn generate(&self) -> Result<Id<S>, GenerateError> {
        match take(self.line(), S::TIMEBASE) {
            Ok(position) => Ok(Id::completed(self.engine.pack::<TickShifts<S>>(position))),
            Err(stall) => self.engine.wait_for_one(
                stall,
                |words| self.try_fill_words(words),
                || self.try_generate(),
                id_of,
            ),
        }
    }

    #[inline]
    fn try_fill(&self, out: &mut [Id<S>]) -> Result<usize, Stall> {
        self.try_fill_as(out, |id| id)
    }

    #[inline]
    fn fill(&self, out: &mut [Id<S>]) -> Result<(), FillError> {
        let words = |words: &mut [u128]| self.try_fill_words(words);
        self.engine.fill(words, out, id_of, |rest| self.try_fill_as(rest, |id| id))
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
        self.engine.fill_words(out, |rest| self.try_fill_as(rest, Into::into))
    }

    #[cfg(feature = "std")]
    fn waiting_callers(&self) -> Option<&super::queue::Queue> {
        Some(&self.engine.queue)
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

/// Like [`Ticked`], for a scheme that is known only at run time.
#[cfg(feature = "alloc")]
pub(super) struct CustomTicked<T, O> {
    pub(super) engine: Engine<u128, T, O>,
    pub(super) sequence: Dressing<u128>,
    pub(super) ids_per_tick: usize,
    pub(super) scheme: Scheme,
}

#[cfg(feature = "alloc")]
impl<T: Ticks, O: Observer> ErasedGenerator for CustomTicked<T, O> {
    fn scheme(&self) -> &Scheme {
        &self.scheme
    }

    fn try_fill_words(&self, out: &mut [u128]) -> Result<usize, Stall> {
        try_fill(&self.engine, &self.sequence, self.ids_per_tick, out, |word| word)
    }

    fn fill_words(&self, out: &mut [u128]) -> Result<(), FillError> {
        self.engine.fill_words(out, |rest| self.try_fill_words(rest))
    }

    #[cfg(feature = "std")]
    fn waiting_callers(&self) -> Option<&super::queue::Queue> {
        Some(&self.engine.queue)
    }

    fn windowed(&self) -> Option<&dyn Windowed> {
        Some(&self.engine.line)
    }

    #[inline]
    fn try_generate_word(&self) -> Result<u128, Stall> {
        take(&self.engine.line, None).map(|tick| self.engine.packer.dress(tick))
    }

    fn generate_word(&self) -> Result<u128, GenerateError> {
        let attempt = || self.try_generate_word();
        attempt().or_else(|stall| {
            self.engine.wait_for_one(
                stall,
                |words| self.try_fill_words(words),
                attempt,
                |word| word,
            )
        })
    }
}

/// The number of ids in a tick of this layout, up to `usize::MAX`.
pub(super) const fn ids_per_tick_of(layout: &Layout) -> usize {
    match 1_usize.checked_shl(layout.sequence_bits()) {
        Some(count) => count,
        None => usize::MAX,
    }
}

/// Claims the next tick.
///
/// If the clock is read for every id, it has usually advanced since the previous id, and
/// `take_of_new_tick` is optimised for that case. If the tick is cached, plain `take` is used.
#[inline(always)]
fn take<T: Ticks, O: Observer>(
    line: &Line<T, O>,
    timebase: Option<Timebase>,
) -> Result<u64, Stall> {
    if line.ticks().is_kept() { line.take_for(timebase) } else { line.take_of_new_tick() }
}

/// Fills the front of `out` from one reservation of whole ticks.
#[inline(always)]
fn try_fill<W: Word, T: Ticks, O: Observer, I>(
    engine: &Engine<W, T, O>,
    sequence: &Dressing<W>,
    ids_per_tick: usize,
    out: &mut [I],
    wrap: impl Fn(W) -> I,
) -> Result<usize, Stall> {
    if out.is_empty() {
        return Ok(0);
    }

    let run = engine.line.reserve(out.len().div_ceil(ids_per_tick) as u64)?;
    let mut filled = 0;
    for (tick, ids) in (run.start..run.end).zip(out.chunks_mut(ids_per_tick)) {
        let first = engine.packer.dress(tick);
        sequence.dress_run(0, ids, |sequence| wrap(first | sequence));
        filled += ids.len();
    }
    Ok(filled)
}
