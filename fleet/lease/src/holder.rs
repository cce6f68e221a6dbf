//! The client side of a lease: acquires a node id, and renews its windows while the process runs.
//! This code uses stores only through the `Store` and `Hold` traits.

mod counter_limit;
mod exit;
mod first_window;
mod generators;
mod grace;
pub(crate) mod interval;
mod keeper;
pub(crate) mod lease;
pub(crate) mod leased;
mod node;
pub(crate) mod on_thread;
mod reserve;
pub(crate) mod rest;
mod start;
mod state;
mod switch;
pub(crate) mod timer;
#[cfg(feature = "tracing")]
mod trace;

/// The atomics and locks of `switch.rs`. Its test under loom supplies its own module of this name.
mod sync {
    pub(super) use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering, fence};
    pub(super) use std::sync::{Mutex, MutexGuard};

    pub(super) use idgen_core::restore::era;

    pub(super) use idgen_fork::List;

    pub(super) use crate::process::{PerProcess, lock};
}
