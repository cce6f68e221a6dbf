//! Tests that need private items of `Line`.

use core::time::Duration;

use super::*;
use crate::lane_run::LaneRun;
use crate::layout::{Dressing, Layout};

/// Always tick 5.
struct Frozen;

impl Ticks for Frozen {
    fn now(&self) -> u64 {
        5
    }

    fn wait_for(&self, _: u64, at_most: Duration) -> Duration {
        at_most
    }
}

/// A clock whose cached tick is stale, as if the background thread that refreshes it never got to
/// run. Only a call to `read` updates the cached tick.
struct Starved {
    cached: AtomicU64,
    clock: u64,
}

impl Ticks for Starved {
    fn now(&self) -> u64 {
        self.cached.load(Ordering::Relaxed)
    }

    fn read(&self) -> u64 {
        self.cached.store(self.clock, Ordering::Relaxed);
        self.clock
    }

    fn wait_for(&self, _: u64, at_most: Duration) -> Duration {
        at_most
    }
}

fn starved() -> Line<Starved> {
    let layout: Layout = "41:10:12".parse().unwrap();
    let axis = Dressing::<u64>::new(&layout, 0, 0).unwrap().axis();
    let line = Line::new(axis, Starved { cached: 5.into(), clock: 7 }, 100);
    line.grant(Window::new(5, 1_000).unwrap()).unwrap();
    // The tests need the cached tick to stay at 5 for now. Issuing the first position of tick 5
    // would make the `Line` call `read`, which updates the cached tick. So skip that position.
    line.observe(axis.first_of(5)).unwrap();
    line
}

/// The `Line` starts at the clock's tick (5), although its window begins at tick 0. This holds even
/// if the drift, which is how far the `Line` may run ahead of the clock, is unlimited.
#[test]
fn the_floor_holds_with_any_drift() {
    let axis = line().axis();
    let line = Line::new(axis, Frozen, u64::MAX);
    line.grant(Window::from_start(0)).unwrap();
    assert_eq!(line.take(), Ok(axis.first_of(5)));
}

/// The clock shows `u64::MAX`, which is far past the layout's last tick. The `Line` must then
/// refuse every position, including the layout's very last one.
#[test]
fn a_tick_past_the_end_permits_nothing() {
    for axis_bits in ["41:10:12", "tick=64:node=64"] {
        let layout: Layout = axis_bits.parse().unwrap();
        let wide = Dressing::<u128>::new(&layout, 0, 0).map(|dressing| dressing.axis());
        let axis = wide.or_else(|_| Dressing::<u64>::new(&layout, 0, 0).map(|d| d.axis()));
        let ticks = Starved { cached: u64::MAX.into(), clock: u64::MAX };
        let line = Line::new(axis.unwrap(), ticks, u64::MAX);
        line.grant(Window::from_start(0)).unwrap();
        for _ in 0..3 {
            assert!(matches!(line.take(), Err(Stall::LayoutEnded { .. })));
        }
        for position in [0, 1, line.axis().end() - 1] {
            assert!(!line.permits(position, || line.ticks().peek()), "{position}");
        }
    }
}

/// When the cached tick advances, the very next id has the new tick, even though the old tick still
/// has positions left.
#[test]
fn a_new_tick_shows_in_its_first_id() {
    let line = starved();
    for tick in [5, 5, 6, 6, 7, 8, 8] {
        line.ticks().cached.store(tick, Ordering::Relaxed);
        assert_eq!(line.axis().tick_of(line.take().unwrap()), tick);
    }
}

#[test]
fn the_line_reads_the_clock_if_the_ticker_does_not_run() {
    let line = starved();
    let ticks: Vec<_> =
        (0..=IDS_PER_CLOCK_READ + 1).map(|_| line.axis().tick_of(line.take().unwrap())).collect();
    assert_eq!(ticks.first(), Some(&5));
    assert_eq!(ticks.last(), Some(&7), "the clock was not read in {IDS_PER_CLOCK_READ} ids");

    let batch = starved().reserve(16 * IDS_PER_CLOCK_READ).unwrap();
    assert_eq!(line.axis().tick_of(batch.start), 7);
    let of_lane = { LaneRun::EMPTY }.refill(&starved(), IDS_PER_CLOCK_READ).unwrap();
    assert_eq!(line.axis().tick_of(of_lane), 7);
}

fn line() -> Line<Frozen> {
    let layout: Layout = "41:10:12".parse().unwrap();
    let line = Line::new(Dressing::<u64>::new(&layout, 0, 0).unwrap().axis(), Frozen, 100);
    line.grant(Window::new(5, 8).unwrap()).unwrap();
    line
}

/// Simulates a fork. The parent has reserved a range of positions, and the child inherits a copy of
/// that range. The parent keeps using the range, so the child must never take a position from it.
/// The test checks this before and after the child is granted its own window.
#[test]
fn a_copied_run_ends_with_its_window() {
    let line = line();
    let mut parent_run = LaneRun::EMPTY;
    parent_run.refill(&line, 64).unwrap();
    let mut child_run = parent_run;
    line.revoke();
    assert_eq!(child_run.take(line.seen()), None);
    assert!(matches!(child_run.refill(&line, 64), Err(Stall::WindowEnded { end: 0, .. })));
    line.grant(Window::new(8, 10).unwrap()).unwrap();
    assert_eq!(child_run.take(line.seen()), None);
    assert!(child_run.refill(&line, 64).unwrap() >= line.axis().first_of(8));
}

