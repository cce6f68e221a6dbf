//! The disciplined clock: it wraps another clock and smooths out its jumps. Any number of threads
//! can share it.
//!
//! # Design
//!
//! - *The disciplined clock computes its time from monotonic time, with a linear formula.* The
//!   formula has an offset and one of three speeds (normal, faster or slower), and fits in one
//!   `u64`. One function, `Discipline::step`, updates the formula from monotonic time, wall time
//!   and the last issued tick. It also yields the clock's new state and the events to report. The
//!   state takes ten words of memory.
//! - *The disciplined clock is as cheap to read as the wall clock.* A reader loads the formula and
//!   reads monotonic time. Every 10 ms, one reader takes a lock with a compare-exchange and calls
//!   `step`; no other thread waits for that reader. At high rates, a generator does not even read
//!   the clock: the ticker thread does, and the generator loads the cached tick.
//! - *Replacing the formula must not by itself move time back.* Other threads keep using the old
//!   formula while `step` runs. So each formula is valid for at most 10 ms, which bounds the time
//!   that they can compute from it. `step` starts the new formula at or after that bound. If the
//!   thread in `step` is paused, the clock stops when the old formula expires, until that thread is
//!   done.
//! - *The formula is double-buffered.* A reader loads two words, the formula and its start time,
//!   and both must come from the same call of `step`. So there are two copies of the pair. `step`
//!   writes the copy that is not in use, and then switches readers over to it.
//! - *If wall time steps back a little, the disciplined clock steps back too.* Generators continue
//!   as far as their drift allows and then wait, as they would on the plain wall clock. Only after
//!   a large step back does the clock add an offset to wall time, which hides the step.

mod track;

use core::fmt;
use core::time::Duration;

use self::track::AtomicTrack;
use super::discipline::{
    ClockCounts, ClockEvent, ClockHealth, ClockObserver, ClockState, Discipline,
    DisciplineSettings, Gap, OnAlert, PACE_VALID_NANOS, Pace, Reading, Slew, Track, nanos,
};
use super::{Clock, NtpState};
use crate::UnixTime;
use crate::ValueError;
use crate::observer::Silent;
use crate::sync::{AtomicU64, ForkCell, Ordering};

/// If wall time and monotonic time were read at most this many nanoseconds apart, the readings
/// count as one instant. Otherwise both times are read again.
const SAME_INSTANT_NANOS: u64 = 100_000;

/// How many times a thread checks whether another thread has finished updating the clock. The
/// checks take a few microseconds in total.
const UPDATE_CHECKS: u32 = if cfg!(loom) { 1 } else { 100 };

/// A placeholder for a monotonic time that has not been recorded yet.
const NEVER: u64 = u64::MAX;

/// The unlocked and locked values of `Disciplined::guard`. The guard has a third value, 0, in a new
/// clock, in the child of a fork, and in `fall_back_to`. It means that the stored state cannot be
/// trusted, and that the state machine must be restarted.
const FREE: u64 = 1;
const TAKEN: u64 = 2;

/// What the clock does about a gap beyond the alert threshold. `Disciplined::policy` stores it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Policy {
    /// [`OnAlert::Hold`].
    Hold,
    /// [`OnAlert::Follow`].
    Follow,
    /// This clock holds, but some generators follow a forward jump on their own: see
    /// [`DisciplineSettings::follow_forward`].
    HoldButLetGeneratorsFollow,
}

/// Wall time and monotonic time, read at nearly the same instant.
struct Sample {
    monotonic: Duration,
    wall: UnixTime,
    /// How much monotonic time passed while wall time was being read.
    uncertainty_nanos: u64,
}

