//! Tests each transition of the clock discipline's state machine.

use std::time::Duration;

use idgen_core::UnixTime;
use idgen_core::clock::{
    ClockEvent, ClockState, Discipline, DisciplineSettings, Gap, NtpState, OnAlert, Reading,
};
use proptest::prelude::*;

use ClockState::{Alert, Following, LargeRegression, Skew, SmallRegression};

const SECOND: i128 = 1_000_000_000;
const START: i128 = 1_700_000_000 * SECOND;

/// The state machine and the test's two clocks, in nanoseconds.
struct World {
    clock: Discipline,
    monotonic: u64,
    wall: i128,
    /// The last time that the state machine showed.
    shown: i128,
    events: Vec<ClockEvent>,
}

fn reading(monotonic: u64, wall: i128) -> Reading {
    Reading {
        monotonic: Duration::from_nanos(monotonic),
        wall: UnixTime::from_nanos(wall),
        ..Reading::default()
    }
}

impl World {
    fn new() -> Self {
        Self::with(DisciplineSettings::default())
    }

    fn with(settings: DisciplineSettings) -> Self {
        Self::begin(settings, reading(500 * 1_000_000_000, START))
    }

    fn begin(settings: DisciplineSettings, reading: Reading) -> Self {
        let (clock, events) = Discipline::start(settings, &reading);
        let shown = clock.time(reading.monotonic).as_nanos();
        let monotonic = u64::try_from(reading.monotonic.as_nanos()).unwrap();
        let wall = reading.wall.as_nanos();
        Self { clock, monotonic, wall, shown, events: events.into_iter().collect() }
    }

    /// Runs one step with the current readings. Checks that the time shown moves back only in the
    /// state `SmallRegression`.
    fn step(&mut self) -> ClockState {
        self.events.extend(self.clock.step(&reading(self.monotonic, self.wall)));
        let shown = self.clock.time(Duration::from_nanos(self.monotonic)).as_nanos();
        let fell = shown < self.shown - 1_000_000;
        assert!(!fell || self.clock.state() == SmallRegression, "fell {}", self.shown - shown);
        self.shown = shown;
        self.clock.state()
    }

    /// Steps wall time by this many nanoseconds.
    fn jump(&mut self, nanos: i128) -> ClockState {
        self.wall += nanos;
        self.step()
    }

    /// Lets this many milliseconds pass, and steps the state machine every 10 ms.
    fn pass(&mut self, millis: u64) -> ClockState {
        for _ in 0..millis / 10 {
            self.monotonic += 10_000_000;
            self.wall += 10_000_000;
            self.step();
        }
        self.clock.state()
    }

    fn gap(&self) -> i128 {
        self.wall - self.shown
    }

    fn take_events(&mut self) -> Vec<ClockEvent> {
        std::mem::take(&mut self.events)
    }
}

const fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

#[test]
fn wall_time_is_followed_and_so_are_steps_forward_up_to_five_seconds() {
    let mut world = World::new();
    assert_eq!(world.pass(1_000), Following);
    assert_eq!((world.gap(), world.jump(5 * SECOND)), (0, Following));
    assert_eq!((world.gap(), world.pass(1_000)), (0, Following));
    assert_eq!(world.take_events(), []);
}

#[test]
fn a_small_regression_is_shown_until_wall_time_is_back() {
    let mut world = World::new();
    assert_eq!(world.jump(-SECOND), SmallRegression);
    assert_eq!(world.gap(), 0, "generators see the regression and keep within the drift");
    assert_eq!(world.take_events(), [ClockEvent::Regressed { by: seconds(1), large: false }]);
    assert_eq!(world.pass(990), SmallRegression);
    assert_eq!(world.pass(10), Following);
    let after = Duration::from_secs(1);
    assert_eq!(world.take_events(), [ClockEvent::Recovered { from: SmallRegression, after }]);
}

