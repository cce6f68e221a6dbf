//! The common core of all generators. It has three parts:
//!
//! - A `Line` is the counter. It issues *positions*: a tick and a sequence, as one number.
//! - A packer (`Dressing`) turns a position into an id.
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
use crate::layout::{Dressing, Shifts};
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
    pub(super) packer: Dressing<W>,
    pub(super) max_wait: Duration,
    pub(super) scheme: Name,
    /// Without `std` there are no threads to put to sleep, and so no queue.
    #[cfg(feature = "std")]
    pub(super) queue: Queue,
    /// Whether this generator can take the fast path, which builds ids with shifts that were
    /// computed at compile time. See `with_const_shifts`.
    pub(super) uses_const_shifts: bool,
}

/// Provides `Shifts` as a constant. `Shifts` holds the shifts and masks that move the bits of a
/// position to their places in the id. The shifts are faster if the compiler knows them.
pub(super) trait ConstShifts {
    const SHIFTS: Option<Shifts>;
}

/// The `Shifts` for `S::LINE`, the layout that the scheme's generators normally use.
pub(super) struct LineShifts<S>(PhantomData<S>);

impl<S: IdScheme> ConstShifts for LineShifts<S> {
    const SHIFTS: Option<Shifts> = match Shifts::for_layout(&S::LINE, 0) {
        Ok(shifts) => Some(shifts),
        Err(_) => None,
    };
}

/// The `Shifts` for `Ticked` generators. Their counter holds only the tick, so the sequence field
/// is left out of the layout.
pub(super) struct TickShifts<S>(PhantomData<S>);

impl<S: IdScheme> ConstShifts for TickShifts<S> {
    const SHIFTS: Option<Shifts> = match Shifts::for_layout(&S::LAYOUT.without_sequence(), 0) {
        Ok(shifts) => Some(shifts),
        Err(_) => None,
    };
}

/// No value of `Shifts` is known at compile time.
pub(super) enum RunTimeShifts {}

impl ConstShifts for RunTimeShifts {
    const SHIFTS: Option<Shifts> = None;
}

impl<W: Word, T: Ticks, O: Observer> Engine<W, T, O> {
    /// Enables the shifts that `F` computed at compile time, if they are the ones that this engine
    /// needs. `F` knows only the scheme's usual layout. A generator with another layout, or with a
    /// block of node ids, may need other shifts. It then uses those computed at run time.
    pub(super) fn with_const_shifts<F: ConstShifts>(self) -> Self {
        Self { uses_const_shifts: F::SHIFTS.as_ref() == Some(self.packer.shifts()), ..self }
    }

    /// Turns a position into an id, using the compile-time `Shifts` if possible.
    #[inline(always)]
    pub(super) fn pack<F: ConstShifts>(&self, position: u64) -> W {
        match const { F::SHIFTS } {
            Some(shifts) if likely(self.uses_const_shifts) => {
                self.packer.pack_with(shifts, position)
            }
            _ => self.packer.dress(position),
        }
    }

    /// Shifts the position so that its lowest bits are where they belong in the id.
    ///
    /// This is a shortcut for the `Laned` generator. Consecutive positions usually differ only in
    /// their lowest bits, so the rest of the id stays constant. `Laned` stores that constant, and
    /// adds this function's result. Each id then costs one shift and one addition.
    #[cfg(feature = "std")]
    #[inline(always)]
    pub(super) fn shift_low<F: ConstShifts>(&self, position: u64) -> W {
        match const { F::SHIFTS } {
            Some(shifts) if likely(self.uses_const_shifts) => shifts.shift_low(position),
            _ => self.packer.shifts().shift_low(position),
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
            Ok(position) => Ok(self.packer.dress(position)),
            Err(stall) => Err(stall),
        }
    }

    /// Returns the next id for an `ErasedGenerator`, without waiting.
    ///
    /// The slow path is a single tail call, so the fast path saves no registers on the stack. The
    /// atomic addition would have to wait for those stores.
    #[inline(always)]
    pub(super) fn try_erased<F: ConstShifts>(&self) -> Result<u128, Stall> {
        match self.line.take_quickly() {
            Ok(position) => Ok(self.pack::<F>(position).into()),
            Err(missed) => self.try_erased_slowly(missed),
        }
    }

