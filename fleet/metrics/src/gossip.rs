//! Gossip metrics, which the `idgen-gossip` crate supplies.

use core::fmt;
use std::sync::Arc;

/// What a process knows from gossip.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct GossipSnapshot {
    /// The members that answer, including this process.
    pub members_up: usize,
    /// The members that stopped answering within the last hour, without announcing that they leave.
    pub members_down: usize,
    /// How far this machine's clock is ahead of the median of the members' clocks.
    pub clock_offset_seconds: f64,
    /// The maximum error of that offset.
    pub clock_uncertainty_seconds: f64,
    /// How often this process has had the same node id as another member.
    pub conflicts: u64,
    /// This process's namespaces in which a member has another layout, tick or epoch.
    pub mixed_namespaces: Vec<String>,
    /// The datagrams that were dropped, for each reason.
    pub dropped: Vec<(&'static str, u64)>,
    /// The bytes sent, excluding UDP and IP headers.
    pub sent_bytes: u64,
    /// The bytes received, excluding UDP and IP headers.
    pub received_bytes: u64,
}

impl GossipSnapshot {
    /// Whether the clock is certainly more than this far from the median.
    pub(crate) fn is_clock_off_by(&self, seconds: f64) -> bool {
        self.clock_offset_seconds.abs() - self.clock_uncertainty_seconds > seconds
    }
}

#[derive(Clone)]
pub(crate) struct GossipSource(pub(crate) Arc<dyn Fn() -> Option<GossipSnapshot> + Send + Sync>);

impl fmt::Debug for GossipSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Source").finish_non_exhaustive()
    }
}
