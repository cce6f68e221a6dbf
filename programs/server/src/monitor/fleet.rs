//! Reports the health of every process that holds a node id, judging by the records in the store.
//! These *holders* include other replicas, and programs that embed a generator.

use std::cmp::Reverse;

use idgen::lease::{Block, NodeState};
use idgen::{Place, UnixTime};
use idgen_metrics::Snapshot;
use serde_json::{Value, json};

use super::survey::{Records, Survey};
use crate::advice::Advice;

/// The status lists at most this many records for each namespace.
const MAX_NODES: usize = 256;

/// A free node id stays in the list this long, so that the operator sees that its holder has left.
const FREE_SECONDS: f64 = 300.0;

/// A holder counts as silent if its record is this much older than the newest record. By default,
/// even an idle holder writes a heartbeat to a remote store every 20 s, so the value must be above
/// that.
const SILENT_SECONDS: f64 = 25.0;

/// The state of a node id. The variants are ordered from most to least urgent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum NodeHealth {
    /// The record cannot be read.
    Damaged,
    /// The holder's heartbeat is overdue.
    Silent,
    /// The holder waits for its first window.
    Starting,
    /// The holder has a window for the present time.
    Active,
    /// The node id is held, but we cannot tell whether it is `Active` or `Idle`. The scheme's ids
    /// contain no time, so the window cannot be compared with the clock.
    Held,
    /// The holder's window has ended.
    Idle,
    Free,
}

pub(super) fn describe(
    survey: &Survey,
    place: &Place,
    snapshot: &Snapshot,
    advice: &Advice,
) -> Value {
    let used = survey.namespaces.iter().filter(|records| !records.nodes.is_empty());
    let namespaces = used.map(|records| {
        let name = records.scheme.name;
        let own = snapshot.generators.iter().find(|generator| generator.scheme.name == name);
        namespace(records, place, own.and_then(|generator| generator.lease.as_ref()?.block))
    });
    json!({
        "store": if advice.shows_store { place.to_string() } else { "the store".into() },
        "error": survey.error,
        "age_seconds": survey.succeeded.map(|time| time.elapsed().as_secs_f64()),
        "namespaces": namespaces.collect::<Vec<_>>(),
    })
}

/// Lists the node ids that are in the state `wanted`, each as a label such as `snowflake 7`.
pub(super) fn nodes_in(wanted: NodeHealth, survey: &Survey, place: &Place) -> Vec<String> {
    let names = survey.namespaces.iter().flat_map(|records| {
        let nodes = records.nodes.iter().filter(move |node| records.state(node, place) == wanted);
        nodes.map(|node| format!("{} {}", records.scheme.name, node.block.first()))
    });
    names.collect()
}

/// The namespaces in which more than 80% of the available node ids are held.
pub(super) fn crowded(survey: &Survey) -> Vec<String> {
    let is_crowded = |records: &&Records| {
        // A single holder that takes all node ids does so on purpose.
        records.holders().count() > 1 && records.held() > 0.8 * records.capacity()
    };
    survey.namespaces.iter().filter(is_crowded).map(|full| full.scheme.name.to_string()).collect()
}

fn namespace(records: &Records, place: &Place, own: Option<Block>) -> Value {
    let mut nodes: Vec<_> =
        records.nodes.iter().map(|node| (records.state(node, place), node)).collect();

    // Hide node ids that have been free for long. One without a write time stays, because `None` is
    // less than any `Some`. Then list this replica's node id first, and the rest by urgency.
    nodes.retain(|&(state, node)| {
        state != NodeHealth::Free || records.age(node) < Some(FREE_SECONDS)
    });
    nodes.sort_by_key(|&(state, node)| (Reverse(own == Some(node.block)), state));

    let listed = nodes.iter().take(MAX_NODES).map(|&(state, node)| {
        let window_left =
            if state == NodeHealth::Active { records.window_left(node) } else { None };
        json!({
            "first": node.block.first().to_string(),
            "last": node.block.last().to_string(),
            "state": state,
            "is_here": own == Some(node.block),
            "host": node.host,
            "process": node.process,
            "window_left_seconds": window_left,
            "record_age_seconds": records.age(node),
        })
    });
    json!({
        "namespace": records.scheme.name.as_str(),
        "held": records.held(),
        "capacity": records.capacity(),
        "nodes": listed.collect::<Vec<_>>(),
        "omitted": nodes.len().saturating_sub(MAX_NODES),
    })
}

impl Records {
    fn state(&self, node: &NodeState, place: &Place) -> NodeHealth {
        // The first matching arm wins.
        match (self.age(node), self.window_left(node)) {
            _ if node.damaged => NodeHealth::Damaged,
            _ if node.holder != Some(node.block) => NodeHealth::Free,
            (None, _) => NodeHealth::Starting,
            // A holder in a state folder is never silent: its file lock proves that it is alive.
            _ if self.lag(node) > Some(SILENT_SECONDS) && place.folder().is_none() => {
                NodeHealth::Silent
            }
            (_, None) => NodeHealth::Held,
            (_, Some(left)) if left > 0.0 => NodeHealth::Active,
            _ => NodeHealth::Idle,
        }
    }

    /// How many seconds older this record is than the newest record. Both times come
    /// from the store's clock, which may differ from this machine's clock.
    fn lag(&self, node: &NodeState) -> Option<f64> {
        Some(seconds_between(node.written?, self.newest?))
    }

    /// The age of a record in seconds, at the time when the survey read it.
    fn age(&self, node: &NodeState) -> Option<f64> {
        Some(seconds_between(node.written?, self.read_at))
    }

    /// The seconds that were left in a record's window when the survey read the record.
    fn window_left(&self, node: &NodeState) -> Option<f64> {
        Some(seconds_between(self.read_at, self.scheme.timebase?.time_of(node.mark)))
    }

    fn holders(&self) -> impl Iterator<Item = &NodeState> {
        self.nodes.iter().filter(|node| node.holder == Some(node.block))
    }

    /// How many of the available node ids are held.
    fn held(&self) -> f64 {
        self.holders().map(|node| self.available_among(node.block.first(), node.block.last())).sum()
    }

    fn capacity(&self) -> f64 {
        self.available_among(0, u64::MAX)
    }

    fn available_among(&self, first: u64, last: u64) -> f64 {
        let first = first.max(*self.available.start());
        let last = last.min(*self.available.end());
        last.checked_sub(first).map_or(0.0, |others| others as f64 + 1.0)
    }
}

fn seconds_between(earlier: UnixTime, later: UnixTime) -> f64 {
    (later.as_millis() - earlier.as_millis()).max(0) as f64 / 1e3
}
