//! `Ending`: ends a lease, without waiting again for a store that has just failed to answer.
//!
//! A runtime that ends drops its handles one after another. If each waited its second for the same
//! store, a process with many handles would take that many seconds to exit.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use idgen::AnyIds;
use idgen::clock::{Clock, SystemClock};
use idgen::lease::PerProcess;
use idgen::metrics::Meter;

/// How long a lease waits for its store when it is closed.
const GIVES_UP_AFTER: Duration = Duration::from_secs(1);
const SILENCE_LASTS: Duration = Duration::from_secs(2);

/// Each store that has not answered a release, and the monotonic time until which that counts.
static SILENT: PerProcess<Mutex<Vec<(String, Duration)>>> = PerProcess::new();

/// Closes the lease when it is dropped. It must be dropped after all other clones of `ids`, because
/// the last clone would close the lease itself.
#[derive(Debug)]
pub(crate) struct Ending {
    pub(crate) ids: AnyIds,
    /// The folder or the address, without a password. `None` if the scheme needs no store.
    pub(crate) place: Option<String>,
    /// `None` in a handle for tests.
    pub(crate) meter: Option<Meter>,
}

impl Ending {
    pub(crate) fn close(&self) {
        if let Some(meter) = &self.meter {
            meter.close();
        }

        let begun = SystemClock.monotonic();
        let Some(place) = &self.place else { return self.ids.close() };
        if silent().iter().any(|(known, until)| known == place && begun < *until) {
            let ids = self.ids.clone();
            if idgen_fork::spawn("idgen-close", move || ids.close()).is_ok() {
                return;
            }
        }
        self.ids.close();
        let now = SystemClock.monotonic();
        if now - begun >= GIVES_UP_AFTER {
            let mut silent = silent();
            silent.retain(|(_, until)| now < *until);
            silent.push((place.clone(), now + SILENCE_LASTS));
        }
    }
}

impl Drop for Ending {
    fn drop(&mut self) {
        self.close();
    }
}

fn silent() -> MutexGuard<'static, Vec<(String, Duration)>> {
    SILENT.here().lock().unwrap_or_else(PoisonError::into_inner)
}
