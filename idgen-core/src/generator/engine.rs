//! The common core of all generators. It has three parts:
//!
//! - A `Line` is the counter. It issues *positions*: a tick and a sequence, as one number.
//! - A `Dressing` turns a position into an id.
//! - `max_wait` limits how long a call may wait for an id.

use core::marker::PhantomData;
use core::time::Duration;

#[cfg(not(feature = "std"))]
use super::patience::Patience;
#[cfg(feature = "std")]
use super::queue::{Queue, Served, Wants};
#[cfg(feature = "std")]
use super::wait::Call;
use super::wait::fill_in_parts;
use crate::clock::Ticks;
use crate::hint::likely;
use crate::layout::{Cut, Dressing};
use crate::observer::Observer;
use crate::word::Plain;
use crate::{FillError, GenerateError, Id, IdScheme, Line, Name, Stall, Word};

/// Batches larger than this number of bytes are written straight to memory, bypassing the CPU
/// caches. They would not fit in the caches, so a reader has to fetch them from memory anyway.
#[cfg(feature = "std")]
const CACHE_BYPASS_BYTES: usize = 32 << 20;

#[derive(Debug)]
pub(super) struct Engine<W, T, O> {
    pub(super) line: Line<T, O>,
    pub(super) dressing: Dressing<W>,
    pub(super) max_wait: Duration,
    pub(super) scheme: Name,
    /// Without `std` there are no threads to put to sleep, and so no queue.
    #[cfg(feature = "std")]
    pub(super) queue: Queue,
    /// Whether this generator can take the fast path, which builds ids with shifts that were
    /// computed at compile time. See `with_const_cut`.
    pub(super) uses_const_cut: bool,
}

/// Provides a `Cut` as a constant. A `Cut` holds the shifts and masks that move the bits of a
/// position to their places in the id. The shifts are faster if the compiler knows them.
pub(super) trait ConstCut {
    const CUT: Option<Cut>;
}

/// The `Cut` for `S::LINE`, the layout that the scheme's generators normally use.
pub(super) struct OfLine<S>(PhantomData<S>);

impl<S: IdScheme> ConstCut for OfLine<S> {
    const CUT: Option<Cut> = match Cut::for_layout(&S::LINE, 0) {
        Ok(cut) => Some(cut),
        Err(_) => None,
    };
}

/// The `Cut` for `Ticked` generators. Their counter holds only the tick, so the sequence field is
/// left out of the layout.
pub(super) struct OfTicks<S>(PhantomData<S>);

impl<S: IdScheme> ConstCut for OfTicks<S> {
    const CUT: Option<Cut> = match Cut::for_layout(&S::LAYOUT.without_sequence(), 0) {
        Ok(cut) => Some(cut),
        Err(_) => None,
    };
}

/// No `Cut` is known at compile time.
pub(super) enum Unknown {}

impl ConstCut for Unknown {
    const CUT: Option<Cut> = None;
}

impl<W: Word, T: Ticks, O: Observer> Engine<W, T, O> {
    /// Enables the shifts that `F` computed at compile time, if they are the ones that this engine
    /// needs. `F` knows only the scheme's usual layout. A generator with another layout, or with a
    /// block of node ids, may need other shifts. It then uses those computed at run time.
    pub(super) fn with_const_cut<F: ConstCut>(self) -> Self {
        Self { uses_const_cut: F::CUT.as_ref() == Some(self.dressing.cut()), ..self }
    }

    /// Turns a position into an id, using the compile-time `Cut` if possible.
    #[inline(always)]
    pub(super) fn dress<F: ConstCut>(&self, position: u64) -> W {
        match const { F::CUT } {
            Some(cut) if likely(self.uses_const_cut) => self.dressing.dress_by(cut, position),
            _ => self.dressing.dress(position),
        }
    }

    /// Shifts the position so that its lowest bits are where they belong in the id.
    ///
    /// This is a shortcut for the `Laned` generator. Consecutive positions usually differ only in
    /// their lowest bits, so the rest of the id stays constant. `Laned` stores that constant, and
    /// adds this function's result. Each id then costs one shift and one addition.
    #[cfg(feature = "std")]
    #[inline(always)]
    pub(super) fn count<F: ConstCut>(&self, position: u64) -> W {
        match const { F::CUT } {
            Some(cut) if likely(self.uses_const_cut) => cut.count(position),
            _ => self.dressing.cut().count(position),
        }
    }

    /// Returns the next id as an integer, without waiting.
    ///
    /// For speed, this function and the generators `match` directly on the result of `Line::take`.
    /// If that result is first converted to another type, the compiler might write it to memory and
    /// read it back in pieces of a different size. That read costs several times as much as making
    /// an id.
    #[inline]
    pub(super) fn try_word(&self) -> Result<W, Stall> {
        match self.line.take() {
            Ok(position) => Ok(self.dressing.dress(position)),
            Err(stall) => Err(stall),
        }
    }

    /// Returns the next id for an `ErasedGenerator`, without waiting.
    ///
    /// The whole slow path is one call in the last place. The fast path then saves no registers on
    /// the stack, which the atomic addition would have to wait for.
    #[inline(always)]
    pub(super) fn try_erased<F: ConstCut>(&self) -> Result<u128, Stall> {
        match self.line.take_quickly() {
            Ok(position) => Ok(self.dress::<F>(position).into()),
            Err(missed) => self.try_erased_slowly(missed),
        }
    }

    #[cold]
    #[inline(never)]
    fn try_erased_slowly(&self, missed: Option<u64>) -> Result<u128, Stall> {
        self.line.take_slowly(missed).map(|position| self.dressing.dress(position).into())
    }

