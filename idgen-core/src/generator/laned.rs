//! Defines a shared generator in which each thread reserves its own short range of ids (its
//! *lane*). Ids are in order within a thread.

use core::cell::Cell;
use core::fmt;
use std::sync::atomic::{AtomicU64, Ordering};

use super::engine::{Engine, LineShifts};
use super::lane::run_length;
use super::{DefaultTicks, Generator, Shared};
use crate::clock::Ticks;
use crate::hint::likely;
use crate::lane_run::LaneRun;
use crate::line::LineState;
use crate::observer::{Observer, Silent};
use crate::{FillError, GenerateError, Id, IdScheme, Line, Stall, Word};

/// How many lanes (reserved ranges of ids) a thread can keep at once, one for each generator. If a
/// thread uses more generators, it evicts the lane that it has not refilled for the longest time. The
/// unused ids of that lane are lost, and its generator has to reserve a new range.
const SLOTS: usize = 8;

thread_local! {
    static LANES: Lanes = const { Lanes([const { Slot::new() }; SLOTS]) };
}

/// The lanes of one thread. The lane that was refilled last comes first.
///
/// That lane serves most calls, and has a fixed address. If its address were computed from the
/// generator, each id would first follow the pointers to the generator. A lease adds one more pointer.
struct Lanes([Slot; SLOTS]);

impl Lanes {
    /// The slot of the generator `number`, if it has one.
    #[inline(always)]
    fn find(&self, number: u64) -> Option<&Slot> {
        if likely(self.0[0].number.get() == number) {
            Some(&self.0[0])
        } else {
            self.search(number)
        }
    }

    #[cold]
    #[inline(never)]
    fn search(&self, number: u64) -> Option<&Slot> {
        self.0.iter().find(|slot| slot.number.get() == number)
    }

    /// Takes the range of the generator `number` out of its slot. It is empty if there is no slot.
    ///
    /// The slot stays empty until `put_back` is called. So if this thread calls a generator again
    /// in between, that nested call cannot issue ids from the same range.
    #[inline]
    fn take_out(&self, number: u64) -> LaneRun {
        let Some(slot) = self.find(number) else { return LaneRun::EMPTY };
        slot.run.replace(LaneRun::EMPTY).from(slot.next.get())
    }

    /// Stores a range in the first slot. It replaces the generator's earlier lane, or else the last one.
    #[inline]
    fn put_back(&self, number: u64, run: LaneRun, offset: [u64; 2]) {
        let own = self.0.iter().position(|slot| slot.number.get() == number);
        for pair in self.0[..=own.unwrap_or(SLOTS - 1)].windows(2).rev() {
            let Slot { number, next, run, offset } = &pair[0];
            pair[1].set(number.get(), run.get().from(next.get()), offset.get());
        }
        self.0[0].set(number, run, offset);
    }
}

/// The ids that one thread has reserved from one generator.
///
/// The fields are separate `Cell`s because a `RefCell` is slower: each id would have to read back
/// the borrow flag that the previous call had just written.
struct Slot {
    /// The `number` of the generator that owns the slot, or 0 if the slot is empty.
    number: Cell<u64>,
    /// The next position of the range.
    next: Cell<u64>,
    /// The reserved positions (values of the generator's counter). `offset` is valid only until a
    /// carry into another field of the id, such as a snowflake's next tick. The fast path stops
    /// there, and the slow path computes a new `offset` for the rest of the range.
    run: Cell<LaneRun>,
    /// A 128-bit constant, stored in two halves, that turns a position of this range into an id:
    /// `id = Shifts::shift_low(position) + offset`. `Shifts::shift_low` shifts the position into
    /// place.
    offset: Cell<[u64; 2]>,
}

impl Slot {
    const fn new() -> Self {
        Self {
            number: Cell::new(0),
            next: Cell::new(0),
            run: Cell::new(LaneRun::EMPTY),
            offset: Cell::new([0; 2]),
        }
    }

    /// Returns the next reserved position, and the `offset` that turns it into an id. Returns
    /// `None` if the range is used up or out of date. `seen` is a snapshot of the shared counter.
    #[inline(always)]
    fn take(&self, seen: LineState) -> Option<(u64, [u64; 2])> {
        let position = self.next.get();
        if likely(self.run.get().permits(position, seen)) {
            self.next.set(position + 1);
            return Some((position, self.offset.get()));
        }
        None
    }

    #[inline]
    fn set(&self, number: u64, run: LaneRun, offset: [u64; 2]) {
        self.number.set(number);
        self.next.set(run.start());
        self.run.set(run);
        self.offset.set(offset);
    }
}

