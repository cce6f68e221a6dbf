//! The monotonic generator for all threads.

use core::fmt;
use core::marker::PhantomData;
use core::time::Duration;

use super::engine::id_of;
use super::monotonic::{Last, Monotonic, Stepper};
use super::queue::{Queue, Served, Wants};
use super::wait::{Call, DEFAULT_MAX_WAIT, fill_in_parts};
use super::{DefaultTicks, ErasedGenerator, Generator};
use crate::clock::Ticks;
use crate::hint::likely;
use crate::random::{RandomSource, SystemRandom};
use crate::sync::{AtomicU64, ForkCell, Ordering, spin_loop};
use crate::{FillError, GenerateError, Id, IdScheme, Name, Scheme, Stall};

/// How many times a thread checks the lock in a loop before it yields to other threads.
const SPINS_BEFORE_YIELD: u32 = 100;

/// A thread-safe version of [`Monotonic`]. Its ids are strictly increasing across
/// all threads.
///
/// A lock protects the last id. A thread holds it only for the few instructions that compute the
/// next id, and never while it waits for a tick. If the process forks while the lock is held, the
/// lock is free in the child.
///
/// [`Monotonic::shared`] builds this generator.
///
/// # Example
/// ```
/// use idgen_core::generator::{Generator, Monotonic};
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
/// let ids = Monotonic::<Ulid>::new()?.shared();
/// assert!(ids.generate()? < ids.generate()?);
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
pub struct SharedMonotonic<S, T = DefaultTicks, R = SystemRandom> {
    ticks: T,
    random: R,
    max_wait: Duration,
    queue: Queue,
    /// A spin lock that protects the fields below: 1 if locked, 0 if free. A thread locks with
    /// acquire ordering and unlocks with release ordering, so it sees what the previous holder
    /// wrote.
    ///
    /// A fork resets the lock to 0 in the child. Otherwise it could stay locked forever, because
    /// the thread that held it does not exist in the child.
    lock: ForkCell,
    /// 1 if this process wrote the last id. A fork or a restored snapshot resets it to 0.
    owns_last: ForkCell,
    /// One more than the tick of the last id, or 0 if there is no last id.
    ///
    /// If the process forks while another thread updates this field, the child inherits the old or
    /// the new value. Either is fine, because the child always continues after the last tick that
    /// it knows of.
    after: AtomicU64,
    /// The last id, as its high and low 64 bits. A forked child may inherit a half-written value.
    /// That is harmless, because the child draws new random bits instead of incrementing the
    /// inherited id.
    word: [AtomicU64; 2],
    scheme: PhantomData<fn() -> S>,
}

impl<S: IdScheme, T: Ticks, R: RandomSource> Monotonic<S, T, R> {
    /// Converts this generator into one that threads can share. It continues after the last id, and
    /// its ids are strictly increasing across all threads.
    pub fn shared(self) -> SharedMonotonic<S, T, R> {
        SharedMonotonic::new(self.ticks, self.random, self.last, self.owns_last)
    }
}

impl<S: IdScheme, T: Ticks, R: RandomSource> SharedMonotonic<S, T, R> {
    fn new(ticks: T, random: R, last: Option<Last>, owns_last: ForkCell) -> Self {
        let ids = Self {
            ticks,
            random,
            max_wait: DEFAULT_MAX_WAIT,
            queue: Queue::new(),
            lock: ForkCell::new(0),
            owns_last,
            after: AtomicU64::new(0),
            word: [AtomicU64::new(0), AtomicU64::new(0)],
            scheme: PhantomData,
        };
        if let Some(last) = last {
            ids.remember(last);
        }
        ids
    }

    /// Sets how long a call may wait for an id. The default is 1 s.
    #[must_use]
    pub fn max_wait(mut self, wait: Duration) -> Self {
        self.max_wait = wait;
        self
    }

    /// The fast path: returns the last id plus 1, or `None` if the slow path is needed.
    #[inline(always)]
    fn increment(&self, _locked: &SpinGuard<'_>) -> Option<Id<S>> {
        let after = self.after.load(Ordering::Relaxed);
        let is_same_tick = likely(self.ticks.peek() < after)
            || self.ticks.unchanged_tick().is_some_and(|now| now < after);

        let [high, low] = &self.word;
        let last = low.load(Ordering::Relaxed);
        let is_plain = likely(is_same_tick)
            && likely(self.owns_last.load(Ordering::Relaxed) == 1)
            && likely(Stepper::<S, T, R>::has_plain_successor(last.into()));
        if !is_plain {
            return None;
        }

        // A clock reading is due before the low half overflows, so the high half stays as it is.
        low.store(last + 1, Ordering::Relaxed);
        Some(id_of(u128::from(high.load(Ordering::Relaxed)) << 64 | u128::from(last + 1)))
    }

    /// Reads the clock, and usually begins a new tick.
    #[cold]
    #[inline(never)]
    fn next_slowly(&self, locked: SpinGuard<'_>) -> Result<Id<S>, Stall> {
        self.reserve(locked, 1).map(|(first, _)| id_of(first))
    }

    /// Reserves up to `want` consecutive ids. Returns the first id and the number of ids.
    #[inline(always)]
    fn reserve(&self, _locked: SpinGuard<'_>, want: usize) -> Result<(u128, usize), Stall> {
        let stepper = Stepper::<S, _, _>::new(&self.ticks, &self.random);
        let (first, len, last) = stepper.step(self.last(), &self.owns_last, want)?;
        self.remember(last);
        Ok((first, len))
    }

    fn last(&self) -> Option<Last> {
        let tick = self.after.load(Ordering::Relaxed).checked_sub(1)?;
        let [high, low] = [0, 1].map(|i| u128::from(self.word[i].load(Ordering::Relaxed)));
        Some(Last { tick, word: high << 64 | low })
    }