#[test]
fn a_fall_of_up_to_a_millisecond_is_no_regression() {
    let mut world = World::new();
    assert_eq!(world.jump(-1_000_000), Following);
    assert_eq!(world.take_events(), []);
    assert_eq!(world.jump(-1_000_001), SmallRegression);
}

#[test]
fn after_a_large_regression_the_clock_continues_and_slews_back_at_ten_percent() {
    let mut world = World::new();
    let before = world.shown;
    assert_eq!(world.jump(-SECOND - 1), LargeRegression);
    assert_eq!(world.shown, before);
    let by = Duration::from_nanos(1_000_000_001);
    assert_eq!(world.take_events(), [ClockEvent::Regressed { by, large: true }]);
    world.pass(5_000);
    assert!((world.gap() + SECOND / 2).abs() < 10, "a tenth of five seconds: {}", world.gap());
    assert_eq!(world.shown - before, 9 * SECOND / 2);
    assert_eq!(world.pass(4_990), LargeRegression);
    assert_eq!(world.pass(20), Following);
    let events = world.take_events();
    assert!(
        matches!(events[..], [ClockEvent::Recovered { from: LargeRegression, .. }]),
        "{events:?}"
    );
    assert_eq!((world.pass(1_000), world.gap()), (Following, 0));
}

#[test]
fn a_second_fall_in_a_small_regression_counts_from_what_was_shown() {
    let mut world = World::new();
    let high = world.shown;
    assert_eq!(world.jump(-SECOND * 7 / 10), SmallRegression);
    assert_eq!(world.jump(-SECOND * 7 / 10), LargeRegression);
    assert_eq!(world.shown, high, "ids may have been issued up to that time");
    let by = Duration::from_millis(1_400);
    assert_eq!(world.take_events().pop(), Some(ClockEvent::Regressed { by, large: true }));
}

#[test]
fn skew_in_either_direction_is_slewed_away_at_ten_percent() {
    for side in [1, -1] {
        let mut world = World::new();
        let before = world.shown;
        assert_eq!(world.jump(side * (5 * SECOND + 1)), Skew);
        assert_eq!(world.shown, before);
        let size = Duration::from_nanos(5_000_000_001);
        let gap = if side > 0 { Gap::Ahead(size) } else { Gap::Behind(size) };
        let events = world.take_events();
        assert_eq!(events.last(), Some(&ClockEvent::Skewed { gap }));
        let fell = ClockEvent::Regressed { by: size, large: true };
        assert_eq!(events.contains(&fell), side < 0, "a fall is also reported as a regression");
        world.pass(10_000);
        assert!((world.gap() - side * 4 * SECOND).abs() < 10, "{}", world.gap());
        assert_eq!(world.pass(39_900), Skew, "slewing lasts until wall time is reached");
        assert_eq!(world.pass(200), Following);
        let events = world.take_events();
        assert!(matches!(events[..], [ClockEvent::Recovered { from: Skew, .. }]), "{events:?}");
    }
}

#[test]
fn past_thirty_seconds_the_clock_follows_monotonic_time_and_alerts() {
    for side in [1, -1] {
        let mut world = World::new();
        assert_eq!(world.jump(side * 30 * SECOND), Skew);
        let before = world.shown;
        assert_eq!(world.jump(side), Alert);
        let size = Duration::from_nanos(30_000_000_001);
        let gap = if side > 0 { Gap::Ahead(size) } else { Gap::Behind(size) };
        let alerted = ClockEvent::Alerted { gap, policy: OnAlert::Hold };
        assert_eq!(world.take_events().last(), Some(&alerted));
        assert_eq!(world.pass(3_600_000), Alert);
        assert_eq!(world.shown - before, 3_600 * SECOND, "the clock slewed without a decision");
        assert_eq!(world.take_events(), []);

        // Wall time moves back towards the clock. Once the gap is down to thirty seconds, the alert
        // ends and the clock slews towards wall time.
        assert_eq!(world.jump(-side), Skew);
        assert_eq!(
            world.take_events(),
            [ClockEvent::Skewed { gap: Gap::with_nanos(side * 30 * SECOND) }]
        );
        assert_eq!(world.jump(-side * 30 * SECOND), Following);
        assert!(matches!(world.take_events()[..], [ClockEvent::Recovered { from: Skew, .. }]));
    }
}

