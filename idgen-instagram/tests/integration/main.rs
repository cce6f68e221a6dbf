//! The integration tests of this crate. They form one program, so that they are linked once.

#![allow(clippy::unwrap_used, reason = "a test that cannot be set up should panic")]

#[cfg(feature = "router")]
mod adding;
mod conformance;
#[cfg(feature = "router")]
mod moves;
mod reference;
#[cfg(feature = "router")]
mod router;