/// A clock that follows another clock's wall time, but smooths out large jumps. By default it never
/// jumps back by more than one second, nor ahead by more than five. [`Discipline`] has the rules.
///
/// Reading this clock costs one reading of monotonic time and three loads. Every ten milliseconds,
/// one of the reading threads also reads wall time and updates the clock.
///
/// Other threads do not wait for the update, even if the updating thread is paused. They
/// extrapolate from the previous update, by at most ten milliseconds. This limit tells the updating
/// thread the latest time that any thread can have seen, and the update allows for it. So the
/// extrapolation does not make time run backwards from one thread to another.
///
/// In a forked child, the clock restarts from wall time.
///
/// # Example
/// ```
/// use core::time::Duration;
/// use idgen_core::UnixTime;
/// use idgen_core::clock::{Clock, ClockState, Disciplined, ScriptedClock};
///
/// let system = ScriptedClock::at(UnixTime::from_seconds(1_000_000));
/// let clock = Disciplined::new(&system);
/// system.advance(Duration::from_secs(1));
/// assert_eq!(clock.wall(), UnixTime::from_seconds(1_000_001));
///
/// system.set(UnixTime::from_seconds(2_000_000)); // a step of eleven days
/// system.advance(Duration::from_secs(1));
/// assert_eq!(clock.wall(), UnixTime::from_seconds(1_000_002));
/// let health = clock.health();
/// assert!(health.is_degraded());
/// assert_eq!(health.state, ClockState::Alert);
/// ```
pub struct Disciplined<C, O = Silent> {
    clock: C,
    observer: O,
    settings: DisciplineSettings,
    /// The Unix time at monotonic time 0, taken when the clock was made. The fields of `track` are
    /// relative to this time.
    base: i128,
    /// A lock. Only the thread that holds it updates the state machine and writes the fields of
    /// `track`. No thread ever waits for it.
    ///
    /// Locking uses acquire ordering and unlocking uses release, so that each holder sees what the
    /// previous holder wrote. In the child of a fork, the value is reset to 0.
    guard: ForkCell,
    track: AtomicTrack,
    /// `ntp` is the time service's last report, and `ntp_read_at` is the monotonic time at which it
    /// was read. Only the holder of `guard` writes them. Relaxed ordering is enough, because they
    /// publish no other data.
    ntp: AtomicU64,
    ntp_read_at: AtomicU64,
    /// The latest time that is known to appear in issued ids, in nanoseconds from `base`, or 0 if
    /// none is known. Any thread may raise it, and the holder of `guard` reads it. Relaxed ordering
    /// is enough, because it publishes no other data.
    issued: AtomicU64,
    /// A [`Policy`], as an integer. Relaxed ordering is enough, as for `issued`.
    policy: AtomicU64,
    counts: Counts,
}

/// Counters. The holder of the guard writes them with relaxed ordering, and any thread reads them.
#[derive(Debug, Default)]
struct Counts {
    small_regressions: AtomicU64,
    large_regressions: AtomicU64,
    skews: AtomicU64,
    alerts: AtomicU64,
    recoveries: AtomicU64,
    drifts: AtomicU64,
}

impl<C: Clock> Disciplined<C> {
    /// Wraps `clock` in a disciplined clock with the default thresholds.
    pub fn new(clock: C) -> Self {
        Self::new_unchecked(clock, DisciplineSettings::default(), Silent)
    }

    /// Wraps `clock` in a disciplined clock with the thresholds in `settings`.
    ///
    /// # Errors
    /// Returns an error if the thresholds are invalid: see [`DisciplineSettings::check`].
    pub fn with(clock: C, settings: DisciplineSettings) -> Result<Self, ValueError> {
        Self::observed(clock, settings, Silent)
    }
}

impl<C: Clock, O: ClockObserver> Disciplined<C, O> {
    /// Wraps `clock` in a disciplined clock with the thresholds in `settings`, and reports the
    /// clock's events to `observer`.
    ///
    /// # Errors
    /// Returns an error if the thresholds are invalid: see [`DisciplineSettings::check`].
    pub fn observed(
        clock: C,
        settings: DisciplineSettings,
        observer: O,
    ) -> Result<Self, ValueError> {
        settings.check()?;
        Ok(Self::new_unchecked(clock, settings, observer))
    }

    pub(super) fn new_unchecked(clock: C, settings: DisciplineSettings, observer: O) -> Self {
        let base = clock.wall().as_nanos() - i128::from(nanos(clock.monotonic()));
        let policy = match settings.on_alert {
            OnAlert::Hold if settings.follow_forward => Policy::HoldButLetGeneratorsFollow,
            OnAlert::Hold => Policy::Hold,
            OnAlert::Follow => Policy::Follow,
        };

        let disciplined = Self {
            clock,
            observer,
            settings,
            base,
            guard: ForkCell::new(0),
            track: AtomicTrack::default(),
            ntp: AtomicU64::new(NtpState::Unknown.word()),
            ntp_read_at: AtomicU64::new(NEVER),
            issued: AtomicU64::new(0),
            policy: AtomicU64::new(policy as u64),
            counts: Counts::default(),
        };
        disciplined.step();
        disciplined
    }

