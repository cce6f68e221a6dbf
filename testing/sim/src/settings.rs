//! The settings of a simulated process.

use core::time::Duration;

/// The lease settings that a process asks for.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LeaseSettings {
    pub(crate) address: Address,
    /// The node id, if it is a fixed one.
    pub(crate) node: Option<u64>,
    /// The process asks for a block of `2^bits` node ids.
    pub(crate) bits: u32,
    /// How far ids may run ahead of the clock, if not the default.
    pub(crate) drift: Option<Duration>,
    pub(crate) laned: bool,
    /// Whether the lease stops renewing its window (rests) as soon as the process is idle.
    pub(crate) rests: bool,
}

/// The store that a process is configured to use.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Address {
    /// An index into [`Environment::sites`](crate::environment::Environment::sites).
    pub(crate) site: usize,
    /// Whether the process also knows the next site, and follows the fleet there.
    pub(crate) follows: bool,
}
