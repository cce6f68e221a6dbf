//! The health of a forked child that has no node id of its own yet.
//!
//! A child has no keeper thread until something needs one. A worker may get no call for an id before
//! its readiness probe passes, so the probe must start the keeper too.

use core::time::Duration;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use idgen_core::clock::{Clock, SystemClock};
use idgen_core::generator::ErasedGenerator;

use super::Leased;
use crate::{Health, StoreError};

/// How long a child's first probe waits for the keeper. Without a wait, each new worker would fail
/// its first probe, even on a healthy store.
const FIRST_WAIT: Duration = Duration::from_millis(250);

const POLL: Duration = Duration::from_millis(1);

impl<G: ErasedGenerator + 'static> Leased<G> {
    /// The health of a child whose keeper has neither taken a node id nor failed to. Returns `None`
    /// in all other processes.
    pub(super) fn health_of_new_child(&self) -> Option<Health> {
        let state = self.state();
        let is_new =
            || state.uses_parents_generator() && state.health().is_good() && !self.is_closed();
        if !is_new() {
            return None;
        }

        // If the thread cannot be started, the next call tries again.
        let is_keeper_running = state.lease().has_keeper && state.start_keeper().is_ok();
        if is_keeper_running && !state.process.here().was_probed.swap(true, Ordering::Relaxed) {
            let end = SystemClock.monotonic() + FIRST_WAIT;
            while is_new() && SystemClock.monotonic() < end {
                SystemClock.wait(POLL);
            }
        }

        if !is_new() {
            return None;
        }
        Some(Health::Homeless { error: Arc::new(StoreError::Forked) })
    }
}
