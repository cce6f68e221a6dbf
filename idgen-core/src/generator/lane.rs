//! Lanes: handles that reserve a short range of ids from a shared generator, and issue them to one
//! owner.
//!
//! A shared generator needs an atomic addition for each id, which is slow if threads contend. A
//! lane reserves a *run* of consecutive positions (values of the generator's counter) at once. It
//! builds the first id from its position, and gets each further id by a plain addition.

use core::fmt;
use core::marker::PhantomData;
use core::ops::Deref;

use super::engine::Engine;
use super::{DefaultTicks, Shared};
use crate::clock::Ticks;
use crate::lane_run::LaneRun;
use crate::layout::Axis;
use crate::observer::{Observer, Silent};
use crate::{GenerateError, Id, IdScheme, Stall, Word};

/// The most ids that a lane reserves at once. Reserving many at once spreads the cost of a
/// reservation, which is about 100 ns if other threads are reserving too.
const MAX_RUN: u64 = 1_024;

/// Returns how many ids a lane reserves at once. This is at most a 64th of the ids in a tick, so
/// that 64 lanes can each get a range in the same tick.
pub(super) fn run_length(axis: Axis) -> u64 {
    (axis.first_of(1) / 64).clamp(1, MAX_RUN)
}

/// A handle to a shared generator, for use by one thread or task. It is faster than the generator,
/// because it reserves short ranges of ids and issues them without atomic operations.
///
/// A lane's ids are increasing, and differ from all other ids of the generator. The lane discards
/// its range when the next tick begins or the window ends. So the time in its ids is as up to date
/// as the generator's, and the generator's drift limit and window still apply.
///
/// [`Lane::over`] accepts any kind of pointer to the generator. Pass an `Arc` instead of a
/// reference to move the lane to another thread.
///
/// # Example
/// This example uses a fixed node id. Nothing stops a second generator from using the same one and
/// issuing duplicate ids, so applications should use `idgen::Ids`, which leases its node id.
/// ```
/// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
/// # use {idgen_core::Id, schemes::*};
/// use idgen_core::generator::{Lane, Shared};
/// use std::sync::Arc;
///
/// let ids = Arc::new(Shared::<Snowflake>::builder().node(7).shared()?);
/// let mut lane = Lane::over(Arc::clone(&ids));
/// let thread = std::thread::spawn(move || (lane.generate(), lane.generate()));
/// let (first, second) = thread.join().unwrap();
/// assert!(first? < second?);
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
pub struct Lane<P, S: IdScheme, T = DefaultTicks, O = Silent> {
    shared: P,
    cursor: Cursor<S::Word>,
    scheme: PhantomData<Parameters<S, T, O>>,
}

/// Tracks which of a lane's reserved ids comes next.
///
/// The fast path issues the ids from `word` up to `stop`, without updating `run`. So `run` counts
/// all of them as taken in advance, and `refill` gives back those that were not issued.
#[derive(Clone, Copy)]
struct Cursor<W> {
    /// The range that the lane has reserved. The fast path gets each id by adding `step` to the
    /// previous id, so it must stop before that addition would carry into another field. For a
    /// snowflake, it stops at the latest after the tick's last sequence number.
    run: LaneRun,
    /// The next id. The fast path writes only this field.
    word: W,
    /// The exclusive end for `word`. When `word` reaches it, the cursor must be refilled.
    stop: W,
    /// The difference between neighbouring ids, a power of two.
    step: W,
}

/// A `PhantomData` marker for `S`, `T` and `O`, of which the lane stores no values itself.
type Parameters<S, T, O> = fn() -> (S, T, O);

impl<S: IdScheme, T: Ticks, O: Observer> Shared<S, T, O> {
    /// Creates a lane: a handle for one owner that reserves short ranges of ids, and issues them
    /// without atomic operations.
    #[must_use]
    pub fn lane(&self) -> Lane<&Self, S, T, O> {
        Lane::over(self)
    }
}

