//! Tests the Rust client against real server processes, while making servers and their store fail.
//!
//! `scripts/test serve` runs the ignored tests.

#![cfg(unix)]
#![expect(clippy::unwrap_used, reason = "the helpers of tests fail by panicking")]

mod client;
mod failover;
mod faults;
mod load;
mod process;
mod sequences;
mod wire;
