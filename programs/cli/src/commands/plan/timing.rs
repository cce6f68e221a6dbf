//! Measures the median time of a call.

use std::time::Duration;

use idgen::clock::{Clock, SystemClock};

use crate::exit::Failure;

/// How long each measurement runs.
pub(super) const SPAN: Duration = Duration::from_millis(300);

/// How long to wait for a server to respond.
pub(super) const TIMEOUT: Duration = Duration::from_secs(5);

/// Limits the calls in one measurement, so that a server in production gets little extra load.
const MAX_CALLS: usize = 1_000;

/// Returns the median time of at least three calls. Waits for `rest` before each call; this wait is
/// not timed.
pub(super) fn median(
    rest: Duration,
    call: &mut dyn FnMut() -> Result<(), Failure>,
) -> Result<Duration, Failure> {
    let end = SystemClock.monotonic() + SPAN;
    let mut times = Vec::new();
    while times.len() < 3 || (times.len() < MAX_CALLS && SystemClock.monotonic() < end) {
        SystemClock.wait(rest);
        let start = SystemClock.monotonic();
        call()?;
        let time = SystemClock.monotonic() - start;
        times.insert(times.partition_point(|&other| other < time), time);
    }
    Ok(times[times.len() / 2])
}
