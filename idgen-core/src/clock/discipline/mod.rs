//! The state machine that decides how a clock follows wall time. It does not read any clock itself.
//!
//! The clock shows monotonic time plus an offset. The offset is adjusted to match wall time as long
//! as wall time is plausible.
//!
//! A wrong time cannot cause duplicate ids. A generator uses the time only as a lower bound for its
//! next tick, and never goes back to ids that it has already issued.

mod event;
mod pace;
mod settings;

use core::time::Duration;

pub use event::{
    ClockCounts, ClockEvent, ClockEvents, ClockHealth, ClockObserver, ClockState, Gap,
};
pub(super) use pace::{Pace, Slew};
pub use settings::{DisciplineSettings, OnAlert};

use super::NtpState;
use crate::UnixTime;

/// How far wall time may move back before it counts as a regression, in nanoseconds. Two clocks are
/// never read at exactly the same instant, so small differences are normal.
const TOLERANCE: i128 = 1_000_000;

/// How long a [`Pace`] stays valid, in nanoseconds. During this period, readers compute the time
/// from the pace and monotonic time. After it, wall time is read again.
pub(super) const PACE_VALID_NANOS: u64 = 10_000_000;

/// The input of one step of the state machine: what the clocks show at one instant.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Reading {
    /// The reading of the monotonic clock.
    pub monotonic: Duration,
    /// The reading of the wall clock.
    pub wall: UnixTime,
    /// The latest time that is known to appear in ids from another process. It may be later than
    /// any time that this clock has shown.
    pub issued: Option<UnixTime>,
    /// What the operating system reports about the accuracy of its clock, or `None` if it was not
    /// asked.
    pub ntp: Option<NtpState>,
}

/// A state machine that protects a clock from jumps of wall time.
///
/// Its input is monotonic time, wall time and the time in the latest id. Its output is the time to
/// show, a state, and events. The state depends on how far wall time is from the clock's own time.
/// If the latest id has a later time than the clock, both "behind" and "ahead" are measured from
/// that id's time.
///
/// | wall time is | state | what the clock does |
/// |---|---|---|
/// | up to 1 s behind | [`SmallRegression`] | steps back to wall time |
/// | more than 1 s behind | [`LargeRegression`] | runs 10 % slower until wall time catches up |
/// | more than 5 s ahead or behind | [`Skew`] | runs 10 % faster or slower to meet wall time |
/// | more than 30 s ahead or behind | [`Alert`] | depends on the [`OnAlert`] policy |
/// | elsewhere | [`Following`] | shows wall time |
///
/// After the clock steps back, a generator's latest ids are ahead of the clock. The generator
/// continues as long as this lead is within its allowed drift. Otherwise it waits for the clock.
///
/// The thresholds are [settings](DisciplineSettings). Running faster or slower than real time is
/// called *slewing*. Once the clock slews, it keeps doing so until it reaches wall time. The time
/// that the clock shows moves backwards only in a small regression.
///
/// [`SmallRegression`]: ClockState::SmallRegression
/// [`LargeRegression`]: ClockState::LargeRegression
/// [`Skew`]: ClockState::Skew
/// [`Alert`]: ClockState::Alert
/// [`Following`]: ClockState::Following
///
/// # Example
/// ```
/// use core::time::Duration;
/// use idgen_core::UnixTime;
/// use idgen_core::clock::{ClockState, Discipline, DisciplineSettings, Reading};
///
/// let at = |monotonic, wall| Reading {
///     monotonic: Duration::from_secs(monotonic),
///     wall: UnixTime::from_seconds(wall),
///     ..Reading::default()
/// };
/// let (mut clock, _) = Discipline::start(DisciplineSettings::default(), &at(50, 1_000));
/// clock.step(&at(50, 997)); // three seconds back
/// assert_eq!(clock.state(), ClockState::LargeRegression);
/// clock.step(&at(60, 1_007)); // ten seconds later, the clock has advanced by nine
/// assert_eq!(clock.time(Duration::from_secs(60)), UnixTime::from_seconds(1_009));
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Discipline {
    settings: DisciplineSettings,
    track: Track,
}

/// The state of the discipline's state machine. Times are in nanoseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Track {
    pub(super) pace: Pace,
    /// Monotonic time of the last step.
    pub(super) at: u64,
    /// The latest Unix time that the clock has shown or that issued ids contain.
    pub(super) high: i128,
    pub(super) state: ClockState,
    /// Monotonic time at which the clock stopped following wall time.
    pub(super) since: u64,
    /// Wall time minus the clock's time, at the last step.
    pub(super) gap: i128,
    pub(super) drifting: bool,
}

