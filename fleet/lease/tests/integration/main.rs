//! The integration tests of this crate. They form one program, so that they are linked once.

#![allow(clippy::unwrap_used, reason = "a test that cannot be set up should panic")]
#![cfg_attr(not(unix), allow(dead_code, unused_imports, reason = "the tests for Unix need them"))]

mod change;
mod checkpoints;
#[cfg(target_os = "linux")]
mod disks;
mod file;
mod leased;
mod removed;
