//! Implements logical clocks, which are generators that observe the ids of other generators.

use core::fmt;

use idgen_core::clock::Ticks;
use idgen_core::generator::{Generator, Shared};
use idgen_core::layout::{Kind, Layout};
use idgen_core::observer::Observer;
use idgen_core::{GenerateError, Id, IdScheme, WindowError};

/// Limits how far an observed id may move a Lamport clock forwards: by at most `1 / LEAPS` of the
/// counter's whole range.
const LEAPS: u64 = 32;

/// A generator with ids in causal order: an id is greater than the ids of all events that happened
/// before it, on any machine.
///
/// Each event takes its id from [`tick`](Self::tick). A message carries the id of its send event.
/// The receiver [observes](Self::observe) that id, and then takes its own id from `tick`.
///
/// A [`Shared`] generator is a logical clock if its ids sort by tick, then by sequence, then by
/// node id. With any other layout, a call to `observe` does not compile.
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
    /// If no id became available in that time. The error says why.
    fn tick(&self) -> Result<Id<Self::Scheme>, GenerateError> {
        self.generate()
    }

    /// Tells the clock about a remote id. Every later `tick` returns a greater id.
    ///
    /// This promise survives a restart only if `tick` has returned an id since the call to
    /// `observe`.
    ///
    /// A clock can only issue ids within its current *window*, the range that it has been granted.
    /// If the remote id lies beyond that window, `tick` fails until the clock is granted a new
    /// window. The new window must begin at or after the clock's next value,
    /// [`Line::next`](idgen_core::Line::next).
    ///
    /// # Errors
    /// If the id is so far ahead that it cannot be right. Then the clock does not change.
    fn observe(&self, remote: Id<Self::Scheme>) -> Result<(), ObserveError>;
}

/// A remote id that no working clock can have made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ObserveError {
    /// The id's time is ahead of this clock by more than the allowed difference between clocks.
    Ahead {
        /// Tick of the id.
        remote: u64,
        /// Tick of this machine's clock.
        now: u64,
        /// Number of ticks that an id may be ahead.
        max_drift: u64,
    },
    /// The id's counter is too far ahead of this Lamport clock. The clock would have to jump there,
    /// and a few jumps of that size would exhaust its counter.
    Leap {
        /// Counter of the id.
        remote: u64,
        /// This clock's next counter value.
        next: u64,
        /// Greatest leap that is allowed.
        max_leap: u64,
    },
    /// The id is past the end of the layout.
    PastEnd(WindowError),
}

impl fmt::Display for ObserveError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Ahead { remote, now, max_drift } => write!(
                f,
                "the observed tick {remote} is {} ahead of this clock (now {now}), but the limit \
                 is {max_drift}; check the time service of both machines, or build the clock with \
                 a greater max_drift",
                remote - now
            ),
            Self::Leap { remote, next, max_leap } => write!(
                f,
                "the observed counter {remote} is {} ahead of this clock (next {next}), but the \
                 limit is {max_leap}; if the counter is correct, grant the clock a window that \
                 starts there",
                remote - next
            ),
            Self::PastEnd(error) => error.fmt(f),
        }
    }
}

impl core::error::Error for ObserveError {}

impl From<WindowError> for ObserveError {
    fn from(error: WindowError) -> Self {
        Self::PastEnd(error)
    }
}

impl<S: IdScheme, T: Ticks, O: Observer> LogicalClock for Shared<S, T, O> {
    fn observe(&self, remote: Id<S>) -> Result<(), ObserveError> {
        const { assert!(is_causal(&S::LAYOUT), "causal ids need tick, sequence, then node") };
        let (line, tick) = (self.line(), remote.tick());
        let axis = line.axis();
        if S::TIMEBASE.is_some() {
            let (now, max_drift) = (line.ticks().read(), line.max_drift());
            if tick > now.saturating_add(max_drift) {
                return Err(ObserveError::Ahead { remote: tick, now, max_drift });
            }
        } else {
            let (next, max_leap) = (axis.tick_of(line.next()), axis.end_tick() / LEAPS);
            if tick > next.saturating_add(max_leap) {
                return Err(ObserveError::Leap { remote: tick, next, max_leap });
            }
        }
        // Move the generator's internal counter past the remote id's sequence number. One sequence
        // number can span several counter values (positions). For example, a generator that owns a
        // block of four node ids has four positions for each sequence number. Skip all of them.
        let first = axis.first_of(tick);
        let positions_per_tick = axis.first_of(1);
        let positions_per_sequence = positions_per_tick / (1 << S::LAYOUT.sequence_bits());
        Ok(line.observe(first + (remote.sequence() + 1) * positions_per_sequence - 1)?)
    }
}

/// Returns whether ids sort by tick, then by sequence, then by node id, and have no random or data
/// fields.
const fn is_causal(layout: &Layout) -> bool {
    let (fields, mut i) = (layout.fields(), 0);
    let mut node = false;
    while i < fields.len() {
        match fields[i].kind() {
            Kind::Node | Kind::Shard => node = true,
            Kind::Sequence if node => return false,
            Kind::Random | Kind::Data => return false,
            _ => {}
        }
        i += 1;
    }
    layout.is_time_ordered()
}