    #[cold]
    #[inline(never)]
    fn try_erased_slowly(&self, missed: Option<u64>) -> Result<u128, Stall> {
        self.line.take_slowly(missed).map(|position| self.packer.dress(position).into())
    }

    /// Like `try_erased`, but waits for up to `max_wait`.
    #[inline(always)]
    pub(super) fn erased<F: ConstShifts>(&self) -> Result<u128, GenerateError> {
        match self.line.take_quickly() {
            Ok(position) => Ok(self.pack::<F>(position).into()),
            Err(missed) => self.erased_slowly(missed),
        }
    }

    #[cold]
    #[inline(never)]
    fn erased_slowly(&self, missed: Option<u64>) -> Result<u128, GenerateError> {
        match self.line.take_slowly(missed) {
            Ok(position) => Ok(self.packer.dress(position).into()),
            Err(stall) => {
                self.wait_for_packed(stall, || self.try_word(), |word| word).map(Into::into)
            }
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
            self.packer.pack_run_past_caches(run.start, &mut out[..len], wrap);
            return Ok(len);
        }
        self.packer.dress_run(run.start, &mut out[..len], wrap);
        Ok(len)
    }

    /// Fills `out` by calling `attempt` repeatedly. Each call fills a part. After a stall, waits
    /// before the next call. `words` and `given` are as for `wait_for_one`.
    #[inline]
    pub(super) fn fill<I>(
        &self,
        words: impl Fn(&mut [u128]) -> Result<usize, Stall>,
        out: &mut [I],
        given: impl Fn(u128) -> I,
        attempt: impl Fn(&mut [I]) -> Result<usize, Stall>,
    ) -> Result<(), FillError> {
        fill_in_parts(out, &attempt, |stall, rest| {
            self.wait_for_part(stall, &words, rest, &given, &attempt)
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

    /// Waits in the queue for the next part of a batch, and returns its length.
    #[cold]
    #[inline(never)]
    #[cfg_attr(not(feature = "std"), expect(unused_variables, reason = "there is no queue"))]
    fn wait_for_part<I>(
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
        self.wait_in_queue(Wants::of(out.len()), stall, words, || attempt(out))
            .map(|served| served.fill(out, given))
    }

    /// Waits in the queue for one id. `words` generates ids for other waiting callers, and `given`
    /// converts an id that another caller generated for this one.
    #[cold]
    #[inline(never)]
    #[cfg_attr(not(feature = "std"), expect(unused_variables, reason = "there is no queue"))]
    pub(super) fn wait_for_one<R>(
        &self,
        stall: Stall,
        words: impl Fn(&mut [u128]) -> Result<usize, Stall>,
        attempt: impl FnMut() -> Result<R, Stall>,
        given: impl FnOnce(u128) -> R,
    ) -> Result<R, GenerateError> {
        #[cfg(not(feature = "std"))]
        return self.patience().until(stall, attempt);
        #[cfg(feature = "std")]
        self.wait_in_queue(Wants::One, stall, words, attempt).map(|served| served.or_given(given))
    }

    /// Like `wait_for_one`, for a generator whose ids are nothing but packed positions.
    #[cold]
    #[inline(never)]
    pub(super) fn wait_for_packed<R>(
        &self,
        stall: Stall,
        attempt: impl FnMut() -> Result<R, Stall>,
        wrap: impl FnOnce(W) -> R,
    ) -> Result<R, GenerateError> {
        let given = |word| {
            wrap(W::from_u128(word).unwrap_or_else(|| unreachable!("this engine has made it")))
        };
        self.wait_for_one(stall, |words| self.try_fill(words, Into::into), attempt, given)
    }

    #[cfg(feature = "std")]
    fn wait_in_queue<R>(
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

/// Wraps an integer that a generator of the scheme has made, and fills in its computed field.
#[inline]
pub(crate) fn id_of<S: IdScheme>(word: u128) -> Id<S> {
    // The integer is as wide as the layout, so the conversion always succeeds.
    Id::completed(S::Word::from_u128(word).unwrap_or_default())
}
