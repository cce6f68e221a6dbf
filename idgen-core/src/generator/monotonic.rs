//! A generator that draws random bits for the first id of each tick, and adds 1 for each further
//! id.

use core::fmt;
use core::marker::PhantomData;

use super::engine::id_of;
use super::{BuildError, DefaultTicks};
use crate::clock::{Clock, ClockTicks, Ticks};
use crate::layout::Parts;
use crate::line::IDS_PER_CLOCK_READ;
use crate::random::{RandomSource, SystemRandom, word_after};
use crate::sync::{ForkCell, Ordering, Restore};
use crate::{Id, IdScheme, Scheme, Stall};

/// A single-owner generator of strictly increasing ids that consist of a tick and random bits, as
/// in the ULID specification's monotonic mode.
///
/// The first id of a tick has new random bits, and each further id is the previous id plus 1. There
/// are three special cases:
///
/// - If the clock steps back, ids keep the last tick.
/// - If the random bits are all ones, adding 1 would overflow into the tick. The generator returns
///   [`Stall::SequenceExhausted`] instead.
/// - In a forked child and in a restored snapshot, the generator continues in a later tick, with
///   new random bits.
///
/// The random bits make collisions between independent generators unlikely. However, anyone with
/// one id can guess the next ids of the same tick. If that matters, use [`Tailed`](super::Tailed),
/// which draws new bits for each id.
///
/// # Example
/// ```
/// use idgen_core::generator::Monotonic;
/// # use idgen_core::{IdScheme, Timebase, UnixTime, layout::{Field, Kind, Layout}, text::Form};
/// # use core::time::Duration;
/// # struct Ulid;
/// # impl IdScheme for Ulid {
/// #     type Word = u128;
/// #     const NAME: &'static str = "ulid";
/// #     const LAYOUT: Layout = Layout::new(128, &[
/// #         Field::new(Kind::Tick, 48), Field::new(Kind::Random, 16),
/// #         Field::new(Kind::Random, 64).named("more")]);
/// #     const TIMEBASE: Option<Timebase> =
/// #         Some(Timebase::new(UnixTime::EPOCH, Duration::from_millis(1)));
/// #     const TEXT: Form = Form::Base32;
/// # }
/// let mut ids = Monotonic::<Ulid>::new()?;
/// assert!(ids.try_next()? < ids.try_next()?);
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
pub struct Monotonic<S, T = DefaultTicks, R = SystemRandom> {
    pub(super) ticks: T,
    pub(super) random: R,
    pub(super) last: Option<Last>,
    /// Detects a fork: 1 if this process issued the last id, and 0 in a newly forked child. The
    /// child must not add 1 to the last id, because its parent will issue that same id. A restored
    /// snapshot resets the flag too. It guards no other data, so relaxed ordering is enough.
    pub(super) owns_last: ForkCell,
    scheme: PhantomData<fn() -> S>,
}

/// The id that was issued last.
#[derive(Clone, Copy, Debug)]
pub(super) struct Last {
    pub(super) tick: u64,
    pub(super) word: u128,
}

impl<S: IdScheme> Monotonic<S> {
    /// Creates a generator that uses the system clock and the secure random source.
    ///
    /// # Errors
    /// Returns an error if the clock is before the scheme's epoch or past its end.
    pub fn new() -> Result<Self, BuildError> {
        let mut ticks = super::tick_source::system_ticks(const { &Scheme::of::<S>() })?;
        ticks.set_on_jump(crate::clock::OnJump::AtOnce);
        Ok(Self::from(ticks, SystemRandom))
    }
}

impl<S: IdScheme, C: Clock, R: RandomSource> Monotonic<S, ClockTicks<C>, R> {
    /// Creates a generator that reads the given clock for each id, and takes its bits from
    /// `random`.
    ///
    /// # Errors
    /// Returns an error if the clock is before the scheme's epoch or past its end.
    pub fn on(clock: C, random: R) -> Result<Self, BuildError> {
        let ticks = super::tick_source::clock_ticks(const { &Scheme::of::<S>() }, clock)?;
        Ok(Self::from(ticks, random))
    }
}

impl<S: IdScheme, T: Ticks, R: RandomSource> Monotonic<S, T, R> {
    /// Creates a generator that gets the current tick from `ticks`, and random bits from `random`.
    ///
    /// `ticks` must count from the scheme's epoch; this is not checked. The scheme's layout must be
    /// a tick followed by random bits, or the call does not compile.
    pub fn from(ticks: T, random: R) -> Self {
        let () = Stepper::<S, T, R>::IS_TICK_AND_RANDOM;
        let owns_last = ForkCell::new(1);
        owns_last.reset_on(Restore::Suspected);
        Self { ticks, random, last: None, owns_last, scheme: PhantomData }
    }

    /// Makes the generator continue after the id `last`. Use this if your program stores its last
    /// id.
    #[must_use]
    pub fn after(mut self, last: Id<S>) -> Self {
        self.last = Some(Last { tick: last.tick(), word: last.word().into() });
        self
    }

