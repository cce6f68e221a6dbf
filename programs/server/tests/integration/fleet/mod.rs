//! Tests the Rust client against real server processes, while making servers and their store fail.
//!
//! `scripts/test serve` runs the ignored tests.

#[cfg(unix)] // starts Unix servers, and sends signals
mod busy;
mod client;
mod failover;
#[cfg(unix)] // starts Unix servers, and sends signals
mod faults;
mod lent_sequences;
mod load;
mod process;
#[cfg(unix)] // starts Unix servers, and sends signals
mod sequences;
mod wire;