impl Discipline {
    /// Starts a clock at wall time.
    ///
    /// Ids from another process can contain a later time, given in `reading.issued`. The clock then
    /// behaves as if wall time had just jumped back from `reading.issued`.
    #[must_use]
    pub fn start(settings: DisciplineSettings, reading: &Reading) -> (Self, ClockEvents) {
        let at = nanos(reading.monotonic);
        let wall = reading.wall.as_nanos();
        let track = Track {
            pace: Pace::through(at, wall, Slew::None, settings.slew_percent),
            at,
            high: wall,
            state: ClockState::Following,
            since: at,
            gap: 0,
            drifting: false,
        };

        let mut clock = Self { settings, track };
        let events = clock.step(reading);
        (clock, events)
    }

    pub(super) const fn with_track(settings: DisciplineSettings, track: Track) -> Self {
        Self { settings, track }
    }

    pub(super) const fn track(&self) -> Track {
        self.track
    }

    /// Returns the clock's current state.
    #[must_use]
    pub const fn state(&self) -> ClockState {
        self.track.state
    }

    /// Returns how far wall time was from the clock after the last call of [`step`](Self::step).
    #[must_use]
    pub fn gap(&self) -> Gap {
        Gap::of_nanos(self.track.gap)
    }

    /// Returns the time that the disciplined clock reports at the given monotonic time.
    #[must_use]
    pub fn time(&self, monotonic: Duration) -> UnixTime {
        UnixTime::from_nanos(self.time_at(nanos(monotonic)))
    }

    /// Sets what the clock does when the gap to wall time exceeds the alert threshold.
    pub fn on_alert(&mut self, policy: OnAlert) {
        self.settings.on_alert = policy;
    }

    /// Updates the state from the clock readings of one instant, and returns the events.
    pub fn step(&mut self, reading: &Reading) -> ClockEvents {
        let before = self.track;
        let at = nanos(reading.monotonic).max(before.at);
        let wall = reading.wall.as_nanos();
        let issued = reading.issued.map_or(i128::MIN, UnixTime::as_nanos);

        // Find the latest time that the clock can have shown. Between calls of `step`, threads
        // compute the time themselves from the last `Pace`, which expires at `before.at +
        // PACE_VALID_NANOS`. A time computed from an expired pace is only an estimate, and does not
        // count as shown.
        let shown = self.time_at(at.min(before.at.saturating_add(PACE_VALID_NANOS)));
        let high = before.high.max(shown).max(issued);

        self.end_finished_slew(at);
        let (state, pace) = self.next_state(at, wall, high, issued);

        let mut events = ClockEvents::default();
        let fell = (high - wall).max(0);
        let signed_gap = if fell > 0 { -fell } else { wall - self.time_at(at) };
        self.push_state_events(&mut events, state, fell, Gap::of_nanos(signed_gap), at);

        let gap = wall - pace.at(at, self.settings.slew_percent);
        let was_following = before.state == ClockState::Following;
        let since = if was_following { at } else { before.since };
        self.track = Track { pace, at, high, state, since, gap, ..before };

        self.record_ntp(&mut events, reading.ntp);
        events
    }

    /// Restores normal speed if the clock has reached wall time since the last call of `step`.
    ///
    /// In an idle process, those calls are many seconds apart. A clock that kept running 10 %
    /// faster or slower in between would overshoot wall time.
    fn end_finished_slew(&mut self, at: u64) {
        let Track { pace, at: before, gap, .. } = self.track;
        let expected_wall = self.time_at(before) + gap + i128::from(at - before);
        let overshoot = match pace.slew() {
            Slew::None => return,
            Slew::Forward => self.time_at(at) - expected_wall,
            Slew::Back => expected_wall - self.time_at(at),
        };

        if overshoot > TOLERANCE && at - before > PACE_VALID_NANOS {
            // Set the clock slightly behind wall time. Otherwise jitter could make wall time appear
            // to be behind the clock, which would start a new slew.
            self.track.pace = self.pace(at, expected_wall - TOLERANCE, Slew::None);
        }
    }

    fn time_at(&self, at: u64) -> i128 {
        self.track.pace.at(at, self.settings.slew_percent)
    }

