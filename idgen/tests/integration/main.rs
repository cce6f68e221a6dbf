//! The integration tests of this crate. They form one program, so that they are linked once.

#![allow(clippy::unwrap_used, reason = "a test that cannot be set up should panic")]
#![cfg_attr(not(unix), allow(dead_code, unused_imports, reason = "the tests for Unix need them"))]

#[cfg(feature = "plan")]
mod choosing;
mod config;
mod every_scheme;
mod first_node;
mod first_tries;
#[cfg(unix)]
mod fork;
#[cfg(feature = "gossip")]
mod gossip;
mod ids;
mod lists;
mod machine;
mod operations;
mod postgres;
#[cfg(feature = "public")]
mod public;
mod ranges;
#[cfg(feature = "sequence")]
mod sequence;
#[cfg(all(feature = "arbitrary", feature = "proptest"))]
mod test_data;
