//! The public types of a profile: histograms of a set of ids, and its unusual events.

use idgen_core::UnixTime;
use serde::Serialize;

use crate::json::{number, optional_number, time};

/// How the distinct ids of a set are spread over time, nodes and sequence numbers.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Profile {
    /// Name of the scheme. If the set mixes UUID versions, the profile covers only one of them:
    /// version 6 or version 7, whichever is more frequent.
    pub scheme: String,
    /// The tick at which the histogram in `columns` starts.
    #[serde(serialize_with = "number")]
    pub first_tick: u64,
    /// The time of `first_tick`. `None` if ticks are not times.
    #[serde(serialize_with = "time")]
    pub from: Option<UnixTime>,
    /// Number of ticks that one column of the histogram covers.
    pub column_ticks: u64,
    /// The length of a tick in nanoseconds. `None` if ticks are not times.
    pub tick_nanos: Option<u64>,
    /// A histogram of the ids over time. The time is divided into at most 360 equal columns, and
    /// each entry is the number of ids in one column. [`EventKind::Outliers`] are not counted.
    pub columns: Vec<u64>,
    /// A separate histogram over time for each of the busiest nodes, at most 16. The list is sorted
    /// by node id.
    pub nodes: Vec<NodeColumns>,
    /// A histogram of sequence numbers. Its buckets are 0, 1, 2 to 3, 4 to 7, and so on. Empty if
    /// the scheme does not number the ids within a tick.
    pub sequences: Vec<u64>,
    /// The most ids that one node has in one tick.
    pub most_in_a_tick: u64,
    /// Whether the input is suitable for detecting clock faults. It is suitable only if the files
    /// list their ids roughly in the order in which they were generated.
    pub shows_clocks: bool,
    /// How often the time restarts, as in an export that is sorted by another column. These steps
    /// back are not reported as events.
    pub restarts: u64,
    /// The unusual events. For each kind, only the largest are listed, up to the limit in
    /// [`Options::listed`](crate::Options::listed).
    pub events: Vec<Event>,
}

/// The ids of one node over time.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct NodeColumns {
    /// The node id.
    #[serde(serialize_with = "number")]
    pub node: u64,
    /// A histogram of this node's ids over time, with the same columns as [`Profile::columns`].
    pub columns: Vec<u64>,
}

/// Something unusual in a set of ids, such as a burst, a gap or a clock jump.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Event {
    /// The kind of event.
    #[serde(flatten)]
    pub kind: EventKind,
    /// The node id, if the event concerns only one node.
    #[serde(serialize_with = "optional_number")]
    pub node: Option<u64>,
    /// The event's first id. For a gap or a jump, the id just before the event.
    pub from: Moment,
    /// The event's last id. For a gap or a jump, the id just after the event.
    pub to: Moment,
}

/// The kinds of [`Event`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
#[non_exhaustive]
pub enum EventKind {
    /// Within one file, an id has an earlier time than the same node's previous id.
    ClockJump,
    /// The ids of a node are later than their neighbours in the file, again and again.
    ClockAhead,
    /// The ids of a node are earlier than their neighbours in the file, again and again.
    ClockBehind,
    /// A few ids lie far before or after all others.
    Outliers {
        /// The number of outliers.
        ids: u64,
    },
    /// Ids came at more than four times the usual rate.
    Burst {
        /// The number of ids in the burst.
        ids: u64,
        /// The number of ids that the usual rate gives in the same time.
        usual: u64,
    },
    /// A node used every sequence number of a tick.
    FullTicks {
        /// Number of such ticks.
        ticks: u64,
    },
    /// A node has more than three times the ids of the median node.
    HotNode {
        /// Number of the node's ids.
        ids: u64,
        /// Number of the median node's ids.
        usual: u64,
    },
    /// No ids were generated for more than 30 times as long as the usual time between two ids.
    Gap,
}

/// An id with its time.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Moment {
    /// The id.
    pub id: String,
    /// The tick in the id.
    #[serde(serialize_with = "number")]
    pub tick: u64,
    /// The time in the id. `None` if ticks are not times.
    #[serde(serialize_with = "time")]
    pub time: Option<UnixTime>,
}
