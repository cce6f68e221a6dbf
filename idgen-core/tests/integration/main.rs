//! The integration tests of this crate. They form one program, so that they are linked once.

#![cfg(not(loom))]
#![allow(clippy::unwrap_used, reason = "a test that cannot be set up should panic")]

#[cfg(feature = "std")]
mod any;
#[cfg(feature = "std")]
mod discipline;
#[cfg(feature = "std")]
mod disciplined;
#[cfg(feature = "std")]
mod disciplined_line;
#[cfg(all(feature = "serde", feature = "std"))]
mod formats;
#[cfg(feature = "std")]
mod lanes;
#[cfg(feature = "std")]
mod never_twice;
#[cfg(feature = "alloc")]
mod observer;
mod ranges;
#[cfg(feature = "std")]
mod spread;
#[cfg(feature = "std")]
mod succession;
