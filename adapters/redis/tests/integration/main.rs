//! The adapter on a real Redis, which each test starts for itself.

#![cfg(unix)] // the rig starts servers only there
#![allow(clippy::unwrap_used, reason = "a test ends where it fails")]

mod check;
mod faults;
mod load;
mod records;
mod scale;
mod shop;
