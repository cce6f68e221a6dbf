//! The generator of schemes that end in random bits: each id has a tick, a sequence and new random
//! bits.

use core::fmt;

use super::engine::{Engine, LineShifts, id_of};
use super::{DefaultTicks, ErasedGenerator, Generator};
use crate::clock::Ticks;
use crate::observer::{Observer, Silent};
use crate::random::{RandomSource, Seeded, SystemRandom, word_after};
use crate::{FillError, GenerateError, Id, IdScheme, Scheme, Stall, Word};

/// A generator for ids with a random suffix, such as UUIDv7s. Each id consists of a tick, a
/// sequence number and fresh random bits.
///
/// The generator is lock-free, and its ids are strictly increasing across all threads, like those
/// of [`Shared`](super::Shared).
///
/// Two things make collisions between independent generators unlikely. One is the random bits. The
/// other is that in each tick the sequence starts at a random value.
///
/// To compute the probability that two ids of one tick are equal, call
/// [`collision_probability`](crate::random::collision_probability) with `bits` = random bits +
/// sequence bits − 1. One bit is subtracted because the sequence always starts in the lower half of
/// its range.
///
/// Because of the random bits, the generator needs no window and no node id. By default it starts
/// at once, can run ahead of the clock without limit, and keeps working in a forked child.
///
/// [`Builder::tailed`](super::Builder::tailed) builds this generator.
///
/// # Example
/// ```
/// use idgen_core::generator::{Builder, Generator};
/// # use idgen_core::{IdScheme, Timebase, UnixTime, layout::{Field, Kind, Layout}, text::Form};
/// # use core::time::Duration;
/// # struct Event;
/// # impl IdScheme for Event {
/// #     type Word = u128;
/// #     const NAME: &'static str = "event";
/// #     const LAYOUT: Layout = Layout::new(128, &[
/// #         Field::new(Kind::Tick, 48), Field::new(Kind::Random, 16),
/// #         Field::new(Kind::Random, 64).named("more")]);
/// #     const TIMEBASE: Option<Timebase> =
/// #         Some(Timebase::new(UnixTime::EPOCH, Duration::from_millis(1)));
/// #     const TEXT: Form = Form::Hex;
/// # }
/// // Use the first 16 of the random bits as a sequence.
/// let finer = "tick=48:sequence=16:random=64".parse()?;
/// let ids = Builder::<Event>::new().refined(finer).tailed()?;
/// assert!(ids.generate()? < ids.generate()?);
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
#[doc(alias = "RandomSuffix")]
pub struct Tailed<S: IdScheme, T = DefaultTicks, O = Silent, R = SystemRandom> {
    pub(super) engine: Engine<S::Word, Seeded<T>, O>,
    pub(super) random: R,
    /// The bits of an id that are random.
    pub(super) mask: u128,
    /// Whether the generator was built without a window. If so, it keeps issuing ids in the child
    /// of a fork.
    pub(super) unbounded: bool,
}

impl<S: IdScheme, T: Ticks, O: Observer, R: RandomSource> Tailed<S, T, O, R> {
    #[inline(always)]
    fn with_random_bits(&self, word: S::Word, bits: u128) -> Id<S> {
        // The mask has the id's width, so the conversion always succeeds.
        Id::completed(word | S::Word::from_u128(bits & self.mask).unwrap_or_default())
    }

    /// The id of a position, with new random bits.
    #[inline(always)]
    fn id_at(&self, position: u64) -> Id<S> {
        let ticks = self.engine.line.ticks();
        // If the tick source has just checked for a restored snapshot, the random source can skip
        // that check. And if all random bits are in the low 64, half a random word is enough.
        let bits = if ticks.looks_for_restore() && self.mask >> 64 == 0 {
            self.random.half_after_look()
        } else {
            word_after(ticks, &self.random)
        };
        self.with_random_bits(self.engine.pack::<LineShifts<S>>(position), bits)
    }

