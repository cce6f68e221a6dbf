//! Dual write, as an app uses it.

#![allow(clippy::unwrap_used, reason = "a test ends where it fails")]

mod backfill;
mod batches;
mod following;
mod ids;
mod import;
mod memory;
mod operator;
mod reads;
mod references;
mod run;
mod simulation;
mod store_check;
mod writes;