/// The `Line` is granted ticks `5..8` and then `9..12`. Tick 8 is in neither window, so it may
/// belong to another generator.
///
/// A thread first claims a position, and then checks that the position is permitted. If the second
/// window is granted between those two steps, a position in tick 8 must still be rejected.
#[test]
fn a_claim_over_a_gap_is_not_issued() {
    let line = line();
    let foreign = line.axis().first_of(8);
    line.grant(Window::new(9, 12).unwrap()).unwrap();
    assert_eq!(line.take(), Ok(line.axis().first_of(9)));
    assert!(!line.permits(foreign, || line.ticks().peek()));
    assert!(line.permits(line.axis().first_of(9), || line.ticks().peek()));
}

/// A window that starts at the end of the previous window extends that window: no position is
/// skipped.
#[test]
fn an_adjacent_window_extends_the_last_one_and_any_other_moves_the_line() {
    let line = line();
    assert_eq!(line.take(), Ok(line.axis().first_of(5)));
    line.grant(Window::new(8, 10).unwrap()).unwrap();
    assert_eq!(line.take(), Ok(line.axis().first_of(5) + 1));
    line.grant(Window::new(11, 12).unwrap()).unwrap();
    assert_eq!(line.take(), Ok(line.axis().first_of(11)));
    line.revoke();
    line.grant(Window::new(12, 13).unwrap()).unwrap();
    assert_eq!(line.take(), Ok(line.axis().first_of(12)), "a position of a revoked window");
}

/// Part of such a window may have been issued, by this `Line` or by a forked process.
#[test]
fn a_window_that_overlaps_an_earlier_one_is_refused_and_changes_nothing() {
    for is_revoked in [false, true] {
        let line = line();
        line.grant(Window::new(10, 20).unwrap()).unwrap();
        if is_revoked {
            line.revoke();
        }
        for (start, end) in [(15, 30), (19, 21), (10, 20), (12, 15), (8, 10), (0, 30)] {
            let refusal = WindowError::Overlap { start, end, granted: 20 };
            assert_eq!(line.grant(Window::new(start, end).unwrap()), Err(refusal));
            assert_eq!(line.window_end(), if is_revoked { 0 } else { 20 });
        }
        assert_eq!(line.grant(Window::new(20, 30).unwrap()), Ok(()));
    }
}

/// The next holder of the node id begins at the position that `seal` returns.
#[test]
fn a_sealed_line_issues_nothing_from_the_position_that_it_reports() {
    let line = line();
    let last = line.reserve(3).unwrap().end;
    let bounds = line.bounds(5);
    assert_eq!(line.seal(), last);
    assert_eq!(line.take(), Err(Stall::WindowEnded { now: 5, end: 0 }));
    // Another thread has read the window before, and claims only now.
    assert_eq!(line.sequencer.take(bounds.floor, bounds.horizon), None);
}

#[test]
#[cfg(feature = "random")]
fn a_restored_line_has_its_last_window_again_and_no_more() {
    let line = line();
    let first = line.take().unwrap();
    line.revoke();
    line.restore();
    assert_eq!(line.reserve(u64::MAX), Ok(Run { start: first + 1, end: line.axis().first_of(8) }));
}

#[test]
fn a_resumed_line_takes_no_window_before_its_tick() {
    let line = Line::new(line().axis(), Frozen, 100);
    line.resume_at(9).unwrap();
    assert!(matches!(line.take(), Err(Stall::WindowEnded { .. })));
    let refusal = WindowError::Overlap { start: 8, end: 12, granted: 9 };
    assert_eq!(line.grant(Window::new(8, 12).unwrap()), Err(refusal));
    line.grant(Window::new(9, 12).unwrap()).unwrap();
    assert_eq!(line.take(), Ok(line.axis().first_of(9)));
}

#[test]
fn the_path_for_short_ticks_issues_each_position_of_the_window_once() {
    let line = line();
    let issued = Vec::from_iter(core::iter::from_fn(|| line.take_of_new_tick().ok()).take(20_000));
    assert_eq!(issued, Vec::from_iter(line.axis().first_of(5)..line.axis().first_of(8)));
}

#[test]
fn a_run_lasts_until_the_clock_has_passed_it() {
    let line = starved();
    let mut run = LaneRun::EMPTY;
    let first = run.refill(&line, 64).unwrap();
    assert_eq!(run.take(line.seen()), Some(first + 1));
    assert_eq!(run.take_all(), 62);
    run.put_back(10);
    assert_eq!(run.refill(&line, 64), Ok(first + 54));
    line.ticks().cached.store(6, Ordering::Relaxed);
    assert_eq!(run.refill(&line, 64), Ok(line.axis().first_of(6)));
}
