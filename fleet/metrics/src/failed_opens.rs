//! Remembers the handles that the packages could not open because their store failed.
//!
//! A worker that starts during an outage has no lease, and so no series. The outage's alert would
//! resolve although every request fails. So a failed open is exported as an unhealthy lease, or as a
//! sequence that is not ready.

use core::time::Duration;
use std::collections::BTreeMap;
use std::sync::Mutex;

use idgen_lease::PerProcess;

use crate::lock::lock;

/// How long a first failure is exported. It is too short for an alert to fire.
const AFTER_FIRST: Duration = Duration::from_secs(20);

/// How long a further failure is exported, and how long any failure is remembered.
const AFTER_FURTHER: Duration = Duration::from_secs(300);

/// The latest failure for each label. A forked child starts without any.
#[derive(Debug, Default)]
pub(crate) struct FailedOpens(PerProcess<Mutex<BTreeMap<String, Failure>>>);

#[derive(Debug)]
struct Failure {
    /// Monotonic time.
    at: Duration,
    exported_for: Duration,
}

impl FailedOpens {
    pub(crate) fn record(&self, label: &str, now: Duration) {
        let mut failures = lock(self.0.here());
        failures.retain(|_, failure| now < failure.at + AFTER_FURTHER);

        let exported_for = if failures.contains_key(label) { AFTER_FURTHER } else { AFTER_FIRST };
        failures.insert(label.into(), Failure { at: now, exported_for });
    }

    pub(crate) fn forget(&self, label: &str) {
        lock(self.0.here()).remove(label);
    }

    /// Returns the labels whose failure is still exported.
    pub(crate) fn labels(&self, now: Duration) -> Vec<String> {
        lock(self.0.here())
            .iter()
            .filter(|(_, failure)| now < failure.at + failure.exported_for)
            .map(|(label, _)| label.clone())
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_exported(failures: &FailedOpens, second: u64) -> bool {
        failures.labels(Duration::from_secs(second)) == ["orders"]
    }

    #[test]
    fn a_first_failure_lasts_20_seconds_and_a_further_one_five_minutes() {
        let failures = FailedOpens::default();
        failures.record("orders", Duration::ZERO);
        assert!(is_exported(&failures, 19) && !is_exported(&failures, 20));

        failures.record("orders", Duration::from_secs(120));
        assert!(is_exported(&failures, 419) && !is_exported(&failures, 420));

        // This failure belongs to another outage.
        failures.record("orders", Duration::from_secs(420));
        assert!(is_exported(&failures, 439) && !is_exported(&failures, 440));
    }
}