/// Makes a gap from nanoseconds.
trait WithNanos {
    fn with_nanos(nanos: i128) -> Self;
}

impl WithNanos for Gap {
    fn with_nanos(nanos: i128) -> Self {
        let size = Duration::from_nanos(u64::try_from(nanos.unsigned_abs()).unwrap());
        if nanos > 0 { Self::Ahead(size) } else { Self::Behind(size) }
    }
}

#[test]
fn the_operator_may_choose_to_follow_wall_time() {
    let mut world = World::new();
    assert_eq!(world.jump(3_600 * SECOND), Alert);
    world.clock.on_alert(OnAlert::Follow);
    world.step();
    assert_eq!((world.pass(10), world.gap()), (Following, 0), "the clock jumps to wall time");

    assert_eq!(world.jump(-3_600 * SECOND), Alert);
    let before = world.shown;
    assert_eq!(world.pass(10_000), Alert);
    assert_eq!(world.shown - before, 9 * SECOND, "wall time is behind, so the clock slews");
    assert_eq!(world.pass(35_680_000), Alert);
    assert_eq!(world.pass(30_000), Skew);
    assert_eq!(world.pass(300_000), Following);
}

#[test]
fn a_regression_grows_into_skew_and_alert() {
    let mut world = World::new();
    assert_eq!(world.jump(-3 * SECOND), LargeRegression);
    assert_eq!(world.jump(-3 * SECOND), Skew);
    assert_eq!(world.jump(-30 * SECOND), Alert);
    let kinds: Vec<_> = world.take_events().iter().map(std::mem::discriminant).collect();
    let gap = Gap::Behind(Duration::ZERO);
    let expected = [
        ClockEvent::Regressed { by: Duration::ZERO, large: true },
        ClockEvent::Skewed { gap },
        ClockEvent::Alerted { gap, policy: OnAlert::Hold },
    ];
    assert_eq!(kinds, expected.iter().map(std::mem::discriminant).collect::<Vec<_>>());
    assert_eq!(world.jump(40 * SECOND), Following, "the clock jumps to wall time, 4 s ahead");
}

#[test]
fn ticks_that_another_process_issued_count_as_shown() {
    let begin = |ahead: i128| {
        let issued = Some(UnixTime::from_nanos(START + ahead));
        World::begin(DisciplineSettings::default(), Reading { issued, ..reading(1, START) })
    };
    let mut small = begin(SECOND / 2);
    assert_eq!((small.step(), small.gap()), (SmallRegression, 0));
    let mut large = begin(2 * SECOND);
    assert_eq!((large.step(), large.gap()), (LargeRegression, -2 * SECOND));
    let mut hour = begin(3_600 * SECOND);
    assert_eq!((hour.step(), hour.gap()), (Alert, -3_600 * SECOND));
    assert_eq!((hour.pass(60_000), hour.gap()), (Alert, -3_600 * SECOND));
}

/// During an idle hour, wall time gains or loses 180 ms against monotonic time. Even a loss must
/// not count as a regression. No thread has read the clock in that hour, so no thread can see it
/// move back.
#[test]
fn clocks_that_drift_apart_in_an_idle_hour_cause_no_regression() {
    for drift in [-1, 1] {
        let mut world = World::new();
        world.monotonic += 3_600_000_000_000;
        world.wall += 3_600 * SECOND + drift * 180_000_000; // 50 parts per million
        assert_eq!(world.step(), Following);
        assert_eq!((world.take_events(), world.gap()), (vec![], 0));
    }
}

