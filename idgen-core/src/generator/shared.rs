//! The shared generator: strict order over all threads.

use core::fmt;

use super::engine::{Engine, LineShifts, id_of};
use super::{DefaultTicks, Generator};
use crate::clock::Ticks;
use crate::observer::{Observer, Silent};
use crate::{FillError, GenerateError, Id, IdScheme, Line, Stall};

/// A lock-free generator that threads can share. Its ids are in strict order: if one call ends
/// before another begins, the later call gets the greater id, even on another thread.
///
/// If the sequence of a tick is exhausted, the generator continues in the next tick. If the clock
/// moves back, the generator continues from its last id. In both cases ids run ahead of the clock,
/// but no further than the allowed drift. At that limit, [`try_generate`](Generator::try_generate)
/// returns a `Stall`, and [`generate`](Generator::generate) waits for up to `max_wait`. Calls that
/// stall have no effect on later ids.
///
/// After the layout's last tick, both methods always return an error.
///
/// Under very heavy load, contention between threads reduces throughput. When their combined rate
/// exceeds 60 million ids per second, the generator makes them back off: at most one call in 1,024
/// waits, for up to 64 µs.
///
/// Two generators with the same node id must not run at the same time, because they could issue the
/// same ids. For that reason a generator is neither `Clone` nor `Copy`. Share it by reference or in
/// an `Arc`.
///
/// # Example
/// This example uses a fixed node id. Nothing stops a second generator from using the same one and
/// issuing duplicate ids, so applications should use `idgen::Ids`, which leases its node id.
/// ```
/// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
/// # use {idgen_core::Id, schemes::*};
/// use idgen_core::generator::{Generator, Shared};
///
/// let ids = Shared::<Snowflake>::builder().node(7).shared()?;
/// let (first, second) = (ids.generate()?, ids.generate()?);
/// assert!(first < second && first.node() == 7);
/// assert_eq!(ids.generate_batch(1_000)?.len(), 1_000);
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
pub struct Shared<S: IdScheme, T = DefaultTicks, O = Silent> {
    pub(super) engine: Engine<S::Word, T, O>,
}

impl<S: IdScheme, T: Ticks, O: Observer> Shared<S, T, O> {
    /// Returns the counter behind this generator. Use it to grant or revoke windows, the ranges of
    /// ticks that the generator may issue.
    #[must_use]
    pub fn line(&self) -> &Line<T, O> {
        &self.engine.line
    }

    /// Waits until the clock has reached the counter. A generator that was built without a window
    /// starts `max_drift + 1` ticks ahead of the clock, and this waits no longer than that.
    #[cfg(feature = "std")]
    #[doc(hidden)]
    pub fn settle(&self) {
        let line = self.line();
        let tick = line.axis().tick_of(line.next());
        let ahead = tick.saturating_sub(line.ticks().read());
        let ticks = ahead.min(line.max_drift().saturating_add(1));
        let tick_nanos = S::TIMEBASE.map_or(0, |timebase| timebase.tick_nanos());
        let at_most = core::time::Duration::from_nanos(ticks.saturating_mul(tick_nanos));
        line.ticks().wait_for(tick, at_most);
    }
}

impl<S: IdScheme, T: Ticks, O: Observer> Generator for Shared<S, T, O> {
    type Scheme = S;

    #[inline(always)]
    fn try_generate(&self) -> Result<Id<S>, Stall> {
        self.generate_or(Err)
    }

    #[inline(always)]
    fn generate(&self) -> Result<Id<S>, GenerateError> {
        self.generate_or(|stall| {
            self.engine.wait_for_packed(stall, || self.try_generate(), Id::completed)
        })
    }

    #[inline(always)]
    fn generate_or<E>(
        &self,
        otherwise: impl FnOnce(Stall) -> Result<Id<S>, E>,
    ) -> Result<Id<S>, E> {
        match self.engine.line.take() {
            Ok(position) => Ok(Id::completed(self.engine.pack::<LineShifts<S>>(position))),
            Err(stall) => otherwise(stall),
        }
    }

    #[inline]
    fn try_fill(&self, out: &mut [Id<S>]) -> Result<usize, Stall> {
        self.engine.try_fill(out, Id::completed)
    }

    #[inline]
    fn fill(&self, out: &mut [Id<S>]) -> Result<(), FillError> {
        let words = |words: &mut [u128]| self.engine.try_fill(words, Into::into);
        self.engine.fill(words, out, id_of, |rest| self.engine.try_fill(rest, Id::completed))
    }
}

impl<S: IdScheme, T, O> fmt::Debug for Shared<S, T, O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Shared").field("scheme", &S::NAME).finish_non_exhaustive()
    }
}
