//! A restore of a snapshot affects the whole process, so this test has a program of its own.

#![cfg(all(feature = "std", not(loom)))]

use core::time::Duration;

use idgen_core::clock::{ClockTicks, ScriptedClock};
use idgen_core::layout::{Dressing, Layout};
use idgen_core::{Line, Stall, Timebase, UnixTime, Window, Windowed, after_restore};
use idgen_fork::{Restore, restored};

#[test]
fn a_suspected_restore_stops_a_line_that_watches_and_a_reported_one_stops_all() {
    let layout: Layout = "41:10:12".parse().unwrap();
    let axis = Dressing::<u64>::new(&layout, 7, 0).unwrap().axis();
    let base = Timebase::new(UnixTime::EPOCH, Duration::from_millis(1));
    let clock = ScriptedClock::at(UnixTime::from_millis(5));
    let [watching, other] = [(); 2].map(|()| Line::new(axis, ClockTicks::new(&clock, base), 0));
    watching.watch_for_restore();
    for line in [&watching, &other] {
        line.grant(Window::new(5, 10).unwrap()).unwrap();
        assert_eq!(line.take(), Ok(axis.first_of(5)));
    }

    let stopped = Err(Stall::WindowEnded { now: 5, end: 0 });
    restored(Restore::Suspected);
    assert_eq!([watching.take(), other.take()], [stopped, Ok(axis.first_of(5) + 1)]);
    after_restore();
    assert_eq!(other.take(), stopped);
}