    /// Returns the id that follows `id` in the same tick, which is `id` plus 1. Returns `None` if
    /// the random bits are all ones, because adding 1 would overflow into the tick.
    ///
    /// # Example
    /// ```
    /// # use idgen_core::{Id, IdScheme, Timebase, UnixTime};
    /// # use idgen_core::{layout::{Field, Kind, Layout}, text::Form};
    /// # struct Ulid;
    /// # impl IdScheme for Ulid {
    /// #     type Word = u128;
    /// #     const NAME: &'static str = "ulid";
    /// #     const LAYOUT: Layout = Layout::new(128, &[
    /// #         Field::new(Kind::Tick, 48), Field::new(Kind::Random, 16),
    /// #         Field::new(Kind::Random, 64).named("more")]);
    /// #     const TIMEBASE: Option<Timebase> =
    /// #         Some(Timebase::new(UnixTime::EPOCH, core::time::Duration::from_millis(1)));
    /// #     const TEXT: Form = Form::Base32;
    /// # }
    /// use idgen_core::generator::Monotonic;
    ///
    /// let last: Id<Ulid> = "01BX5ZZKBKACTAV9WEVGEMMVRZ".parse()?;
    /// let next = Monotonic::<Ulid>::successor(last).map(|id| id.to_string());
    /// assert_eq!(next.as_deref(), Some("01BX5ZZKBKACTAV9WEVGEMMVS0"));
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    #[must_use]
    pub fn successor(id: Id<S>) -> Option<Id<S>> {
        let () = Stepper::<S, T, R>::IS_TICK_AND_RANDOM;
        Stepper::<S, T, R>::successor(id.word().into()).map(id_of)
    }

    /// Returns the next id without waiting.
    ///
    /// # Errors
    /// Returns a [`Stall`] if the random bits have counted up to their maximum, so that the current
    /// tick has no ids left. Calls then fail until the next tick, or permanently after the layout's
    /// last tick.
    #[inline]
    pub fn try_next(&mut self) -> Result<Id<S>, Stall> {
        match self.increment(self.ticks.peek()) {
            Some(word) => Ok(id_of(word)),
            None => self.next_slowly(),
        }
    }

    /// The slow path. While no ticker thread runs, every call comes here, usually in an unchanged
    /// tick.
    #[inline(never)]
    fn next_slowly(&mut self) -> Result<Id<S>, Stall> {
        match self.ticks.unchanged_tick().and_then(|now| self.increment(now)) {
            Some(word) => Ok(id_of(word)),
            None => self.reserve(1).map(|(first, _)| id_of(first)),
        }
    }

    /// The fast path: returns the last id plus 1, or `None` if the slow path is needed.
    ///
    /// For speed, this updates `self.last` in place instead of copying it. A copy would use wide
    /// loads to read memory that was just written with narrower stores, and CPUs handle that
    /// slowly.
    #[inline]
    fn increment(&mut self, now: u64) -> Option<u128> {
        let owns_last = self.owns_last.load(Ordering::Relaxed) == 1;
        let last = self.last.as_mut()?;
        (owns_last & (now <= last.tick) & Stepper::<S, T, R>::has_plain_successor(last.word)).then(
            || {
                last.word += 1;
                last.word
            },
        )
    }

    /// Fills the front of `out` without waiting. Returns the number of ids, which is at least one
    /// unless `out` is empty.
    ///
    /// # Errors
    /// Returns the same errors as [`try_next`](Self::try_next).
    pub fn try_fill(&mut self, out: &mut [Id<S>]) -> Result<usize, Stall> {
        if out.is_empty() {
            return Ok(0);
        }

        let (first, len) = self.reserve(out.len())?;
        for (slot, word) in out[..len].iter_mut().zip(first..) {
            *slot = id_of(word);
        }
        Ok(len)
    }

    /// Reserves up to `want` consecutive ids. Returns the first id and the number of ids.
    #[inline(never)]
    fn reserve(&mut self, want: usize) -> Result<(u128, usize), Stall> {
        let stepper = Stepper::<S, _, _>::new(&self.ticks, &self.random);
        let (first, len, last) = stepper.step(self.last, &self.owns_last, want)?;
        self.last = Some(last);
        Ok((first, len))
    }
}

/// Whether to read the real clock before issuing `want` more ids after the id `last`.
///
/// The cached tick can go stale if a busy generator keeps the ticker thread from running. So the
/// generator reads the clock once every `IDS_PER_CLOCK_READ` ids: whenever one of the new ids is a
/// multiple of that number.
#[inline]
const fn is_clock_read_due(last: u128, want: usize) -> bool {
    last.wrapping_add(1).wrapping_neg() % (IDS_PER_CLOCK_READ as u128) < want as u128
}

/// The ticks and the random source. Both monotonic generators use this type to compute the next id
/// from the last id.
pub(super) struct Stepper<'a, S, T, R> {
    ticks: &'a T,
    random: &'a R,
    scheme: PhantomData<fn() -> S>,
}

impl<'a, S: IdScheme, T: Ticks, R: RandomSource> Stepper<'a, S, T, R> {
    /// The greatest values of the tick and of the random bits.
    const MAX_PARTS: Parts = S::LAYOUT.unpack(u128::MAX);