/// A thread-safe generator in which each thread reserves its own short range of ids, called a
/// *lane*. Threads rarely contend, but ids are only ordered within each thread.
///
/// An id is greater than every earlier id that the same thread got from this generator. Ids that
/// different threads get within a tick are in no particular order. In all other respects the
/// generator behaves as [`Shared`] does.
///
/// # Example
/// This example uses a fixed node id. Nothing stops a second generator from using the same one and
/// issuing duplicate ids, so applications should use `idgen::Ids`, which leases its node id.
/// ```
/// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
/// # use {idgen_core::Id, schemes::*};
/// use idgen_core::generator::{Builder, Generator};
///
/// let ids = Builder::<Snowflake>::new().node(7).laned()?;
/// let (first, second) = (ids.generate()?, ids.generate()?);
/// assert!(first < second);
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
pub struct Laned<S: IdScheme, T = DefaultTicks, O = Silent> {
    pub(super) shared: Shared<S, T, O>,
    /// Identifies this generator among all generators of the process. Never 0.
    number: u64,
    /// How many positions a thread reserves at once.
    length: u64,
}

impl<S: IdScheme, T: Ticks, O: Observer> Laned<S, T, O> {
    pub(super) fn over(shared: Shared<S, T, O>) -> Self {
        /// The number of the most recently created generator. The numbers only have to be unique,
        /// so relaxed ordering is enough.
        static LAST: AtomicU64 = AtomicU64::new(0);

        let number = LAST.fetch_add(1, Ordering::Relaxed) + 1;
        // The axis tells how many positions a tick has.
        let length = run_length(shared.engine.packer.axis());
        Self { shared, number, length }
    }

    /// Returns the counter behind this generator. Use it to grant or revoke windows, the ranges of
    /// ticks that the generator may issue.
    #[must_use]
    pub fn line(&self) -> &Line<T, O> {
        self.shared.line()
    }

    /// The next id of this thread's reserved range, if it has one.
    #[inline(always)]
    fn take(&self) -> Option<Id<S>> {
        let seen = self.shared.engine.line.peek();
        let taken = LANES.try_with(|lanes| lanes.find(self.number)?.take(seen));
        let (position, offset) = taken.ok().flatten()?;
        let shifted = self.shared.engine.shift_low::<LineShifts<S>>(position);
        Some(Id::completed(shifted.plus(S::Word::of_halves(offset))))
    }

    /// The slow path. Returns the next id of the thread's range if that range is still valid, and
    /// otherwise reserves a new range and returns its first id.
    #[cold]
    #[inline(never)]
    fn refill(&self) -> Result<Id<S>, Stall> {
        let taken = LANES.try_with(|lanes| lanes.take_out(self.number));
        // `try_with` fails if the thread is exiting and its thread-locals are already destroyed.
        let mut run = taken.unwrap_or(LaneRun::EMPTY);

        let Engine { line, packer, .. } = &self.shared.engine;
        let refilled = run.refill(line, self.length);
        let mut word = S::Word::default();
        let mut offset = [0; 2];
        match refilled {
            Ok(position) => {
                // One offset packs all positions up to the next carry into another field.
                run.stop_at(packer.stretch_end(position));
                word = packer.dress(position);
                offset = word.minus(packer.shifts().shift_low(position)).halves();
            }
            Err(_) => run.stop_at(0),
        }

        let _ = LANES.try_with(|lanes| lanes.put_back(self.number, run, offset));
        refilled.map(|_| Id::completed(word))
    }

    #[cold]
    #[inline(never)]
    fn refill_or<E>(&self, otherwise: impl FnOnce(Stall) -> Result<Id<S>, E>) -> Result<Id<S>, E> {
        self.refill().or_else(otherwise)
    }
}

impl<S: IdScheme, T: Ticks, O: Observer> Generator for Laned<S, T, O> {
    type Scheme = S;

    #[inline(always)]
    fn try_generate(&self) -> Result<Id<S>, Stall> {
        self.generate_or(Err)
    }

    #[inline(always)]
    fn generate(&self) -> Result<Id<S>, GenerateError> {
        self.generate_or(|stall| {
            let from_other_thread = |word| {
                self.forget_lane();
                Id::completed(word)
            };
            self.shared.engine.wait_for_packed(stall, || self.try_generate(), from_other_thread)
        })
    }

    #[inline(always)]
    fn generate_or<E>(
        &self,
        otherwise: impl FnOnce(Stall) -> Result<Id<S>, E>,
    ) -> Result<Id<S>, E> {
        match self.take() {
            Some(id) => Ok(id),
            None => self.refill_or(otherwise),
        }
    }

    #[inline]
    fn try_fill(&self, out: &mut [Id<S>]) -> Result<usize, Stall> {
        self.forget_lane();
        self.shared.try_fill(out)
    }

    #[inline]
    fn fill(&self, out: &mut [Id<S>]) -> Result<(), FillError> {
        self.forget_lane();
        self.shared.fill(out)
    }
}

impl<S: IdScheme, T: Ticks, O: Observer> Laned<S, T, O> {
    /// Discards this thread's reserved range. Call this before generating a batch of ids, and after
    /// another thread has generated an id for this one.
    ///
    /// Those ids come from the shared counter, so they are greater than those left in the range. If
    /// the thread kept using the range afterwards, its ids would be out of order.
    pub(super) fn forget_lane(&self) {
        let _ = LANES.try_with(|lanes| lanes.take_out(self.number));
    }
}

impl<S: IdScheme, T, O> fmt::Debug for Laned<S, T, O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Laned").field("scheme", &S::NAME).finish_non_exhaustive()
    }
}
