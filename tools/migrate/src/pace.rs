//! Throttles the backfill, so that it does not slow the app down.

use std::time::Duration;

/// Computes how long a backfill worker sleeps after each chunk of rows.
///
/// The worker sleeps long enough to be busy only for a set fraction of the time. It also backs off
/// if the database seems busy: if a chunk takes more than twice as long as the quickest chunks, the
/// excess is added to the sleep.
///
/// # Example
/// ```
/// use std::time::Duration;
/// use idgen_migrate::Pace;
///
/// let mut pace = Pace::new(0.5);
/// let ten = Duration::from_millis(10);
/// assert_eq!(pace.rest(ten), ten); // busy for half of the time
/// assert!(pace.rest(ten * 5) > ten * 7); // a slow chunk adds extra sleep
/// ```
#[derive(Clone, Copy, Debug)]
pub struct Pace {
    duty: f64,
    usual: Option<Duration>,
}

impl Pace {
    /// Creates the pace for a worker that is busy for the fraction `duty` of its time, from 0.01
    /// to 1.
    #[must_use]
    pub fn new(duty: f64) -> Self {
        Self { duty: duty.clamp(0.01, 1.0), usual: None }
    }

    /// Returns how long to sleep after a chunk that took `took` to fill.
    pub fn rest(&mut self, took: Duration) -> Duration {
        let usual = self.usual.map_or(took, |usual| usual.min(took));
        // `usual` is the time of the quickest chunk so far. Chunks get slower as tables grow, and
        // that must not be mistaken for a busy database. So let `usual` rise by 2% after each
        // chunk.
        self.usual = Some(usual + usual / 50);
        let slowed = took.saturating_sub(usual * 2);
        took.mul_f64(1.0 / self.duty - 1.0) + slowed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_steady_worker_at_full_duty_never_rests() {
        let mut pace = Pace::new(1.0);
        for millis in [10, 12, 9, 15, 11] {
            assert_eq!(pace.rest(Duration::from_millis(millis)), Duration::ZERO);
        }
        assert!(pace.rest(Duration::from_millis(100)) > Duration::from_millis(60));
    }
}