    /// Checks the layout at compile time. Only constructors evaluate it, because `Ids<S>` mentions
    /// this generator's type for every scheme.
    const IS_TICK_AND_RANDOM: () = {
        let layout = S::LAYOUT;
        let random = S::LAYOUT.payload_mask();
        let whole = layout.tick_bits() + layout.payload_bits() == layout.width() as u32;
        assert!(
            layout.tick_bits() > 0 && whole && random & (random + 1) == 0,
            "a monotonic generator needs a layout of only a tick with random bits below it"
        );
    };

    pub(super) const fn new(ticks: &'a T, random: &'a R) -> Self {
        Self { ticks, random, scheme: PhantomData }
    }

    /// Takes up to `want` consecutive ids after `last`. Returns the first of them, how many there
    /// are, and the new value for `last`. `owns_last` is 0 if another process may have `last` too.
    #[inline(always)]
    pub(super) fn step(
        &self,
        last: Option<Last>,
        owns_last: &ForkCell,
        want: usize,
    ) -> Result<(u128, usize, Last), Stall> {
        let now = match last {
            Some(last) if is_clock_read_due(last.word, want) => self.ticks.read(),
            _ => self.ticks.now(),
        };

        // Read the flag after the clock, because reading the clock can notice a restore.
        let is_own = owns_last.load(Ordering::Relaxed) == 1;
        let Last { tick, word: first } = match last {
            Some(last) if now <= last.tick && is_own => self.increment(now, last)?,
            _ if is_own => self.begin(now, last)?,
            _ => {
                // Set the flag before drawing bits, so that a restore in between resets it again.
                owns_last.store(1, Ordering::Relaxed);
                self.begin(now, last).inspect_err(|_| owns_last.store(0, Ordering::Relaxed))?
            }
        };

        let left = Self::MAX_PARTS.payload - (first & Self::MAX_PARTS.payload);
        let len = usize::try_from(left).map_or(want, |left| want.min(left.saturating_add(1)));
        Ok((first, len, Last { tick, word: first + (len as u128 - 1) }))
    }

    /// Whether a fast path may add 1 to this id: its tick has room, and no clock reading is due.
    #[inline(always)]
    pub(super) const fn has_plain_successor(word: u128) -> bool {
        // If the random bits are all ones, the next id is a multiple of their range. If that range
        // is at least `IDS_PER_CLOCK_READ`, a clock reading is due at that id anyway, so no
        // separate overflow check is needed.
        let most = Self::MAX_PARTS.payload;
        let has_room = most >= IDS_PER_CLOCK_READ as u128 || word & most != most;
        has_room & !is_clock_read_due(word, 1)
    }

    /// The next id of the same tick, if there is one.
    #[inline]
    fn successor(word: u128) -> Option<u128> {
        (word & Self::MAX_PARTS.payload != Self::MAX_PARTS.payload).then(|| word + 1)
    }

    /// Returns the successor of the last id. If that id's tick is used up, begins a new tick or
    /// stalls.
    #[inline]
    fn increment(&self, now: u64, last: Last) -> Result<Last, Stall> {
        if let Some(word) = Self::successor(last.word) {
            return Ok(Last { word, ..last });
        }

        // This tick has no ids left. The cached tick may be old, so read the clock to see whether a
        // new tick has begun.
        let now = self.ticks.read().max(now);
        if now > last.tick {
            return self.begin(now, Some(last));
        }

        let retry = last.tick.saturating_add(1);
        Err(Stall::SequenceExhausted { now, last: last.tick, retry })
    }

    /// Returns the first id of a new tick, with new random bits.
    ///
    /// The new tick is the clock's current tick, but at least the last id's tick plus 1. This
    /// matters in a forked child, which needs new random bits even if the clock has not advanced.
    /// Within the old tick, new bits could make the id smaller than the last id.
    #[inline(always)]
    fn begin(&self, now: u64, last: Option<Last>) -> Result<Last, Stall> {
        let after = last.map_or(0, |last| last.tick.saturating_add(1));
        let tick = now.max(after);
        let end = Self::MAX_PARTS.tick;
        if tick > end || last.is_some_and(|last| last.tick >= end) {
            return Err(Stall::LayoutEnded { now, last: end });
        }

        let payload = word_after(self.ticks, self.random) & Self::MAX_PARTS.payload;

        // `Layout::pack` walks over the fields, which is slow with cold caches. A shift is enough,
        // unless the layout reorders the bits of the tick.
        if const { S::LAYOUT.is_time_ordered() } {
            let word = u128::from(tick).unbounded_shl(const { S::LAYOUT.payload_bits() }) | payload;
            return Ok(Last { tick, word });
        }
        match S::LAYOUT.pack(Parts { tick, payload, ..Parts::default() }) {
            Ok(word) => Ok(Last { tick, word }),
            Err(error) => unreachable!("both numbers are within the layout: {error}"),
        }
    }
}

impl<S: IdScheme, T, R> fmt::Debug for Monotonic<S, T, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Monotonic").field("scheme", &S::NAME).finish_non_exhaustive()
    }
}
