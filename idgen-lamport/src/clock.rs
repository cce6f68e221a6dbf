//! Implements logical clocks, which are generators that observe the ids of other generators.

use idgen_core::clock::Ticks;
use idgen_core::generator::{Generator, Shared};
use idgen_core::observer::Observer;
use idgen_core::{GenerateError, Id, IdScheme};

use crate::{ObserveError, Observed};

/// A generator whose ids are in causal order: an id is greater than the ids of all events that
/// happened before it, on any machine.
///
/// Each event takes its id from [`tick`](Self::tick). A message carries the id of its send event.
/// The receiver [observes](Self::observe) that id, and then takes its own id from `tick`.
///
/// `Ids` and a [`Shared`] generator are logical clocks if their ids sort by tick, then by sequence,
/// then by node id. With any other layout, a call to `observe` does not compile.
///
/// If the scheme has a timebase, so that its ticks stand for real time, the generator is a hybrid
/// logical clock. Otherwise its ticks are a plain counter, and it is a Lamport clock.
///
/// # Example
/// ```
/// # #[cfg(feature = "std")] {
/// use idgen_lamport::{Hlc, LogicalClock};
///
/// let (here, there) = (Hlc::clock()?, Hlc::clock()?);
/// let sent = here.tick()?;
/// there.observe(sent)?;
/// assert!(there.tick()? > sent);
/// # }
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
pub trait LogicalClock: Generator {
    /// Returns the id for a local event. If no id is available yet, waits for up to the generator's
    /// `max_wait`.
    ///
    /// # Errors
    /// Returns an error if no id becomes available within `max_wait`.
    fn tick(&self) -> Result<Id<Self::Scheme>, GenerateError> {
        self.generate()
    }

    /// Advances the clock past a remote id, so that every later `tick` returns a greater id.
    ///
    /// This guarantee survives a restart only if `tick` has returned an id since the call to
    /// `observe`.
    ///
    /// A clock can only issue ids within its current *window*, the range that it has been granted.
    /// If the remote id lies beyond that window, `tick` needs a new one. `Ids` asks its store for
    /// it. For a [`Shared`] clock, grant a window that begins at or after the clock's next value,
    /// [`Line::next`](idgen_core::Line::next).
    ///
    /// # Errors
    /// Returns an error if the remote id is too far ahead of this clock, or cannot be verified. The
    /// clock is then unchanged.
    fn observe(&self, remote: Id<Self::Scheme>) -> Result<(), ObserveError>;
}

impl<S: IdScheme, T: Ticks, O: Observer> LogicalClock for Shared<S, T, O> {
    fn observe(&self, remote: Id<S>) -> Result<(), ObserveError> {
        Observed::of(remote).raise(self.line())
    }
}
