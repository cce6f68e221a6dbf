//! Defines the state, events, counters and health of a disciplined clock (a clock that smooths out
//! jumps of wall time).

use core::fmt;
use core::time::Duration;

use super::super::NtpState;
use super::OnAlert;
use crate::observer::Silent;

/// The current state of a disciplined clock.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum ClockState {
    /// The clock shows wall time.
    #[default]
    Following,
    /// Wall time has jumped back a little, and the clock has followed it. Generators continue from
    /// their last id, so their ids are ahead of the clock. If the ids get as far ahead as the
    /// allowed drift, generators wait for the clock.
    SmallRegression,
    /// Wall time has jumped back so far that generators cannot wait for it to catch up. The clock
    /// continues from the last time it showed, and runs slower (slews) until wall time catches up.
    LargeRegression,
    /// Wall time is far ahead or behind. The clock runs faster or slower until the two agree.
    Skew,
    /// Wall time is so far ahead or behind that the operator has to decide which time is right. The
    /// clock ignores wall time and advances with monotonic time, unless the operator chose
    /// [`OnAlert::Follow`].
    Alert,
}

impl ClockState {
    const ALL: [Self; 5] =
        [Self::Following, Self::SmallRegression, Self::LargeRegression, Self::Skew, Self::Alert];

    pub(crate) const fn word(self) -> u64 {
        self as u64
    }

    pub(crate) fn of_word(word: u64) -> Self {
        Self::ALL.into_iter().find(|state| state.word() == word).unwrap_or_default()
    }
}

impl fmt::Display for ClockState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Following => "following",
            Self::SmallRegression => "small-regression",
            Self::LargeRegression => "large-regression",
            Self::Skew => "skew",
            Self::Alert => "alert",
        })
    }
}

/// How far wall time is from the disciplined clock, and in which direction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Gap {
    /// Wall time is behind the clock, or equal to it.
    Behind(Duration),
    /// Wall time is ahead of the clock.
    Ahead(Duration),
}

impl Gap {
    /// The gap for this difference in nanoseconds: wall time minus the clock's time.
    pub(crate) fn of_nanos(nanos: i128) -> Self {
        let size = u64::try_from(nanos.unsigned_abs()).unwrap_or(u64::MAX);
        let size = Duration::from_nanos(size);
        if nanos > 0 { Self::Ahead(size) } else { Self::Behind(size) }
    }

    /// Returns the gap in seconds. It is positive if wall time is ahead.
    #[must_use]
    pub const fn seconds(self) -> f64 {
        match self {
            Self::Ahead(size) => size.as_secs_f64(),
            Self::Behind(size) => 0.0 - size.as_secs_f64(),
        }
    }

    /// Returns the size of the gap, without its direction.
    #[must_use]
    pub const fn size(self) -> Duration {
        match self {
            Self::Behind(size) | Self::Ahead(size) => size,
        }
    }
}

impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Behind(size) => write!(f, "{size:?} behind"),
            Self::Ahead(size) => write!(f, "{size:?} ahead"),
        }
    }
}

/// An event reported by a disciplined clock. Its `Display` output says how the clock reacted and
/// what the operator can do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ClockEvent {
    /// Wall time fell behind a time that the clock has already shown, or behind the time of issued
    /// ids.
    Regressed {
        /// How far wall time fell behind.
        by: Duration,
        /// Whether the jump was too large for generators to wait until wall time catches up. If so,
        /// the clock does not follow the jump, but continues from its last time.
        large: bool,
    },
    /// Wall time is far ahead or behind, so the clock catches up gradually (slews) instead of
    /// jumping.
    Skewed {
        /// How far wall time is from the clock.
        gap: Gap,
    },
    /// Wall time is so far ahead or behind that the operator's policy decides what the clock does.
    Alerted {
        /// How far wall time is from the clock.
        gap: Gap,
        /// The policy that the clock applies.
        policy: OnAlert,
    },
    /// The clock follows wall time again.
    Recovered {
        /// The state that the clock has left.
        from: ClockState,
        /// How long the clock did not follow wall time.
        after: Duration,
    },
    /// The time service reports that the system clock is inaccurate, or there is no time service.
    Drifting {
        /// What the operating system reports about the accuracy of its clock.
        state: NtpState,
    },
    /// The time service reports that the system clock is accurate again.
    Settled {
        /// What the operating system reports about the accuracy of its clock.
        state: NtpState,
    },
}

