//! The integration tests of this crate. They form one program, so that they are linked once.

mod dual_write;
mod failover;
mod fleet;
mod lending;
mod reserve;
mod sentinels;
mod verdicts;
mod vote;
