//! Tests of the disciplined clock that need its private fields.

use proptest::prelude::*;

use super::*;
use crate::clock::ScriptedClock;

/// Simulates a fork while another thread of the parent steps the clock: in the child the guard
/// reads 0, and the fields of `track` may have any value.
#[test]
fn a_child_of_fork_starts_anew() {
    let system = ScriptedClock::at(UnixTime::from_seconds(1_000_000));
    let clock = Disciplined::new(&system);
    clock.guard.store(TAKEN, Ordering::Relaxed);
    let pace = Pace::of_word(u64::MAX / 3, clock.base);
    let high = i128::MAX / 2;
    clock.track.store(clock.base, &Track { pace, high, ..clock.track.load(clock.base) });

    clock.guard.store(0, Ordering::Relaxed);
    system.advance(Duration::from_secs(1));
    assert_eq!(clock.wall(), system.wall());
    assert_eq!(clock.health().state, ClockState::Following);
}

#[test]
fn the_estimate_is_fresh_while_another_thread_steps_the_clock() {
    let system = ScriptedClock::at(UnixTime::from_seconds(1_000_000));
    let clock = Disciplined::new(&system);

    system.advance(Duration::from_secs(20));
    let _stepping = HeldGuard::try_take(&clock.guard);
    assert_eq!(clock.wall(), UnixTime::from_millis(1_000_000_010));
    assert_eq!(clock.wall_or_estimate(), system.wall());

    system.set(UnixTime::from_seconds(1_000_005));
    assert_eq!(clock.wall_or_estimate(), system.wall(), "wall time was set back");
    system.set(UnixTime::from_seconds(900_000));
    assert_eq!(clock.wall_or_estimate(), clock.wall(), "and before the last update");
}

/// If the inner clock panics during an update, the guard is released and the next reading
/// works.
#[cfg(feature = "std")]
#[test]
fn a_panic_in_the_clock_releases_the_guard() {
    struct Fragile(ScriptedClock, AtomicU64);

    impl Clock for Fragile {
        fn wall(&self) -> UnixTime {
            assert!(self.1.fetch_add(1, Ordering::Relaxed) != 3, "once");
            self.0.wall()
        }

        fn monotonic(&self) -> Duration {
            self.0.monotonic()
        }

        fn wait(&self, _: Duration) {}
    }

    let system = ScriptedClock::at(UnixTime::from_seconds(1_000_000));
    let clock = Disciplined::new(Fragile(system, AtomicU64::new(0)));

    let look = || {
        clock.clock.0.advance(Duration::from_secs(1));
        let look = std::panic::AssertUnwindSafe(|| clock.wall());
        std::panic::catch_unwind(look).is_ok_and(|time| time == clock.clock.0.wall())
    };
    assert_eq!([look(), look(), look()], [true, false, true]);
}

proptest! {
    /// `keep_following` skips the state machine, and must not change what the clock does.
    #[test]
    fn prop_the_clock_agrees_with_its_state_machine(
        steps in prop::collection::vec((10..3_000_u64, prop_oneof![
            5 => Just(0_i128), 2 => -120..120_i128, 1 => -2_000_000..2_000_000_i128,
            1 => -40_000_000..40_000_000_i128,
        ]), 1..60),
    ) {
        let system = ScriptedClock::at(UnixTime::from_seconds(1_000_000));
        let reading =
            || Reading { monotonic: system.monotonic(), wall: system.wall(), ..Reading::default() };
        let clock = Disciplined::new(&system);
        let (mut machine, _) = Discipline::start(DisciplineSettings::default(), &reading());
        for (millis, jump_micros) in steps {
            system.advance(Duration::from_millis(millis));
            system.set(UnixTime::from_nanos(system.wall().as_nanos() + jump_micros * 1_000));
            machine.step(&reading());
            let apart = clock.wall().as_nanos() - machine.time(system.monotonic()).as_nanos();
            // Each packing of a pace can add 3 ns.
            prop_assert!(apart.abs() <= 180, "{apart} ns apart");
            prop_assert_eq!(clock.health().state, machine.state());
        }
    }
}