    /// Like `try_erased`, but waits for up to `max_wait`.
    #[inline(always)]
    pub(super) fn erased<F: ConstCut>(&self) -> Result<u128, GenerateError> {
        match self.line.take_quickly() {
            Ok(position) => Ok(self.dress::<F>(position).into()),
            Err(missed) => self.erased_slowly(missed),
        }
    }

    #[cold]
    #[inline(never)]
    fn erased_slowly(&self, missed: Option<u64>) -> Result<u128, GenerateError> {
        match self.line.take_slowly(missed) {
            Ok(position) => Ok(self.dressing.dress(position).into()),
            Err(stall) => self.one_after(stall, || self.try_word(), |word| word).map(Into::into),
        }
    }

    /// Fills the front of `out` from one reservation.
    #[inline]
    pub(super) fn try_fill<I>(&self, out: &mut [I], wrap: impl Fn(W) -> I) -> Result<usize, Stall>
    where
        I: Plain,
    {
        if out.is_empty() {
            return Ok(0);
        }
        let run = self.line.reserve(out.len() as u64)?;
        // The reserved range is never longer than requested, so its length fits `out`.
        let len = usize::try_from(run.len()).map_or(out.len(), |len| len.min(out.len()));
        #[cfg(feature = "std")]
        if size_of_val(out) > CACHE_BYPASS_BYTES {
            self.dressing.dress_run_past_caches(run.start, &mut out[..len], wrap);
            return Ok(len);
        }
        self.dressing.dress_run(run.start, &mut out[..len], wrap);
        Ok(len)
    }

    /// Fills `out` by calling `attempt` repeatedly. Each call fills a part. After a stall, waits
    /// before the next call. `words` and `given` are as for `until`.
    #[inline]
    pub(super) fn fill<I>(
        &self,
        words: impl Fn(&mut [u128]) -> Result<usize, Stall>,
        out: &mut [I],
        given: impl Fn(u128) -> I,
        attempt: impl Fn(&mut [I]) -> Result<usize, Stall>,
    ) -> Result<(), FillError> {
        fill_in_parts(out, &attempt, |stall, rest| {
            self.part_after(stall, &words, rest, &given, &attempt)
        })
    }

    /// Like `fill`, for integers.
    #[inline]
    pub(super) fn fill_words(
        &self,
        out: &mut [u128],
        attempt: impl Fn(&mut [u128]) -> Result<usize, Stall>,
    ) -> Result<(), FillError> {
        self.fill(&attempt, out, |word| word, &attempt)
    }

    /// Waits in turn for the next part of a batch, and returns its length.
    #[cold]
    #[inline(never)]
    #[cfg_attr(not(feature = "std"), expect(unused_variables, reason = "there is no queue"))]
    fn part_after<I>(
        &self,
        stall: Stall,
        words: impl Fn(&mut [u128]) -> Result<usize, Stall>,
        out: &mut [I],
        given: impl Fn(u128) -> I,
        attempt: impl Fn(&mut [I]) -> Result<usize, Stall>,
    ) -> Result<usize, GenerateError> {
        #[cfg(not(feature = "std"))]
        return self.patience().until(stall, || attempt(out));
        #[cfg(feature = "std")]
        self.in_turn(Wants::of(out.len()), stall, words, || attempt(out))
            .map(|served| served.fill(out, given))
    }

    /// Waits in turn for one id. `words` makes the ids of other callers, and `given` converts an id
    /// that another caller has made.
    #[cold]
    #[inline(never)]
    #[cfg_attr(not(feature = "std"), expect(unused_variables, reason = "there is no queue"))]
    pub(super) fn until<R>(
        &self,
        stall: Stall,
        words: impl Fn(&mut [u128]) -> Result<usize, Stall>,
        attempt: impl FnMut() -> Result<R, Stall>,
        given: impl FnOnce(u128) -> R,
    ) -> Result<R, GenerateError> {
        #[cfg(not(feature = "std"))]
        return self.patience().until(stall, attempt);
        #[cfg(feature = "std")]
        self.in_turn(Wants::One, stall, words, attempt).map(|served| served.or_given(given))
    }

    /// Like `until`, for a generator whose ids are nothing but dressed positions.
    #[cold]
    #[inline(never)]
    pub(super) fn one_after<R>(
        &self,
        stall: Stall,
        attempt: impl FnMut() -> Result<R, Stall>,
        wrap: impl FnOnce(W) -> R,
    ) -> Result<R, GenerateError> {
        let given = |word| {
            wrap(W::from_u128(word).unwrap_or_else(|| unreachable!("this engine has made it")))
        };
        self.until(stall, |words| self.try_fill(words, Into::into), attempt, given)
    }

    #[cfg(feature = "std")]
    fn in_turn<R>(
        &self,
        wants: Wants,
        stall: Stall,
        words: impl Fn(&mut [u128]) -> Result<usize, Stall>,
        attempt: impl FnMut() -> Result<R, Stall>,
    ) -> Result<Served<R>, GenerateError> {
        let max_wait = |_| self.max_wait;
        let wait_for = |tick, at_most| self.line.ticks().wait_for(tick, at_most);
        let call = Call { queue: &self.queue, scheme: self.scheme, stall, wants, words, max_wait };
        call.block(wait_for, Duration::MAX, attempt)
    }

    #[cfg(not(feature = "std"))]
    fn patience(&self) -> Patience<'_, T> {
        Patience::new(self.line.ticks(), self.max_wait, self.scheme)
    }
}

/// Wraps an integer that a generator of the scheme has made.
#[inline]
pub(super) fn id_of<S: IdScheme>(word: u128) -> Id<S> {
    // The integer is as wide as the layout, so the conversion always succeeds.
    Id::dressed(S::Word::from_u128(word).unwrap_or_default())
}
