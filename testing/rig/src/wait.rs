//! Waits for a condition.

use std::time::Duration;

use idgen_core::clock::{Clock, SystemClock};

/// The limit of every wait. It is so long that only a hang reaches it, even on a busy machine.
pub const PATIENCE: Duration = Duration::from_secs(120);

/// Polls until the condition holds, and panics after [`PATIENCE`]. `what` says the condition in words.
#[track_caller]
pub fn wait_until(what: &str, mut holds: impl FnMut() -> bool) {
    let deadline = SystemClock.monotonic() + PATIENCE;
    loop {
        let began = SystemClock.monotonic();
        if holds() {
            return;
        }
        assert!(began < deadline, "timed out waiting until {what}");
        // A condition that starts a process or reads many files must leave time for the servers.
        let pause = (SystemClock.monotonic() - began) * 3;
        SystemClock.wait(pause.clamp(Duration::from_millis(10), Duration::from_millis(200)));
    }
}
