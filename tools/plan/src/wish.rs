//! The requirements that a load can have for its ids.

use serde::Serialize;

/// A requirement that ids should meet.
///
/// The variants are listed from least to most important. If no scheme meets all wishes, the planner
/// gives up the least important ones first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Wish {
    /// Ids are exact as JavaScript numbers: 53 bits.
    #[serde(rename = "javascript")]
    JavaScript,
    /// Ids of all generators sort by the time when they were generated.
    Sorted,
    /// Ids are generated in the place that [`Load::architecture`](crate::Load::architecture) names,
    /// such as in each process or on central servers. Setting that field implies this wish.
    Architecture,
    /// Ids count up from 1, with gaps.
    Sequential,
    /// Ids fit [`Load::bits`](crate::Load::bits). Every load has this wish.
    Bits,
    /// Ids contain their shard. [`Load::shards`](crate::Load::shards) implies this wish.
    Sharded,
    /// Collisions are no likelier than [`Load::risk`](crate::Load::risk). Every load has this wish.
    Risk,
    /// Machines share no server and need no assigned node ids.
    NoCoordination,
    /// If one event causes another, the later event gets the greater id, even if the clocks of
    /// their machines disagree.
    Causal,
    /// An id reveals neither time, rate nor machine.
    Private,
    /// One id does not help to guess another.
    Unguessable,
    /// The same name always gives the same id.
    FromNames,
    /// Ids last for [`Load::years`](crate::Load::years). Every load has this wish.
    Years,
    /// No caller has to wait for an id, even at the peak rate. Every load has this wish.
    Peak,
    /// Every generator gets a node id. Every load has this wish.
    Machines,
}

impl Wish {
    /// The wishes that every load has, even if the user does not list them.
    pub(crate) const IMPLIED: [Self; 5] =
        [Self::Bits, Self::Risk, Self::Years, Self::Peak, Self::Machines];

    /// The wish as the object of a sentence.
    pub(crate) fn noun(self) -> &'static str {
        match self {
            Self::JavaScript => "JavaScript numbers",
            Self::Sorted => "time order",
            Self::Architecture => "the chosen architecture",
            Self::Sequential => "counting from 1",
            Self::Bits => "the requested id width",
            Self::Sharded => "the shard in the id",
            Self::Risk => "a low chance of collisions",
            Self::NoCoordination => "independent machines",
            Self::Causal => "causal order",
            Self::Private => "privacy",
            Self::Unguessable => "unguessable ids",
            Self::FromNames => "name-based ids",
            Self::Years => "the full lifetime",
            Self::Peak => "the full peak rate",
            Self::Machines => "a node id for every generator",
        }
    }
}
