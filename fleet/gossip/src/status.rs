//! A copy of what a member knows about its fleet.

use core::ops::{Range, RangeInclusive};
use core::time::Duration;
use std::collections::BTreeSet;
use std::net::SocketAddr;

use idgen_metrics::GossipSnapshot;

use crate::claim::Claim;
use crate::clock::{Now, Offset};
use crate::conflict::Conflict;
use crate::envelope::Dropped;
use crate::peers::Peer;
use crate::protocol::Protocol;

/// What a member knows about its fleet.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Status {
    /// This process, and then the others in the order of their addresses. A member that has left is
    /// not listed. A member that is down is listed for an hour.
    pub members: Vec<Member>,
    /// The conflicts in which this process has taken part, up to 256.
    pub conflicts: Vec<Conflict>,
    /// The figures that also go into the metrics.
    pub totals: GossipSnapshot,
}

/// One process of the fleet, according to its last report.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Member {
    /// Its address for gossip.
    pub address: SocketAddr,
    /// Whether it answers. If not, it has crashed or is cut off.
    pub is_up: bool,
    /// The age of its last report. `None` if none has arrived yet.
    pub report_age: Option<Duration>,
    /// Ids per second from all its generators, if it has [metrics](crate::Settings::metrics).
    pub rate: Option<u64>,
    /// How far its clock is ahead of the median of the fleet's clocks, and the greatest error of
    /// that figure, both in seconds. `None` if it is down, or has not answered yet.
    pub clock: Option<(f64, f64)>,
    /// The node ids that it holds.
    pub holdings: Vec<Holding>,
}

/// A block of node ids that a member holds.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Holding {
    /// The namespace.
    pub namespace: String,
    /// Layout, tick and epoch.
    pub layout: String,
    /// The node ids.
    pub nodes: RangeInclusive<u64>,
    /// Whether the block is the member's reserve for an outage of the store.
    pub is_reserve: bool,
    /// The ticks from the start of its first window to the end of its last.
    pub ticks: Range<u64>,
    /// Ids per second in the namespace, if the member measures them.
    pub rate: Option<u64>,
}

impl Status {
    pub(crate) fn of(protocol: &Protocol, now: Now) -> Self {
        let offsets: Vec<_> =
            protocol.peers.up().filter_map(|peer| clock_offset(peer, now)).collect();
        let median = Offset::median(&offsets);
        let own_clock = Offset::default().seconds_from(median);
        let own = protocol.ledger.announced(now);

        let mut members = vec![Member {
            address: protocol.identity().address,
            is_up: true,
            report_age: Some(Duration::ZERO),
            rate: protocol.rate,
            clock: Some(own_clock),
            holdings: holdings(own.iter()),
        }];
        for peer in protocol.peers.all.values() {
            let is_listed = !peer.is_gone && (peer.is_up || peer.reported.is_some());
            if is_listed {
                members.push(Member::of(peer, now, median));
            }
        }
        members[1..].sort_by_key(|member| member.address);

        let mut totals = GossipSnapshot::default();
        totals.members_up = members.iter().filter(|member| member.is_up).count();
        totals.members_down = members.len() - totals.members_up;
        (totals.clock_offset_seconds, totals.clock_uncertainty_seconds) = own_clock;
        totals.conflicts = protocol.ledger.found;
        totals.mixed_namespaces = mixed_namespaces(protocol, &own);
        totals.dropped = Dropped::NAMES.into_iter().zip(protocol.dropped).collect();
        totals.sent_bytes = protocol.sent_bytes;
        totals.received_bytes = protocol.received_bytes;

        Self { members, conflicts: protocol.ledger.conflicts(), totals }
    }
}

impl Member {
    /// Describes a peer. `median` is the median offset of the fleet's clocks.
    fn of(peer: &Peer, now: Now, median: Offset) -> Self {
        Self {
            address: peer.identity.address,
            is_up: peer.is_up,
            report_age: peer.reported.map(|reported| now.monotonic.saturating_sub(reported)),
            rate: peer.rate,
            clock: clock_offset(peer, now).map(|offset| offset.seconds_from(median)),
            holdings: holdings(peer.claims()),
        }
    }
}

impl Holding {
    fn of(claim: &Claim) -> Self {
        Self {
            namespace: claim.namespace.clone(),
            layout: claim.layout.clone(),
            nodes: claim.nodes.0..=claim.nodes.1,
            is_reserve: claim.is_reserve,
            ticks: claim.ticks.clone(),
            rate: claim.rate,
        }
    }
}

/// Returns the offset of a peer's clock, if the peer is up and has answered.
fn clock_offset(peer: &Peer, now: Now) -> Option<Offset> {
    match peer.clock {
        Some(sample) if peer.is_up => Some(sample.offset(now)),
        _ => None,
    }
}

fn holdings<'a>(claims: impl Iterator<Item = &'a Claim>) -> Vec<Holding> {
    claims.filter(|claim| !claim.has_ended()).map(Holding::of).collect()
}

/// Our namespaces in which a member that is up has another layout, tick or epoch.
fn mixed_namespaces(protocol: &Protocol, own: &[Claim]) -> Vec<String> {
    let mut mixed = BTreeSet::new();
    for ours in own.iter().filter(|claim| !claim.has_ended()) {
        let is_mixed = protocol.peers.open_claims().any(|(peer, theirs)| {
            peer.is_up
                && theirs.fingerprint != ours.fingerprint
                && theirs.namespace == ours.namespace
        });
        if is_mixed {
            mixed.insert(ours.namespace.clone());
        }
    }
    mixed.into_iter().collect()
}
