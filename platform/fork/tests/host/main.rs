//! A lease inside a program that handles signals, or that runs in a sandbox.
//!
//! Each test runs in a forked child, because signals and seccomp filters affect a whole process.
#![cfg(target_os = "linux")]
#![allow(unsafe_code, clippy::unwrap_used, reason = "these tests call C functions")]

mod sandbox;
mod signals;
mod stacks;
