//! Dual write, as an app uses it.

#![allow(clippy::unwrap_used, reason = "a test ends where it fails")]

mod backfill;
mod batches;
mod fleet;
mod ids;
mod memory;
mod reads;
mod references;
mod run;
mod simulation;
mod stale;
mod store_check;
mod writes;
