//! What runs in each process that holds a node id. It knows stores only by their traits.

mod first_window;
mod granting;
pub(crate) mod interval;
mod keeper;
pub(crate) mod lease;
pub(crate) mod leased;
mod link;
mod on_thread;
pub(crate) mod rest;
mod start;
mod stock;
pub(crate) mod timer;
#[cfg(feature = "tracing")]
mod trace;
