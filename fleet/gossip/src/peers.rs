//! What this process knows about the other members.

use core::time::Duration;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use crate::claim::Claim;
use crate::clock::Sample;
use crate::message::{Identity, Purpose, Report};

/// The most members that are remembered, and the most claims of each.
const MAX_PEERS: usize = 8_192;
const MAX_CLAIMS: usize = 128;

#[derive(Default)]
pub(crate) struct Peers {
    pub(crate) all: BTreeMap<u64, Peer>,
}

pub(crate) struct Peer {
    pub(crate) identity: Identity,
    /// Whether SWIM counts the member as up.
    pub(crate) is_up: bool,
    /// Whether it has said farewell, or another member has answered at its address.
    pub(crate) is_gone: bool,
    /// When its last own report arrived, in monotonic time.
    pub(crate) reported: Option<Duration>,
    /// When we last sent it a question.
    pub(crate) asked: Option<Duration>,
    /// When we last had any news of it.
    pub(crate) updated: Duration,
    pub(crate) rate: Option<u64>,
    pub(crate) clock: Option<Sample>,
    claims: BTreeMap<u64, Known>,
}

struct Known {
    claim: Claim,
    /// The version of the report that brought the claim.
    version: u64,
    /// The conflicting claims that we have relayed to this claim's member: the member id, the serial
    /// number, and whether the claim had ended.
    relayed: BTreeSet<(u64, u64, bool)>,
}

impl Peers {
    /// The entry of a member. `None` if the member is new and the table is full.
    pub(crate) fn entry(&mut self, identity: Identity, now: Duration) -> Option<&mut Peer> {
        if self.all.len() >= MAX_PEERS && !self.all.contains_key(&identity.id) {
            let down = self.all.values().filter(|peer| !peer.is_up);
            let oldest = down.min_by_key(|peer| peer.updated)?.identity.id;
            self.all.remove(&oldest);
        }

        let peer = self.all.entry(identity.id).or_insert_with(|| Peer::new(identity));
        if identity.generation > peer.identity.generation {
            peer.identity = identity;
        }
        peer.updated = now;
        Some(peer)
    }

    /// Marks all other members with this member's address as gone. A restarted process is a new
    /// member, and only one process can listen at an address.
    pub(crate) fn succeed(&mut self, member: Identity) {
        for peer in self.all.values_mut().filter(|peer| peer.identity.address == member.address) {
            peer.is_gone |= peer.identity.id != member.id;
        }
    }

    /// The members that are up.
    pub(crate) fn up(&self) -> impl Iterator<Item = &Peer> {
        self.all.values().filter(|peer| peer.is_up && !peer.is_gone)
    }

    pub(crate) fn is_up_at(&self, address: SocketAddr) -> bool {
        self.up().any(|peer| peer.identity.address == address)
    }

    /// The claims that have not ended, of all members that may still run.
    pub(crate) fn open_claims(&self) -> impl Iterator<Item = (&Peer, &Claim)> {
        let peers = self.all.values().filter(|peer| !peer.is_gone);
        let claims = peers.flat_map(|peer| peer.claims().map(move |claim| (peer, claim)));
        claims.filter(|(_, claim)| !claim.has_ended())
    }

    /// The members that say that they hold one of this claim's node ids.
    pub(crate) fn holders(&self, wanted: &Claim) -> Vec<u64> {
        let claims =
            self.open_claims().filter(|(_, claim)| claim.is_held() && claim.shares_nodes(wanted));
        claims.map(|(peer, _)| peer.identity.id).collect()
    }

    /// Returns reports to forward to `member`: the claims of other members that seem to conflict
    /// with its own. Each claim is forwarded once, and once more after it has ended.
    ///
    /// So two members learn of their conflict as soon as any member has heard from both, even if
    /// one of the two has stopped since.
    pub(crate) fn relays_for(&mut self, member: u64) -> Vec<Report> {
        let Some(mut receiver) = self.all.remove(&member) else { return Vec::new() };
        let mut reports = Vec::new();
        for Known { claim: own, relayed, .. } in receiver.claims.values_mut() {
            for peer in self.all.values() {
                for Known { claim, version, .. } in peer.claims.values() {
                    let both_hold = own.is_held() && claim.is_held() && !peer.is_gone;
                    if own.shares_nodes(claim)
                        && (both_hold || own.shares_ticks(claim))
                        && relayed.insert((peer.identity.id, claim.serial, claim.has_ended()))
                    {
                        reports.push(Report {
                            purpose: Purpose::Relayed,
                            member: peer.identity,
                            version: *version,
                            rate: None,
                            claims: vec![claim.clone()],
                        });
                    }
                }
            }
        }

        self.all.insert(member, receiver);
        reports
    }

    /// Forgets the members that are down, and of which there was no news since this time.
    pub(crate) fn forget(&mut self, before: Duration) {
        self.all.retain(|_, peer| peer.is_up || peer.updated >= before);
    }
}

impl Peer {
    const fn new(identity: Identity) -> Self {
        Self {
            identity,
            is_up: false,
            is_gone: false,
            reported: None,
            asked: None,
            updated: Duration::ZERO,
            rate: None,
            clock: None,
            claims: BTreeMap::new(),
        }
    }

    pub(crate) fn claims(&self) -> impl Iterator<Item = &Claim> {
        self.claims.values().map(|known| &known.claim)
    }

    /// Stores a claim. Returns `false`, and stores nothing, if a newer version of it is known.
    pub(crate) fn learn(&mut self, claim: &Claim, version: u64) -> bool {
        if self.claims.get(&claim.serial).is_some_and(|known| known.version > version) {
            return false;
        }

        let relayed =
            self.claims.remove(&claim.serial).map(|known| known.relayed).unwrap_or_default();
        if self.claims.len() == MAX_CLAIMS {
            let ended = self.claims().find(|claim| claim.has_ended());
            let oldest = ended.or(self.claims().next()).map_or(0, |claim| claim.serial);
            self.claims.remove(&oldest);
        }
        self.claims.insert(claim.serial, Known { claim: claim.clone(), version, relayed });
        true
    }
}
