//! A *claim*: a member's statement that it holds, or has held, a block of node ids.
//!
//! Members exchange their claims and compare them, to find two processes that use the same node id.

use core::ops::Range;

use idgen_core::Scheme;
use idgen_core::layout::Parts;
use idgen_lease::change::Configuration;
use idgen_lease::{Block, Realm};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

/// The longest text in a claim, in bytes. So every claim fits into a datagram.
const MAX_TEXT: usize = 256;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Claim {
    /// Identifies the claim among those of its member. A later claim has a higher number.
    pub(crate) serial: u64,
    pub(crate) namespace: String,
    /// Layout, tick and epoch, for display.
    pub(crate) layout: String,
    /// Equal for two schemes if the same tick, node id and sequence number give the same id.
    pub(crate) fingerprint: u64,
    /// The first and the last node id.
    pub(crate) nodes: (u64, u64),
    pub(crate) is_reserve: bool,
    /// When the member took the block, in Unix microseconds by its own clock.
    pub(crate) since: i64,
    /// The ticks from the start of the first window to the end of the last. Empty before the first.
    pub(crate) ticks: Range<u64>,
    /// The ticks before this one are final: the member will not return them to the store. It may
    /// return later ones when it releases the block, and the store can then rightly grant them to
    /// the next holder. So only an overlap before this tick proves a conflict.
    pub(crate) settled: u64,
    pub(crate) state: Standing,
    /// If this member gave up the block because an older claim has it too: that claim's member id
    /// and serial number.
    pub(crate) yielded_to: Option<(u64, u64)>,
    /// Ids per second in the namespace, if the member measures them.
    pub(crate) rate: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Standing {
    /// The member's store cannot have given the block to another process.
    Held,
    /// The member has no window and has not heard from its store, so it may have lost the block.
    Unconfirmed,
    /// The member gets no further window for the block.
    Ended,
}

impl Claim {
    pub(crate) fn new(serial: u64, realm: &Realm, block: Block, since: i64) -> Self {
        Self {
            serial,
            namespace: realm.namespace().to_string(),
            layout: describe(realm.scheme()),
            fingerprint: fingerprint(realm.scheme()),
            nodes: (block.first(), block.last()),
            is_reserve: false,
            since,
            ticks: 0..0,
            settled: 0,
            state: Standing::Held,
            yielded_to: None,
            rate: None,
        }
    }

    /// Whether a claim from the network is within the limits.
    pub(crate) fn is_valid(&self) -> bool {
        self.namespace.len().max(self.layout.len()) <= MAX_TEXT && self.nodes.0 <= self.nodes.1
    }

    pub(crate) fn is_held(&self) -> bool {
        self.state == Standing::Held
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.state == Standing::Ended
    }

    /// Whether both claims are about one id space: the same namespace, layout, tick and epoch.
    pub(crate) fn shares_space(&self, other: &Self) -> bool {
        self.fingerprint == other.fingerprint
            && first_name(&self.namespace) == first_name(&other.namespace)
    }

    /// Whether the claims have a node id of one id space in common.
    pub(crate) fn shares_nodes(&self, other: &Self) -> bool {
        overlap(self.nodes, other.nodes) && self.shares_space(other)
    }

    /// Returns whether this claim was granted a tick that `other` has for good (see `settled`). A
    /// single store never grants a tick of a node id twice, so for claims that share a node id,
    /// this proves a conflict.
    pub(crate) fn shares_ticks(&self, other: &Self) -> bool {
        self.ticks.start.max(other.ticks.start) < self.ticks.end.min(other.settled)
    }
}

/// Returns a namespace's original name, without the suffix that a fleet's vote adds.
///
/// A vote on the window or the node id range renames the namespace, but the ids stay the same, so
/// claims under both names can conflict. A long name may have been truncated to make room for the
/// suffix. It is returned unchanged, because the original is then unknown.
pub(crate) fn first_name(namespace: &str) -> &str {
    let stem = Configuration::stem(namespace);
    if stem.len() < Configuration::LONGEST_STEM { stem } else { namespace }
}

/// Whether two inclusive ranges have a number in common.
pub(crate) const fn overlap(one: (u64, u64), other: (u64, u64)) -> bool {
    one.0 <= other.1 && other.0 <= one.1
}

fn describe(scheme: &Scheme) -> String {
    let layout = scheme.layout.to_string();
    let layout: String = layout.chars().filter(char::is_ascii).take(MAX_TEXT / 2).collect();
    match scheme.timebase {
        Some(base) => format!("{layout}, {:?} since {}", base.tick(), base.epoch()),
        None => layout,
    }
}

/// Hashes what each bit of an id means. As in [`Realm::has_same_ids`], names do not count.
fn fingerprint(scheme: &Scheme) -> u64 {
    let mut hash = Sha256::new();
    for bit in 0..scheme.layout.width() {
        let Parts { tick, node, sequence, payload } = scheme.layout.unpack(1 << bit);
        [tick, node, sequence].iter().for_each(|part| hash.update(part.to_be_bytes()));
        hash.update(payload.to_be_bytes());
    }
    hash.update(scheme.layout.pack(Parts::default()).unwrap_or(0).to_be_bytes());
    if let Some(base) = scheme.timebase {
        hash.update(base.epoch().as_nanos().to_be_bytes());
        hash.update(base.tick_nanos().to_be_bytes());
    }

    hash.finalize().iter().take(8).fold(0, |sum, &byte| sum << 8 | u64::from(byte))
}

#[cfg(test)]
mod tests {
    use core::time::Duration;

    use idgen_core::{Timebase, UnixTime};
    use idgen_snowflake::Snowflake;

    use super::*;

    #[test]
    fn fingerprints_agree_with_the_stores_rule_for_one_id_space() {
        let mut schemes = Vec::new();
        for layout in ["41:10:12", "41:5:5:12", "41:11:11", "tick=41:sequence=12:node=10"] {
            for (epoch, tick) in [(0, 1), (1, 1), (0, 10)] {
                let base =
                    Timebase::new(UnixTime::from_seconds(epoch), Duration::from_millis(tick));
                let layout = layout.parse().unwrap();
                let timebase = Some(base);
                schemes.push(Scheme { layout, timebase, ..Scheme::of::<Snowflake>() });
            }
        }
        for (one, other) in schemes.iter().flat_map(|a| schemes.iter().map(move |b| (a, b))) {
            let expected = Realm::of(*one).has_same_ids(&Realm::of(*other));
            assert_eq!(fingerprint(one) == fingerprint(other), expected, "{one:?} {other:?}");
        }
    }
}
