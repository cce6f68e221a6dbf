//! `Ending`: closes a lease, without waiting again for a store that has just timed out.
//!
//! A runtime that shuts down drops its handles one after another. If each waited a second for the
//! same unreachable store, a process with many handles would take that many seconds to exit.

use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use idgen::clock::{Clock, SystemClock};
use idgen::generator::AnyGenerator;
use idgen::lease::{Leased, PerProcess};
use idgen::metrics::Meter;
use idgen_fork::IgnorePoison;

use crate::metrics;

/// How long a lease waits for its store when it is closed.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// How long a store counts as unreachable after a timeout.
const REMEMBER_TIMEOUT_FOR: Duration = Duration::from_secs(2);

/// Each store that has timed out, and the monotonic time until which it counts as unreachable.
static UNREACHABLE: PerProcess<Mutex<Vec<(String, Duration)>>> = PerProcess::new();

/// Closes the lease when it is dropped. It must be dropped after all handles on that lease, because
/// the last of them would close the lease itself.
#[derive(Debug)]
pub(crate) struct Ending {
    /// `None` if the scheme needs no store.
    pub(crate) lease: Option<Leased<AnyGenerator>>,
    /// The folder or the address, without a password. `None` if the scheme needs no store.
    pub(crate) place: Option<String>,
    /// `None` in a handle for tests.
    pub(crate) meter: Option<Meter>,
}

impl Ending {
    pub(crate) fn close(&self) {
        if let Some(meter) = &self.meter {
            metrics::close_meter(meter);
        }

        let begun = SystemClock.monotonic();
        let (Some(lease), Some(place)) = (&self.lease, &self.place) else { return };

        // If the store has just timed out, close in the background instead of waiting again.
        if unreachable_stores().iter().any(|(known, until)| known == place && begun < *until) {
            let lease = lease.clone();
            if idgen_fork::spawn("idgen-close", move || lease.close()).is_ok() {
                return;
            }
        }

        lease.close();

        let now = SystemClock.monotonic();
        if now - begun >= CLOSE_TIMEOUT {
            let mut stores = unreachable_stores();
            stores.retain(|(_, until)| now < *until);
            stores.push((place.clone(), now + REMEMBER_TIMEOUT_FOR));
        }
    }
}

impl Drop for Ending {
    fn drop(&mut self) {
        self.close();
    }
}

fn unreachable_stores() -> MutexGuard<'static, Vec<(String, Duration)>> {
    UNREACHABLE.here().lock().ignore_poison()
}
