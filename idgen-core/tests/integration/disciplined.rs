//! Tests the disciplined clock that threads share: its events, and the times that it shows.

use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use idgen_core::UnixTime;
use idgen_core::clock::{
    Clock, ClockEvent, ClockObserver, ClockState, DisciplineSettings, Disciplined, Gap, NtpState,
    OnAlert, ScriptedClock,
};

use ClockState::{Following, LargeRegression, Skew, SmallRegression};

/// How often the disciplined clock reads the system's wall time.
const READ_INTERVAL: Duration = Duration::from_millis(10);

#[derive(Default)]
struct EventLog(Mutex<Vec<String>>);

impl ClockObserver for EventLog {
    fn happened(&self, event: ClockEvent) {
        self.0.lock().unwrap().push(event.to_string());
    }
}

#[test]
fn each_transition_shows_in_events_counters_and_health() {
    let system = ScriptedClock::at(UnixTime::from_seconds(1_000_000));
    let log = Arc::new(EventLog::default());
    let settings = DisciplineSettings::default();
    let clock = Disciplined::observed(&system, settings, Arc::clone(&log)).unwrap();
    let take_events = || std::mem::take(&mut *log.0.lock().unwrap());
    assert!(clock.health().is_good());
    assert_eq!(
        clock.health().to_string(),
        "good: clock following, wall time 0ns behind, time service unknown"
    );

    let set = |millis| {
        system.advance(READ_INTERVAL);
        system.set(UnixTime::from_millis(millis));
    };
    set(999_997_010);
    assert_eq!(clock.health().state, LargeRegression);
    assert_eq!(
        take_events(),
        ["wall time fell 3s behind; continuing from the last time and slewing back; configure \
          the time service to slew, not step"]
    );
    set(1_000_020_000);
    assert_eq!(clock.health().state, Skew);
    set(1_000_050_030);
    let health = clock.health();
    assert!(health.is_degraded() && !health.is_good());
    assert_eq!(health.gap, Gap::Ahead(Duration::from_secs(50)));
    assert!(
        take_events()
            .pop()
            .unwrap()
            .starts_with("wall time is 50s ahead; staying on monotonic time")
    );
    clock.on_alert(OnAlert::Follow);
    system.advance(READ_INTERVAL);
    assert_eq!(clock.health().state, Following);
    assert_eq!(clock.wall(), system.wall());
    set(1_000_049_500);
    assert_eq!(clock.health().state, SmallRegression);
    system.set_ntp(NtpState::Unsynchronised);
    system.advance(settings.ntp_interval);
    let health = clock.health();
    assert!(health.drifting && !health.is_good() && !health.is_degraded());
    assert_eq!(health.ntp, NtpState::Unsynchronised);

    let counts = clock.counts();
    assert_eq!((counts.large_regressions, counts.small_regressions), (1, 1));
    assert_eq!((counts.skews, counts.alerts), (1, 1));
    assert_eq!((counts.recoveries, counts.drifts), (2, 1));
}

/// Between two readings of wall time, the clock uses only monotonic time.
#[test]
fn wall_time_is_read_every_ten_milliseconds() {
    let system = ScriptedClock::at(UnixTime::from_seconds(1_000_000));
    let clock = Disciplined::new(&system);
    system.set(UnixTime::from_seconds(1_000_004));
    system.advance(Duration::from_millis(9));
    assert_eq!(clock.wall(), UnixTime::from_millis(1_000_000_009));
    system.advance(Duration::from_millis(1));
    assert_eq!(clock.wall(), UnixTime::from_millis(1_000_004_010));
}

#[test]
fn the_clock_continues_from_a_recorded_time() {
    let system = ScriptedClock::at(UnixTime::from_seconds(1_000_000));
    let clock = Disciplined::new(&system);
    clock.go_on_from(UnixTime::from_seconds(900_000));
    assert_eq!(clock.health().state, Following);
    clock.go_on_from(UnixTime::from_seconds(1_003_600));
    assert!(clock.health().is_degraded());
    assert_eq!(clock.wall(), UnixTime::from_seconds(1_003_600));
    clock.go_on_from(UnixTime::from_seconds(1_003_601));
    assert_eq!(clock.wall(), UnixTime::from_seconds(1_003_601));
}

/// A system clock that simulates a race. Before `wall` returns, it advances the time and reads the
/// `Disciplined` clock that wraps it, as a second thread might.
struct RacingClock {
    system: ScriptedClock,
    outer: Mutex<Weak<Disciplined<Arc<Self>>>>,
    shown: Mutex<Vec<UnixTime>>,
}

impl Clock for RacingClock {
    fn wall(&self) -> UnixTime {
        let wall = self.system.wall();
        let outer = self.outer.lock().unwrap().upgrade();
        if let Some(clock) = outer {
            self.system.advance(Duration::from_micros(80));
            self.shown.lock().unwrap().push(clock.wall());
        }
        wall
    }

    fn monotonic(&self) -> Duration {
        self.system.monotonic()
    }

    fn wait(&self, _: Duration) {}
}

/// The system's time has jumped back, so the disciplined clock is about to slow down. While one
/// thread makes that adjustment, a second thread reads the clock, still at the old speed. No later
/// reading may be earlier than the time that the second thread saw.
#[test]
fn a_reading_during_a_step_is_not_later_than_readings_after_it() {
    let racing = Arc::new(RacingClock {
        system: ScriptedClock::at(UnixTime::from_seconds(1_000_000)),
        outer: Mutex::default(),
        shown: Mutex::default(),
    });
    let clock = Arc::new(Disciplined::new(Arc::clone(&racing)));
    *racing.outer.lock().unwrap() = Arc::downgrade(&clock);
    racing.system.set(UnixTime::from_seconds(999_990)); // slewing back
    for _ in 0..3 {
        racing.system.advance(READ_INTERVAL);
        let after = clock.wall();
        let shown = std::mem::take(&mut *racing.shown.lock().unwrap());
        assert!(!shown.is_empty() && shown.iter().all(|&time| time <= after), "{shown:?}, {after}");
    }
}

#[test]
fn concurrent_threads_see_times_that_never_fall() {
    let system = ScriptedClock::at(UnixTime::from_seconds(1_000_000));
    let clock = Disciplined::new(&system);
    system.set(UnixTime::from_seconds(999_990)); // slewing back
    std::thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| {
                let mut last = clock.wall();
                for _ in 0..20_000 {
                    system.advance(Duration::from_micros(50));
                    let now = clock.wall();
                    assert!(now >= last, "{now} after {last}");
                    last = now;
                }
            });
        }
    });
    let counts = clock.counts();
    let reported = (counts.large_regressions, counts.skews);
    assert_eq!(reported, (1, 1), "each event is reported once, whichever thread noticed it");
}

/// After the system's time jumps, the clock runs faster or slower (it slews) until the two agree.
/// The slew must end there, even if the process is idle and does not read the clock for an hour.
#[test]
fn a_slew_ends_at_wall_time_however_late_the_next_reading_is() {
    for (step, state) in [(-3, LargeRegression), (10, Skew)] {
        let system = ScriptedClock::at(UnixTime::from_seconds(1_000_000));
        let clock = Disciplined::new(&system);
        system.set(UnixTime::from_seconds(1_000_000 + step));
        system.advance(READ_INTERVAL);
        assert_eq!(clock.health().state, state);
        system.advance(Duration::from_secs(3_600));
        assert_eq!((clock.wall(), clock.health().state), (system.wall(), Following));
    }
}
