//! Dual write, as an app uses it.

#![allow(clippy::unwrap_used, reason = "a test ends where it fails")]

mod advance;
mod backfill;
mod batches;
#[cfg(feature = "commands")]
mod commands;
mod faults;
mod following;
mod ids;
mod import;
mod memory;
mod operator;
mod reachable;
mod reads;
mod references;
mod released;
mod run;
mod simulation;
mod store_check;
mod writes;
