//! Limits how long a test waits, so that a hang becomes a failure that names its line.

use core::time::Duration;

use idgen_core::clock::{Clock, SystemClock};

/// So long that only a hang reaches it, even on a busy machine.
const LIMIT: Duration = Duration::from_secs(120);

/// Polls until the condition holds.
///
/// # Panics
/// Panics if the condition does not hold within two minutes.
///
/// # Example
/// ```
/// let worker = std::thread::spawn(|| 7);
/// idgen_testkit::eventually(|| worker.is_finished());
/// assert_eq!(worker.join().unwrap(), 7);
/// ```
#[track_caller]
pub fn eventually(mut holds: impl FnMut() -> bool) {
    let deadline = Deadline::start();
    let mut pause = Duration::from_millis(1);
    while !holds() {
        deadline.check();
        SystemClock.wait(pause);
        pause = (pause * 2).min(Duration::from_millis(20));
    }
}

/// A two-minute timeout, like that of [`eventually`], for loops that do other work or await between
/// attempts.
#[derive(Clone, Copy, Debug)]
pub struct Deadline(Duration);

impl Deadline {
    /// Creates a deadline two minutes from now.
    #[must_use]
    pub fn start() -> Self {
        Self(SystemClock.monotonic() + LIMIT)
    }

    /// Checks the deadline. Call this in each iteration of the loop.
    ///
    /// # Panics
    /// Panics if the deadline has passed.
    #[track_caller]
    pub fn check(self) {
        assert!(SystemClock.monotonic() < self.0, "still waiting after {LIMIT:?}");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[should_panic = "still waiting after 120s"]
    fn a_deadline_that_has_passed_fails_the_test() {
        Deadline(SystemClock.monotonic()).check();
    }
}