    /// Tells the clock that another process has already issued ids with the time `issued`. If wall
    /// time is far behind `issued`, the clock continues from `issued`, as if wall time had jumped
    /// back. If wall time has jumped ahead, the clock follows at least as far as `issued`.
    ///
    /// Use this when you start a generator from a stored record of an earlier generator. Pass the
    /// time at which the earlier generator's last window was granted: that generator's clock is
    /// known to have reached this time. Do not pass the end of the window, because the clock might
    /// never have reached it.
    pub fn go_on_from(&self, issued: UnixTime) {
        let nanos = (issued.as_nanos() - self.base).clamp(0, i64::MAX.into());
        self.issued.fetch_max(u64::try_from(nanos).unwrap_or(0), Ordering::Relaxed);
        self.step();
    }

    /// Sets what the clock does when the gap to wall time exceeds the alert threshold. The operator
    /// can use this method to resolve a degraded state. It turns
    /// [`DisciplineSettings::follow_forward`] off.
    pub fn on_alert(&self, policy: OnAlert) {
        let policy = match policy {
            OnAlert::Hold => Policy::Hold,
            OnAlert::Follow => Policy::Follow,
        };
        self.policy.store(policy as u64, Ordering::Relaxed);
        self.step();
    }

    /// Returns the health of the clock, as of at most ten milliseconds ago.
    pub fn health(&self) -> ClockHealth {
        // Update the clock first, if its last update has expired.
        self.pace_at(nanos(self.clock.monotonic()));
        let Track { state, gap, drifting, .. } = self.track.load(self.base);
        let ntp = NtpState::of_word(self.ntp.load(Ordering::Relaxed));
        ClockHealth { state, gap: Gap::of_nanos(gap), ntp, drifting }
    }

    /// Returns how often each kind of event has happened.
    pub fn counts(&self) -> ClockCounts {
        let counts = &self.counts;
        let relaxed = Ordering::Relaxed;
        ClockCounts {
            small_regressions: counts.small_regressions.load(relaxed),
            large_regressions: counts.large_regressions.load(relaxed),
            skews: counts.skews.load(relaxed),
            alerts: counts.alerts.load(relaxed),
            recoveries: counts.recoveries.load(relaxed),
            drifts: counts.drifts.load(relaxed),
        }
    }

    /// Returns the observer that receives this clock's events.
    pub const fn observer(&self) -> &O {
        &self.observer
    }

    fn has_policy(&self, policy: Policy) -> bool {
        self.policy.load(Ordering::Relaxed) == policy as u64
    }

    /// Returns the [`Pace`] that turns the monotonic time `now` into the clock's time, and the
    /// monotonic time from which that pace is valid. If the stored pace has expired, this method
    /// first tries to update the clock.
    #[inline]
    fn pace_at(&self, now: u64) -> (Pace, u64) {
        let (mut pace, mut at) = self.track.packed_pace();
        if now.saturating_sub(at) >= PACE_VALID_NANOS {
            (pace, at) = self.step_and_load(now);
        }
        (Pace::of_word(pace, self.base), at)
    }

    #[cold]
    fn step_and_load(&self, now: u64) -> (u64, u64) {
        if !self.keep_following(now) {
            self.step();
        }

        // Another thread may be updating the clock. Give it a moment, but never block on it.
        let (mut pace, mut valid_from) = self.track.packed_pace();
        for _ in 0..UPDATE_CHECKS {
            if now.saturating_sub(valid_from) < PACE_VALID_NANOS {
                break;
            }
            core::hint::spin_loop();
            (pace, valid_from) = self.track.packed_pace();
        }
        (pace, valid_from)
    }

    /// Renews the pace if the clock follows wall time and nothing has happened. Returns `false` if
    /// the state machine must decide.
    ///
    /// At low rates every id updates the clock, with cold caches. This path runs a fraction of the
    /// state machine's code.
    fn keep_following(&self, now: u64) -> bool {
        let Some(_held) = HeldGuard::try_take_free(&self.guard) else { return false };
        let Track { state, pace, at, .. } = self.track.load(self.base);
        if state != ClockState::Following || now < at || self.is_ntp_due(now) {
            return false;
        }

        let wall = self.clock.wall().as_nanos();
        let issued = self.base + i128::from(self.issued.load(Ordering::Relaxed));
        let agrees = wall.abs_diff(pace.at(now, 0)) <= SAME_INSTANT_NANOS.into() && issued <= wall;
        if agrees {
            self.track.publish(Pace::through(now, wall, Slew::None, 0).word(self.base), now);
        }
        agrees
    }

