//! The process-wide clock.

use core::fmt;
use std::boxed::Box;

use once_cell::race::OnceBox;

use super::discipline::{ClockEvent, ClockObserver, DisciplineSettings};
use super::{Disciplined, SystemClock};

use crate::ValueError;

const IN_USE: ValueError = ValueError::new(
    "the process clock is already in use; configure it before creating the first generator",
);

/// The process-wide clock: the system clock, with large jumps smoothed out by [`Disciplined`].
/// [`Ticker::global`](super::Ticker::global) follows it, and so does every generator without a
/// clock of its own.
///
/// To be told about jumps and other clock events, set an observer. You can do so at any time, but
/// only once.
///
/// # Example
/// ```
/// use idgen_core::clock::{ClockEvent, ClockObserver, ProcessClock};
///
/// struct Log;
///
/// impl ClockObserver for Log {
///     fn happened(&self, event: ClockEvent) {
///         eprintln!("idgen: {event}");
///     }
/// }
///
/// let clock = ProcessClock::global();
/// assert!(clock.observer().set(Box::new(Log)).is_ok());
/// println!("{}", clock.health()); // good: clock following, wall time 0ns behind, ...
/// ```
pub type ProcessClock = Disciplined<SystemClock, LateObserver>;

/// The clock of the process.
///
/// A `OnceLock` would not be safe across a fork. If the process forked while another thread was
/// initialising the lock, the child would wait forever for a thread that it does not have.
/// `OnceBox` never waits: if two threads initialise it at once, both create a clock and one clock
/// is dropped.
static GLOBAL: OnceBox<ProcessClock> = OnceBox::new();

impl ProcessClock {
    /// Returns the process clock. It uses the default thresholds unless you
    /// [configure](Self::configure) it first.
    pub fn global() -> &'static Self {
        GLOBAL.get_or_init(|| {
            let settings = DisciplineSettings { follow_forward: true, ..Default::default() };
            Box::new(Self::new_unchecked(SystemClock, settings, LateObserver::default()))
        })
    }

    /// Returns the process clock if it has been created.
    #[doc(hidden)]
    #[must_use]
    pub fn if_started() -> Option<&'static Self> {
        GLOBAL.get()
    }

    /// Sets the thresholds of the process clock. Call this before creating any generator.
    ///
    /// # Errors
    /// Returns an error if the thresholds are invalid, or the clock is already in use.
    pub fn configure(settings: DisciplineSettings) -> Result<&'static Self, ValueError> {
        let clock = Self::observed(SystemClock, settings, LateObserver::default())?;
        GLOBAL.set(Box::new(clock)).map_err(|_| IN_USE)?;
        Ok(Self::global())
    }
}

/// An observer that can be set once, after the clock has been created. Using it never blocks.
#[derive(Default)]
pub struct LateObserver(OnceBox<Box<dyn ClockObserver>>);

impl LateObserver {
    /// Sets the observer, which receives the events from now on.
    ///
    /// # Errors
    /// Returns `observer` back as the error if an observer is already set.
    pub fn set(&self, observer: Box<dyn ClockObserver>) -> Result<(), Box<dyn ClockObserver>> {
        self.0.set(Box::new(observer)).map_err(|observer| *observer)
    }
}

impl ClockObserver for LateObserver {
    fn happened(&self, event: ClockEvent) {
        if let Some(observer) = self.0.get() {
            observer.happened(event);
        }
    }
}

impl fmt::Debug for LateObserver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("LateObserver").field(&self.0.get().is_some()).finish()
    }
}