impl<P, S, T, O> Lane<P, S, T, O>
where
    P: Deref<Target = Shared<S, T, O>>,
    S: IdScheme,
    T: Ticks,
    O: Observer,
{
    /// Creates a lane for a shared generator. Nothing is reserved until the first id is requested.
    pub fn over(shared: P) -> Self {
        let step = shared.engine.packer.step();
        // `word == stop` makes the cursor empty, so the first call takes the slow path.
        let cursor = Cursor { run: LaneRun::EMPTY, word: step, stop: step, step };
        Self { shared, cursor, scheme: PhantomData }
    }

    /// Returns the next id without waiting.
    ///
    /// # Errors
    /// Returns a [`Stall`] if no id is available right now.
    #[inline(always)]
    pub fn try_generate(&mut self) -> Result<Id<S>, Stall> {
        self.take_or(Cursor::refill)
    }

    /// Returns the next id. Waits for it if necessary, up to the generator's `max_wait`.
    ///
    /// # Errors
    /// Returns an error if no id becomes available within `max_wait`.
    #[inline(always)]
    pub fn generate(&mut self) -> Result<Id<S>, GenerateError> {
        self.take_or(Cursor::refill_or_wait)
    }

    /// Returns the next id of the range. If the range is used up or stale, calls `refill` for the
    /// id.
    #[inline(always)]
    fn take_or<E>(
        &mut self,
        refill: impl FnOnce(&mut Cursor<S::Word>, &Engine<S::Word, T, O>) -> Result<S::Word, E>,
    ) -> Result<Id<S>, E> {
        let engine = &self.shared.engine;
        let Cursor { word, stop, step, .. } = self.cursor;
        // The fast path: an id is left, and neither the tick nor the window has changed.
        if word != stop && self.cursor.run.is_current(engine.line.peek()) {
            self.cursor.word = word.plus(step);
            return Ok(Id::completed(word));
        }

        // Pass a copy of the cursor to the slow path. Passing a reference into `self` would keep
        // the compiler from holding the next id in a register, and each id would have to wait until
        // the previous one was stored to memory.
        let mut cursor = Cursor { word, ..self.cursor };
        let refilled = refill(&mut cursor, engine);
        self.cursor = Cursor { run: cursor.run, word: cursor.word, stop: cursor.stop, step };
        refilled.map(Id::completed)
    }

    /// Returns the generator that the lane reserves from.
    pub fn shared(&self) -> &Shared<S, T, O> {
        &self.shared
    }
}

impl<W: Word> Cursor<W> {
    /// The slow path. Returns the next id of the current range if that range is still valid, and
    /// otherwise reserves a new range and returns its first id.
    #[cold]
    #[inline(never)]
    fn refill<T: Ticks, O: Observer>(&mut self, engine: &Engine<W, T, O>) -> Result<W, Stall> {
        let Engine { line, packer, .. } = engine;
        // Give back the ids that the fast path has not issued. `step` is a power of two, so the
        // shift divides by it, and the count fits in the low 64 bits. Then empty the cursor, in
        // case the next step fails.
        let shift = Into::<u128>::into(self.step).trailing_zeros();
        let [_, unused] = (self.stop.minus(self.word) >> shift).halves();
        self.run.put_back(unused);
        self.stop = self.word;

        // Get the next position, from this run or a new one. Adding `step` works only until it
        // would carry into another field of the id, so stop the run there.
        let position = self.run.refill(line, run_length(packer.axis()))?;
        self.run.stop_at(packer.stretch_end(position));

        // Return that position's id, and hand the rest of the run to the fast path.
        let word = packer.dress(position);
        self.word = word.plus(self.step);
        self.stop = self.word.plus(W::place(self.run.take_all(), shift));
        Ok(word)
    }

    /// Like `refill`, but after a stall, waits in the generator's queue.
    #[cold]
    #[inline(never)]
    fn refill_or_wait<T: Ticks, O: Observer>(
        &mut self,
        engine: &Engine<W, T, O>,
    ) -> Result<W, GenerateError> {
        self.refill(engine).or_else(|stall| {
            // While this caller waits, the first caller in the queue may generate an id for it. The
            // flag is `true` for such an id, and `false` for one from this lane's own run.
            let own = || self.refill(engine).map(|word| (word, false));
            let (word, is_given) = engine.wait_for_packed(stall, own, |word| (word, true))?;
            if is_given {
                // Another thread generated this id. The ids left in the lane's range are lower, so
                // discard them to keep the lane's ids in order.
                self.run = LaneRun::EMPTY;
            }
            Ok(word)
        })
    }
}

impl<P, S: IdScheme, T, O> fmt::Debug for Lane<P, S, T, O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Lane")
            .field("scheme", &S::NAME)
            .field("run", &self.cursor.run)
            .finish_non_exhaustive()
    }
}
