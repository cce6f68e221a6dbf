//! The adapter on a real MongoDB. `scripts/test mongodb` starts one, and runs these tests.

#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a test ends where it fails")]

mod arrays;
mod backfill;
mod batches;
mod fields;
mod indexes;
mod mistakes;
mod new_ids;
mod phase;
mod scale;
mod server;
mod shapes;
mod sharding;
mod structs;
mod twins;
