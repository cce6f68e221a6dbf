//! Tests the Rust client against real server processes, while making servers and their store fail.
//!
//! `scripts/test serve` runs the ignored tests.

mod busy;
mod client;
mod failover;
mod faults;
mod lent_sequences;
mod load;
mod process;
mod sequences;
mod wire;