impl fmt::Display for ClockEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Regressed { by, large } => {
                write!(f, "wall time fell {by:?} behind; {}", RegressionAdvice(*large))
            }
            Self::Skewed { gap } => write!(
                f,
                "wall time is {gap}, so the clock is slewing towards it; check the time service \
                 (chronyc tracking)"
            ),
            Self::Alerted { gap, policy } => write!(
                f,
                "wall time is {gap}; {}: check which clock is right",
                AlertAction(*policy)
            ),
            Self::Recovered { from, after } => {
                write!(f, "following wall time again, {after:?} after {from}")
            }
            Self::Drifting { state } => write!(
                f,
                "the system's clock is {state}; check the time service (timedatectl, chronyc \
                 tracking)"
            ),
            Self::Settled { state } => write!(f, "the system's clock is {state} again"),
        }
    }
}

impl core::error::Error for ClockEvent {}

/// The advice in the message about a backward jump. The flag is `true` for a large one.
struct RegressionAdvice(bool);

impl fmt::Display for RegressionAdvice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.0 {
            "continuing from the last time and slewing back; configure the time service to slew, \
             not step"
        } else {
            "ids continue within the allowed drift, then wait for wall time to catch up"
        })
    }
}

struct AlertAction(OnAlert);

impl fmt::Display for AlertAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self.0 {
            OnAlert::Hold => {
                "staying on monotonic time until wall time returns or you choose to follow it"
            }
            OnAlert::Follow => "following it, as configured",
        })
    }
}

/// The events from one update of the clock's state machine, in order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ClockEvents([Option<ClockEvent>; 3]);

impl ClockEvents {
    pub(crate) fn push(&mut self, event: ClockEvent) {
        if let Some(free) = self.0.iter_mut().find(|slot| slot.is_none()) {
            *free = Some(event);
        }
    }

    /// Returns `true` if there is no event.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.0[0].is_none()
    }
}

impl IntoIterator for ClockEvents {
    type Item = ClockEvent;
    type IntoIter = core::iter::Flatten<core::array::IntoIter<Option<ClockEvent>, 3>>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter().flatten()
    }
}

/// Receives the events of a disciplined clock.
///
/// The observer runs on whichever thread reads the clock when the event is noticed: a thread of the
/// program in the middle of generating an id, the ticker thread, or a lease's keeper thread. That
/// thread may hold a generator's lock.
///
/// So an observer **must not generate ids**, not even through a logger that gives each entry an id.
/// The call could wait forever. It should also return quickly, because id generation may wait for
/// it. To do more, send the event to a thread of your own.
pub trait ClockObserver: Send + Sync {
    /// Called for each event of the clock.
    fn happened(&self, event: ClockEvent) {
        let _ = event;
    }
}

impl ClockObserver for Silent {}

impl<O: ClockObserver + ?Sized> ClockObserver for &O {
    fn happened(&self, event: ClockEvent) {
        (**self).happened(event);
    }
}

#[cfg(feature = "alloc")]
impl<O: ClockObserver + ?Sized> ClockObserver for alloc::sync::Arc<O> {
    fn happened(&self, event: ClockEvent) {
        (**self).happened(event);
    }
}

/// How often each kind of event has happened to a disciplined clock.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ClockCounts {
    /// The number of small backward jumps of wall time, which generators could wait out.
    pub small_regressions: u64,
    /// The number of backward jumps of wall time that were too large for generators to wait out.
    pub large_regressions: u64,
    /// The number of times that the clock started to run faster or slower to meet wall time.
    pub skews: u64,
    /// The number of times that the clock entered [`ClockState::Alert`].
    pub alerts: u64,
    /// The number of times that the clock resumed following wall time.
    pub recoveries: u64,
    /// The number of times that the time service started to report an inaccurate system clock.
    pub drifts: u64,
}

/// The health of a disciplined clock.
///
/// It prints as one line, suitable for a log or a health check endpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ClockHealth {
    /// The clock's current state.
    pub state: ClockState,
    /// How far wall time is from the clock.
    pub gap: Gap,
    /// What the operating system reports about the accuracy of its clock.
    pub ntp: NtpState,
    /// Whether `ntp` says that the system clock is unsynchronised, or off by more than the
    /// settings allow.
    pub drifting: bool,
}

impl ClockHealth {
    /// Returns `true` if the clock is in the alert state, which needs a decision from the operator.
    /// Generators keep issuing ids in this state, but the time in those ids may be wrong.
    #[must_use]
    pub fn is_degraded(&self) -> bool {
        self.state == ClockState::Alert
    }

    /// Returns `true` if the clock follows wall time and the system clock is accurate.
    #[must_use]
    pub fn is_good(&self) -> bool {
        self.state == ClockState::Following && !self.drifting
    }
}

impl fmt::Display for ClockHealth {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { state, gap, ntp, .. } = self;
        let verdict = if self.is_degraded() {
            "degraded"
        } else if self.is_good() {
            "good"
        } else {
            "warning"
        };
        write!(f, "{verdict}: clock {state}, wall time {gap}, time service {ntp}")
    }
}