    fn remember(&self, last: Last) {
        let bytes = last.word.to_be_bytes();
        let (halves, _) = bytes.as_chunks();
        for (word, half) in self.word.iter().zip(halves) {
            word.store(u64::from_be_bytes(*half), Ordering::Relaxed);
        }
        self.after.store(last.tick.saturating_add(1), Ordering::Relaxed);
    }

    fn try_fill_as<I>(&self, out: &mut [I], wrap: impl Fn(Id<S>) -> I) -> Result<usize, Stall> {
        if out.is_empty() {
            return Ok(0);
        }

        let (first, len) = self.reserve(SpinGuard::lock(&self.lock), out.len())?;
        for (slot, word) in out[..len].iter_mut().zip(first..) {
            *slot = wrap(id_of(word));
        }
        Ok(len)
    }

    fn fill_as<I>(&self, out: &mut [I], wrap: impl Fn(Id<S>) -> I) -> Result<(), FillError> {
        let attempt = |rest: &mut [I]| self.try_fill_as(rest, &wrap);

        fill_in_parts(out, attempt, |stall, rest| {
            let served = self.wait(Wants::of(rest.len()), stall, || attempt(rest))?;
            Ok(served.fill(rest, |word| wrap(id_of(word))))
        })
    }

    /// Waits for one id. This is a separate function to keep `generate` small enough to inline.
    #[cold]
    #[inline(never)]
    fn wait_for_one(&self, stall: Stall) -> Result<Id<S>, GenerateError> {
        Ok(self.wait(Wants::One, stall, || self.try_generate())?.or_given(id_of))
    }

    /// Waits in the queue. Only a scheme with few random bits has ticks that fill up often.
    #[cold]
    fn wait<X>(
        &self,
        wants: Wants,
        stall: Stall,
        attempt: impl FnMut() -> Result<X, Stall>,
    ) -> Result<Served<X>, GenerateError> {
        let call = Call {
            queue: &self.queue,
            scheme: const { Name::new(S::NAME) },
            stall,
            wants,
            words: |words: &mut [u128]| self.try_fill_words(words),
            max_wait: |_| self.max_wait,
        };
        call.block(|tick, at_most| self.ticks.wait_for(tick, at_most), Duration::MAX, attempt)
    }
}

/// The lock on the last id, held until this value is dropped.
struct SpinGuard<'a>(&'a AtomicU64);

impl<'a> SpinGuard<'a> {
    /// Waits for the lock and takes it.
    #[inline(always)]
    fn lock(cell: &'a AtomicU64) -> Self {
        if !Self::try_lock(cell) {
            Self::wait_and_lock(cell);
        }
        Self(cell)
    }

    #[inline(always)]
    fn try_lock(cell: &AtomicU64) -> bool {
        cell.compare_exchange(0, 1, Ordering::Acquire, Ordering::Relaxed).is_ok()
    }

    #[cold]
    #[inline(never)]
    fn wait_and_lock(cell: &AtomicU64) {
        let mut spins = 0;
        while !Self::try_lock(cell) {
            spins += 1;
            if spins < SPINS_BEFORE_YIELD {
                spin_loop();
            } else {
                // The thread that holds the lock may not be running.
                std::thread::yield_now();
            }
        }
    }
}

impl Drop for SpinGuard<'_> {
    #[inline(always)]
    fn drop(&mut self) {
        self.0.store(0, Ordering::Release);
    }
}

impl<S: IdScheme, T: Ticks, R: RandomSource> Generator for SharedMonotonic<S, T, R> {
    type Scheme = S;

    #[inline(always)]
    fn try_generate(&self) -> Result<Id<S>, Stall> {
        self.generate_or(Err)
    }

    #[inline(always)]
    fn generate_or<E>(
        &self,
        otherwise: impl FnOnce(Stall) -> Result<Id<S>, E>,
    ) -> Result<Id<S>, E> {
        let locked = SpinGuard::lock(&self.lock);
        match self.increment(&locked) {
            Some(id) => Ok(id),
            None => self.next_slowly(locked).or_else(otherwise),
        }
    }

    #[inline(always)]
    fn generate(&self) -> Result<Id<S>, GenerateError> {
        self.generate_or(|stall| self.wait_for_one(stall))
    }

    fn try_fill(&self, out: &mut [Id<S>]) -> Result<usize, Stall> {
        self.try_fill_as(out, |id| id)
    }

    fn fill(&self, out: &mut [Id<S>]) -> Result<(), FillError> {
        self.fill_as(out, |id| id)
    }
}

impl<S: IdScheme, T: Ticks, R: RandomSource> ErasedGenerator for SharedMonotonic<S, T, R> {
    fn scheme(&self) -> &Scheme {
        const { &Scheme::of::<S>() }
    }

    fn present_tick(&self) -> Option<u64> {
        Some(self.ticks.read().max(self.after.load(Ordering::Relaxed).saturating_sub(1)))
    }

    fn try_fill_words(&self, out: &mut [u128]) -> Result<usize, Stall> {
        self.try_fill_as(out, Into::into)
    }

    fn fill_words(&self, out: &mut [u128]) -> Result<(), FillError> {
        self.fill_as(out, Into::into)
    }

    fn waiting_callers(&self) -> Option<&Queue> {
        Some(&self.queue)
    }

    fn try_generate_word(&self) -> Result<u128, Stall> {
        self.try_generate().map(Into::into)
    }

    fn generate_word(&self) -> Result<u128, GenerateError> {
        self.generate().map(Into::into)
    }
}

impl<S: IdScheme, T, R> fmt::Debug for SharedMonotonic<S, T, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SharedMonotonic").field("scheme", &S::NAME).finish_non_exhaustive()
    }
}