    /// Steps the state machine, unless another thread is doing so.
    #[cold]
    fn step(&self) {
        let Some(held) = HeldGuard::try_take(&self.guard) else { return };
        let reading = self.read();

        let mut settings = self.settings;
        let follows = self.has_policy(Policy::Follow);
        settings.on_alert = if follows { OnAlert::Follow } else { OnAlert::Hold };

        let (clock, events) = if held.must_restart {
            Discipline::start(settings, &reading)
        } else {
            let mut clock = Discipline::with_track(settings, self.track.load(self.base));
            let events = clock.step(&reading);
            (clock, events)
        };

        self.track.store(self.base, &clock.track());
        for event in events {
            self.count(&event);
        }

        // The observer may read this clock or block, so release the guard before calling it.
        drop(held);
        for event in events {
            self.observer.happened(event);
        }
    }

    /// Reads wall and monotonic time as of one instant. At intervals it also reads the report of
    /// the time service.
    fn read(&self) -> Reading {
        // If the thread is preempted between two readings, they describe different instants, which
        // looks like a jump of wall time. Try up to three times, and keep the tightest sample.
        let mut best = self.sample();
        for _ in 1..3 {
            if best.uncertainty_nanos <= SAME_INSTANT_NANOS {
                break;
            }
            let sample = self.sample();
            if sample.uncertainty_nanos <= best.uncertainty_nanos {
                best = sample;
            }
        }
        let Sample { monotonic, wall, .. } = best;

        let issued = self.issued.load(Ordering::Relaxed);
        let issued = (issued > 0).then(|| UnixTime::from_nanos(self.base + i128::from(issued)));
        Reading { monotonic, wall, issued, ntp: self.poll_ntp(nanos(monotonic)) }
    }

    /// Reads wall time between two readings of monotonic time, and pairs it with their midpoint.
    fn sample(&self) -> Sample {
        let before = self.clock.monotonic();
        let wall = self.clock.wall();
        let uncertainty_nanos = nanos(self.clock.monotonic().saturating_sub(before));
        let monotonic = before + Duration::from_nanos(uncertainty_nanos / 2);
        Sample { monotonic, wall, uncertainty_nanos }
    }

    fn poll_ntp(&self, at: u64) -> Option<NtpState> {
        if !self.is_ntp_due(at) {
            return None;
        }

        let state = self.clock.ntp();
        self.ntp_read_at.store(at.min(NEVER - 1), Ordering::Relaxed);
        self.ntp.store(state.word(), Ordering::Relaxed);
        Some(state)
    }

    fn is_ntp_due(&self, at: u64) -> bool {
        let ntp_read_at = self.ntp_read_at.load(Ordering::Relaxed);
        ntp_read_at == NEVER || at.saturating_sub(ntp_read_at) >= nanos(self.settings.ntp_interval)
    }

    fn count(&self, event: &ClockEvent) {
        let counts = &self.counts;
        let counter = match event {
            ClockEvent::Regressed { large: false, .. } => &counts.small_regressions,
            ClockEvent::Regressed { .. } => &counts.large_regressions,
            ClockEvent::Skewed { .. } => &counts.skews,
            ClockEvent::Alerted { .. } => &counts.alerts,
            ClockEvent::Recovered { .. } => &counts.recoveries,
            ClockEvent::Drifting { .. } => &counts.drifts,
            ClockEvent::Settled { .. } => return,
        };
        counter.fetch_add(1, Ordering::Relaxed);
    }
}

#[cfg(feature = "std")]
impl<C: Clock + Copy, O: ClockObserver + Default> Disciplined<C, O> {
    /// Creates an independent clock that starts at this clock's current time.
    pub(super) fn separate_copy(&self) -> Self {
        let copy = Self::new_unchecked(self.clock, self.settings, O::default());
        let reading = Reading { wall: self.wall_or_estimate(), ..copy.read() };
        let (discipline, _) = Discipline::start(self.settings, &reading);
        copy.track.store(copy.base, &discipline.track());
        copy
    }

    pub(super) fn copy_policy(&self, from: &Self) {
        self.policy.store(from.policy.load(Ordering::Relaxed), Ordering::Relaxed);
    }

