//! A clock that runs fast, to shorten tests. A migration has to wait until the clock reaches the
//! *fence*: the first tick in which apps may make new ids.
//!
//! Give this clock to a migration only if the test's apps do not read a different clock.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use idgen_core::UnixTime;
use idgen_core::clock::{Clock, SystemClock};
use idgen_migrate::Options;

/// How many times faster than real time the clock runs.
const TIMES: u32 = 20;

/// The wall time and the monotonic time at which the fast clock was first read. All instances of
/// the clock share this start. Otherwise a clock that was created later would be behind the others.
static BEGAN: Mutex<Option<(UnixTime, Duration)>> = Mutex::new(None);

/// Returns `options` with the fast clock, and tells the migration to ignore the check
/// `old-writers`.
///
/// That check fails if triggers have made ids recently, which reveals an app that still writes only
/// old ids. With the fast clock, the fence (the first tick for new ids) lies far ahead of the
/// database's clock, and triggers date their ids at or after the fence. So any id from a trigger
/// would count as recent, and fail the check.
pub(crate) fn hurried(options: Options) -> Options {
    let accepted = options.accepted.iter().cloned().chain(["old-writers".into()]).collect();
    Options { clock: Arc::new(Hurried), accepted, ..options }
}

/// A clock whose wall time runs fast from its first reading. Its monotonic time and its waits run
/// at normal speed.
#[derive(Debug)]
struct Hurried;

impl Clock for Hurried {
    fn wall(&self) -> UnixTime {
        let now = || (SystemClock.wall(), SystemClock.monotonic());
        let (wall, monotonic) = *BEGAN.lock().unwrap().get_or_insert_with(now);
        let passed = (SystemClock.monotonic() - monotonic) * TIMES;
        let passed = i64::try_from(passed.as_millis()).unwrap();
        UnixTime::from_millis(i64::try_from(wall.as_millis()).unwrap() + passed)
    }

    fn monotonic(&self) -> Duration {
        SystemClock.monotonic()
    }

    fn wait(&self, duration: Duration) {
        SystemClock.wait(duration);
    }
}