    /// Calls `attempt` again if `stall` was caused by a fork. Returns any other stall unchanged.
    ///
    /// A fork removes the generator's window (its range of allowed ticks) in the child, so the
    /// child's first call stalls. By default the window is unlimited, and this function restores it
    /// and retries. A window that the caller set is not restored.
    #[cold]
    fn after_fork<X>(
        &self,
        stall: Stall,
        attempt: impl FnOnce() -> Result<X, Stall>,
    ) -> Result<X, Stall> {
        match stall {
            Stall::WindowEnded { end: 0, .. } if self.unbounded => {
                self.engine.line.ticks().reseed(&self.random);
                self.engine.line.restore();
                attempt()
            }
            stall => Err(stall),
        }
    }

    /// The slow path of `try_generate`: retries once if the stall was caused by a fork.
    #[cold]
    #[inline(never)]
    fn try_again(&self, stall: Stall) -> Result<Id<S>, Stall> {
        let word = self.after_fork(stall, || self.engine.try_word())?;
        Ok(self.with_random_bits(word, self.random.word()))
    }

    /// The slow path of `generate`: like `try_again`, and then waits in the queue.
    #[cold]
    #[inline(never)]
    fn generate_again(&self, stall: Stall) -> Result<Id<S>, GenerateError> {
        match self.try_again(stall) {
            Ok(id) => Ok(id),
            Err(stall) => self.engine.wait_for_one(
                stall,
                |words| self.try_fill_words(words),
                || self.try_generate(),
                id_of,
            ),
        }
    }

    #[inline]
    fn try_fill_as<I>(&self, out: &mut [I], wrap: impl Fn(Id<S>) -> I) -> Result<usize, Stall> {
        let mut words = [S::Word::default(); 64];
        let mut bits = [0; 64];
        let most = out.len().min(words.len());
        let words = &mut words[..most];

        let len = match self.engine.try_fill(words, |word| word) {
            Ok(len) => len,
            Err(stall) => self.after_fork(stall, || self.engine.try_fill(words, |word| word))?,
        };

        self.random.fill(&mut bits[..len]);
        for ((slot, word), bits) in out.iter_mut().zip(&words[..len]).zip(bits) {
            *slot = wrap(self.with_random_bits(*word, bits));
        }
        Ok(len)
    }
}

impl<S: IdScheme, T: Ticks, O: Observer, R: RandomSource> Generator for Tailed<S, T, O, R> {
    type Scheme = S;

    #[inline(always)]
    fn try_generate(&self) -> Result<Id<S>, Stall> {
        match self.engine.line.take_for(S::TIMEBASE) {
            Ok(position) => Ok(self.id_at(position)),
            Err(stall) => self.try_again(stall),
        }
    }

    #[inline(always)]
    fn generate_or<E>(
        &self,
        otherwise: impl FnOnce(Stall) -> Result<Id<S>, E>,
    ) -> Result<Id<S>, E> {
        match self.engine.line.take_for(S::TIMEBASE) {
            Ok(position) => Ok(self.id_at(position)),
            Err(stall) => self.try_again(stall).or_else(otherwise),
        }
    }

    #[inline(always)]
    fn generate(&self) -> Result<Id<S>, GenerateError> {
        match self.engine.line.take_for(S::TIMEBASE) {
            Ok(position) => Ok(self.id_at(position)),
            Err(stall) => self.generate_again(stall),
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

impl<S: IdScheme, T: Ticks, O: Observer, R: RandomSource> ErasedGenerator for Tailed<S, T, O, R> {
    fn scheme(&self) -> &Scheme {
        const { &Scheme::of::<S>() }
    }

    fn present_tick(&self) -> Option<u64> {
        let line = &self.engine.line;
        Some(line.ticks().read().max(line.axis().tick_of(line.next())))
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

    fn try_generate_word(&self) -> Result<u128, Stall> {
        self.try_generate().map(Into::into)
    }

    fn generate_word(&self) -> Result<u128, GenerateError> {
        self.generate().map(Into::into)
    }
}

impl<S: IdScheme, T, O, R> fmt::Debug for Tailed<S, T, O, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tailed").field("scheme", &S::NAME).finish_non_exhaustive()
    }
}
