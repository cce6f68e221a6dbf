//! The integration tests of this crate. They form one program, so that they are linked once.

#![allow(clippy::unwrap_used, reason = "a test that cannot be set up should panic")]
#![cfg_attr(not(unix), allow(dead_code, unused_imports, reason = "tests of signals need them"))]

mod fleet;
mod server;