    /// See [`DisciplineSettings::follow_forward`].
    #[doc(hidden)]
    pub fn lets_follow(&self) -> bool {
        self.has_policy(Policy::HoldButLetGeneratorsFollow)
    }

    pub(super) const fn skew(&self) -> Duration {
        self.settings.skew
    }
}

/// Holds the lock `Disciplined::guard`, and releases it on drop. The lock is therefore also
/// released if the inner clock panics.
struct HeldGuard<'a> {
    guard: &'a ForkCell,
    /// Whether the remembered state cannot be trusted.
    must_restart: bool,
}

impl<'a> HeldGuard<'a> {
    /// Takes the guard if it is free and the stored state can be trusted.
    fn try_take_free(guard: &'a ForkCell) -> Option<Self> {
        guard.compare_exchange(FREE, TAKEN, Ordering::Acquire, Ordering::Relaxed).ok()?;
        Some(Self { guard, must_restart: false })
    }

    /// Takes the guard, unless another thread holds it.
    fn try_take(guard: &'a ForkCell) -> Option<Self> {
        let take = |from| guard.compare_exchange(from, TAKEN, Ordering::Acquire, Ordering::Relaxed);
        match take(FREE) {
            Ok(_) => Some(Self { guard, must_restart: false }),
            // The clock is new, or this is the child of a fork. If two threads see the 0, only one
            // of them takes the guard.
            Err(0) if take(0).is_ok() => Some(Self { guard, must_restart: true }),
            Err(_) => None,
        }
    }
}

impl Drop for HeldGuard<'_> {
    fn drop(&mut self) {
        self.guard.store(FREE, Ordering::Release);
    }
}

impl<C: Clock, O: ClockObserver> Clock for Disciplined<C, O> {
    /// Returns the disciplined time.
    #[inline]
    fn wall(&self) -> UnixTime {
        let now = nanos(self.clock.monotonic());
        let (pace, at) = self.pace_at(now);
        let shown = now.clamp(at, at.saturating_add(PACE_VALID_NANOS));
        UnixTime::from_nanos(pace.at(shown, self.settings.slew_percent))
    }

    fn wall_or_estimate(&self) -> UnixTime {
        let now = nanos(self.clock.monotonic());
        let (pace, at) = self.pace_at(now);
        let now = now.max(at);
        let percent = self.settings.slew_percent;

        // If the pace has expired, we do not know whether the clock is still slewing (running fast
        // or slow to meet wall time). Compute the time for both cases; `steady` is the case in
        // which the slew ended when the pace expired. Return the earlier of the two, because after
        // a late estimate the clock would have to fall back, which stalls a generator.
        let shown = now.min(at.saturating_add(PACE_VALID_NANOS));
        let last = pace.at(shown, percent);
        if now == shown {
            return UnixTime::from_nanos(last);
        }

        let steady = last + i128::from(now - shown);
        // Wall time may have been set back since the last update, which can be hours ago. The next
        // update would then continue from wall time or from `last`.
        let limit = self.clock.wall().as_nanos().max(last);
        UnixTime::from_nanos(steady.min(pace.at(now, percent)).min(limit))
    }

    fn monotonic(&self) -> Duration {
        self.clock.monotonic()
    }

    fn wait(&self, duration: Duration) {
        self.clock.wait(duration);
    }

    fn go_on_from(&self, issued: UnixTime) {
        self.go_on_from(issued);
    }

    fn fall_back_to(&self, confirmed: UnixTime) {
        let wall = self.clock.wall().as_nanos();
        let skew = self.settings.skew.as_nanos();
        let own = self.wall().as_nanos();

        // Only step back if the clock is far ahead. Slewing closes a smaller lead, and keeps ids in
        // order.
        let is_far_ahead = own > wall && own.abs_diff(wall) > self.settings.alert.as_nanos();
        if is_far_ahead && wall.abs_diff(confirmed.as_nanos()) <= skew {
            self.issued.store(0, Ordering::Relaxed);
            // If another thread is updating the clock, nothing happens, and the caller tries again.
            _ = self.guard.compare_exchange(FREE, 0, Ordering::Relaxed, Ordering::Relaxed);
            self.step();
        }
    }

    fn ntp(&self) -> NtpState {
        self.clock.ntp()
    }
}

impl<C, O> fmt::Debug for Disciplined<C, O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Disciplined")
            .field("settings", &self.settings)
            .field("track", &self.track)
            .finish_non_exhaustive()
    }
}

#[cfg(all(test, not(loom)))]
mod tests;
