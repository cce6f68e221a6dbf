//! The integration tests of this crate. They form one program, so that they are linked once.

#![allow(clippy::unwrap_used, reason = "a test that cannot be set up should panic")]

#[cfg(feature = "compressed")]
mod compressed;
mod conservation;
mod metamorphic;
mod reader;
mod skipping;
mod streams;
mod written_csv;