    /// Decides the state and the pace from this instant on, by the table of [`Discipline`].
    fn next_state(&self, at: u64, wall: i128, high: i128, issued: i128) -> (ClockState, Pace) {
        use ClockState::{Alert, Following, LargeRegression, Skew, SmallRegression};
        let settings = &self.settings;
        let [regression, skew, alert] =
            [settings.regression, settings.skew, settings.alert].map(|limit| {
                // Cannot fail: a duration has at most 2^64 seconds, so its nanoseconds fit in an
                // `i128`.
                i128::try_from(limit.as_nanos()).unwrap_or(i128::MAX)
            });

        let running = self.time_at(at);
        let state = self.track.state;
        let is_off_wall_time = matches!(state, LargeRegression | Skew | Alert);
        let follow = self.pace(at, wall, Slew::None);

        // `own` is the time that the clock would show if it ignored wall time. It is never earlier
        // than `high`, the latest time that was shown or that appears in an id.
        let own = if is_off_wall_time { running.max(high) } else { high };
        let behind = own - wall;

        let tolerance = if is_off_wall_time { 0 } else { TOLERANCE };
        if behind > tolerance {
            let back = self.pace(at, own, Slew::Back);
            // The arms go from the largest gap down, and the first match wins.
            return match behind {
                _ if behind > alert && settings.on_alert == OnAlert::Hold => {
                    (Alert, self.pace(at, own, Slew::None))
                }
                _ if behind > alert => (Alert, back),
                _ if behind > skew || matches!(state, Skew | Alert) => (Skew, back),
                _ if behind > regression || is_off_wall_time => (LargeRegression, back),
                _ => (SmallRegression, follow),
            };
        }

        // Wall time is level or ahead. If another process has already issued ids with a later time,
        // a forward jump up to that time is plausible, so it does not count towards the gap.
        let running = running.max(issued.min(wall));
        let ahead = wall - running;
        let slewing = self.track.pace.slew() == Slew::Forward && ahead > TOLERANCE;

        // Again the first match wins. Once the clock slews forward, it keeps doing so until it has
        // caught up with wall time, even after the gap has dropped below `skew`.
        match ahead {
            _ if ahead > alert && settings.on_alert == OnAlert::Hold => {
                (Alert, self.pace(at, running, Slew::None))
            }
            _ if ahead > alert => (Alert, follow),
            _ if ahead > skew || slewing => (Skew, self.pace(at, running, Slew::Forward)),
            _ => (Following, follow),
        }
    }

    /// Returns a pace that shows `time` at the monotonic time `at`, with this slew. If the current
    /// pace already does so, it is reused, so that no nanoseconds are lost to rounding.
    fn pace(&self, at: u64, time: i128, slew: Slew) -> Pace {
        let pace = self.track.pace;
        if pace.slew() == slew && self.time_at(at) == time {
            return pace;
        }
        Pace::through(at, time, slew, self.settings.slew_percent)
    }

    /// Adds to `events` the events for a change from the current state to `to`.
    fn push_state_events(
        &self,
        events: &mut ClockEvents,
        to: ClockState,
        fell: i128,
        gap: Gap,
        at: u64,
    ) {
        use ClockState::{Alert, Following, LargeRegression, Skew, SmallRegression};
        let from = self.track.state;
        if from == to {
            return;
        }

        if matches!(from, Following | SmallRegression) && fell > TOLERANCE {
            let large = to != SmallRegression;
            events.push(ClockEvent::Regressed { by: Gap::of_nanos(fell).size(), large });
        }

        match to {
            Skew => events.push(ClockEvent::Skewed { gap }),
            Alert => events.push(ClockEvent::Alerted { gap, policy: self.settings.on_alert }),
            Following => {
                let after = Duration::from_nanos(at.saturating_sub(self.track.since));
                events.push(ClockEvent::Recovered { from, after });
            }
            SmallRegression | LargeRegression => {}
        }
    }

    /// Records the report of the time service, and adds an event if the system's clock has started
    /// or stopped drifting.
    fn record_ntp(&mut self, events: &mut ClockEvents, ntp: Option<NtpState>) {
        let Some(state) = ntp else { return };
        let drifting = state.is_drifting(self.settings.ntp_offset);
        if drifting != self.track.drifting {
            self.track.drifting = drifting;
            events.push(if drifting {
                ClockEvent::Drifting { state }
            } else {
                ClockEvent::Settled { state }
            });
        }
    }
}

/// Monotonic time in nanoseconds: 64 bits hold 584 years.
#[inline]
pub(super) fn nanos(monotonic: Duration) -> u64 {
    u64::try_from(monotonic.as_nanos()).unwrap_or(u64::MAX)
}
