//! Dual write, as an app uses it.

#![allow(clippy::unwrap_used, reason = "a test ends where it fails")]

mod fleet;
mod reads;
mod writes;