#[test]
fn each_change_of_the_time_services_report_is_one_event() {
    let mut world = World::new();
    let mut report = |ntp| {
        let reading = Reading { ntp: Some(ntp), ..reading(world.monotonic, world.wall) };
        world.clock.step(&reading).into_iter().collect::<Vec<_>>()
    };
    let off = |offset_nanos| NtpState::Synchronised { offset_nanos };
    assert_eq!(report(NtpState::Unknown), []);
    assert_eq!(report(off(100_000_000)), []);
    assert_eq!(report(off(-100_000_001)), [ClockEvent::Drifting { state: off(-100_000_001) }]);
    assert_eq!(report(NtpState::Unsynchronised), []);
    assert_eq!(report(off(0)), [ClockEvent::Settled { state: off(0) }]);
    let state = NtpState::Unsynchronised;
    assert_eq!(report(state), [ClockEvent::Drifting { state }]);
}

#[test]
fn every_threshold_is_a_setting() {
    let mut settings = DisciplineSettings::default();
    settings.regression = seconds(2);
    settings.skew = seconds(8);
    settings.alert = seconds(100);
    settings.slew_percent = 50;
    settings.ntp_offset = Duration::from_millis(1);
    settings.on_alert = OnAlert::Follow;
    let after = |jump| World::with(settings).jump(jump);
    assert_eq!(after(-2 * SECOND), SmallRegression);
    assert_eq!(after(-2 * SECOND - 1), LargeRegression);
    assert_eq!((after(-8 * SECOND), after(-8 * SECOND - 1)), (LargeRegression, Skew));
    assert_eq!((after(8 * SECOND), after(8 * SECOND + 1)), (Following, Skew));
    assert_eq!((after(100 * SECOND), after(100 * SECOND + 1)), (Skew, Alert));
    let mut world = World::with(settings);
    world.jump(-4 * SECOND);
    assert_eq!((world.pass(7_990), world.pass(20)), (LargeRegression, Following));

    settings.skew = seconds(1);
    assert!(settings.check().unwrap_err().to_string().contains("regression <= skew <= alert"));
}

proptest! {
    /// Wall time jumps at random, and the clock must keep these rules:
    ///
    /// - It moves back only to follow a small backward jump (`SmallRegression`).
    /// - Otherwise it runs at 90 to 110 % of real time, except when it follows a forward jump.
    /// - Once wall time is steady and within the alert threshold, the clock catches up with it.
    #[test]
    fn prop_time_is_continuous_and_reaches_wall_time(
        steps in prop::collection::vec((0..3_000_u64, -40_000..40_000_i64, any::<bool>()), 1..60),
        last_jump in -29_000..29_000_i64,
    ) {
        let mut world = World::new();
        for (millis, jump, quiet) in steps {
            let jump = if quiet { 0 } else { i128::from(jump) * 1_000_000 };
            let before = world.shown;
            let wall = world.wall;
            let state = world.clock.state();
            let high = before.max(wall);
            world.monotonic += millis * 1_000_000;
            world.wall += i128::from(millis) * 1_000_000 + jump;
            let now = world.step();
            let elapsed = i128::from(millis) * 1_000_000;
            let rose = world.shown - before;
            let adopted = now == Following && world.shown == world.wall;
            // The clock can rise by less than 90 % of `elapsed` in the step in which it stops
            // following wall time. It then continues from the latest time that a reader can have
            // seen. After a long pause between steps, that time is far in the past.
            let from_high = state == SmallRegression
                || (state == Following && now != Following && rose >= elapsed.min(10_000_000));
            prop_assert!(
                now == SmallRegression || adopted || from_high
                    || (elapsed * 9 / 10 - 10..=elapsed * 11 / 10 + 10).contains(&rose),
                "{state} to {now}: rose {rose} in {elapsed}"
            );
            prop_assert!(!adopted || world.shown - high <= elapsed * 11 / 10 + 5 * SECOND);
        }
        // Make the last jump less than 30 s, so that the clock slews instead of raising an alert.
        world.wall = world.shown + i128::from(last_jump) * 1_000_000;
        world.step();
        world.pass(310_000);
        prop_assert_eq!((world.clock.state(), world.gap()), (Following, 0));
    }
}
