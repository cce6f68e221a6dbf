//! Records the progress reports of a migration.

use std::sync::Mutex;
use std::time::Duration;

use idgen_migrate::{Phase, Watch};

/// Collects the reasons that a migration gives for waiting, in lower case. If the migration waits
/// for a gate (the checks before a phase), the reason is prefixed with the name of that phase.
#[derive(Debug, Default)]
pub(crate) struct Heard(Mutex<Vec<String>>);

impl Watch for Heard {
    fn waits(&self, why: &str) {
        self.0.lock().unwrap().push(why.to_lowercase());
    }

    fn gate(&self, into: Phase, whom: &str) {
        self.0.lock().unwrap().push(format!("{into}: {}", whom.to_lowercase()));
    }
}

impl Heard {
    /// Whether a report contains this text.
    pub(crate) fn has(&self, part: &str) -> bool {
        self.0.lock().unwrap().iter().any(|why| why.contains(part))
    }

    /// Waits until a report contains this text.
    pub(crate) async fn until(&self, part: &str) {
        for _ in 0..crate::HANGING.as_millis() / 50 {
            if self.has(part) {
                return;
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        panic!("no report contains {part}: {self:?}");
    }
}
