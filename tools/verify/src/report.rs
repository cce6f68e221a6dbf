//! The results of a check.

use idgen_core::UnixTime;
use idgen_input::Skipped;
use serde::Serialize;

use crate::causes::Diagnosis;
use crate::json::{number, skipped, time};
use crate::profile::Profile;

/// The results of a check. Ids are written in their scheme's text form, and times in RFC 3339.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Report {
    /// Name of the scheme.
    pub scheme: String,
    /// Number of ids read, including duplicates.
    pub ids: u64,
    /// Number of distinct ids.
    pub distinct: u64,
    /// Ids that occur more than once.
    pub duplicates: Duplicates,
    /// Records that are not ids.
    pub bad: Bad,
    /// Lines that are not records, such as headers and empty rows.
    #[serde(serialize_with = "skipped")]
    pub skipped: Skipped,
    /// Ids that are smaller than an earlier id.
    pub order: Disorder,
    /// The time from the first tick to the last. `None` if the scheme has no ticks, or there are no
    /// ids.
    pub span: Option<Span>,
    /// The results for each file, in the order in which they were checked.
    pub files: Vec<FileReport>,
    /// The results for each node, sorted by node id. Empty if the scheme has no nodes.
    pub nodes: Vec<NodeReport>,
    /// Number of ids that are missing from `nodes`, because only the first 65,536 nodes are
    /// tracked. These ids were not checked for order and gaps.
    pub other_node_ids: u64,
    /// Number of ids that did not fit the memory and were sorted on disk.
    pub spilled: u64,
    /// The results for each version, if the scheme is `uuid`.
    pub versions: Vec<VersionReport>,
    /// Signs that decimal ids were rounded, which makes different ids equal.
    pub rounded: Option<Rounded>,
    /// How the ids are distributed over time. Present only if
    /// [`Options::profile`](crate::Options::profile) is set and the ids have ticks.
    pub profile: Option<Profile>,
    /// After [`Checker::of_succession`](crate::Checker::of_succession), a report for each layout,
    /// the oldest first. Only these have `nodes` and a `profile`; the other fields above are their
    /// totals. Empty for a check of one scheme.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub layouts: Vec<Report>,
    /// The probable causes of the duplicates, starting with the one that explains the most.
    pub causes: Vec<Diagnosis>,
}

impl Report {
    /// Whether every record is an id and there are no duplicates. The order does not matter.
    #[must_use]
    pub fn is_clean(&self) -> bool {
        self.duplicates.ids == 0 && self.bad.records == 0
    }

    /// Whether the ids of each node ascend within each file. Equal neighbours count as duplicates,
    /// not as disorder.
    #[must_use]
    pub fn is_ordered(&self) -> bool {
        self.order.of_nodes == 0
    }
}

/// Ids that occur more than once.
#[derive(Clone, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Duplicates {
    /// Number of such ids.
    pub ids: u64,
    /// Number of extra copies. For example, an id that occurs three times adds 2.
    pub further: u64,
    /// The earliest of these ids.
    pub first: Vec<Duplicate>,
}

/// An id that occurs more than once.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Duplicate {
    /// The id.
    pub id: String,
    /// The id as one of its records writes it, for a search in the input. For binary input, this is
    /// [`id`](Self::id).
    #[serde(skip)]
    pub written: String,
    /// The id as a number.
    #[serde(skip)]
    pub word: u128,
    /// The time in the id.
    #[serde(serialize_with = "time")]
    pub time: Option<UnixTime>,
    /// Number of records with the id.
    pub times: u64,
    /// Where the id occurs, sorted by file and then by record. At most 16 places are listed.
    pub places: Vec<Location>,
}

/// Where a record is: its file, and its position in that file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Location {
    /// The name of the file, as it was given.
    pub file: String,
    /// The position of the record in the file, counted from 1. Depending on the file's format, a
    /// record is a line, a list item or a binary integer.
    pub record: u64,
}

/// Records that are not ids.
#[derive(Clone, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Bad {
    /// Number of such records.
    pub records: u64,
    /// The first few records that are not ids.
    pub first: Vec<BadRecord>,
}

/// A record that is not an id.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct BadRecord {
    /// The place of the record.
    #[serde(flatten)]
    pub place: Location,
    /// The start of the record: its text, or its bytes in hexadecimal if the file is binary.
    pub found: String,
    /// The reason why the record is not an id.
    pub fault: String,
    /// The same reason as `fault`, as an enum. It is set only if the input reader rejected the
    /// record.
    #[serde(skip)]
    pub input_fault: Option<idgen_input::Fault>,
}

/// Ids that are smaller than an earlier id.
#[derive(Clone, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Disorder {
    /// Whether the scheme's ids are meant to ascend. This is false for random ids, whose order is
    /// not checked.
    pub meant: bool,
    /// Number of ids that are smaller than the previous id in their file.
    pub of_files: u64,
    /// Number of ids that are smaller than the previous id of the same node in the same file.
    pub of_nodes: u64,
    /// The first few ids that are out of order within their node.
    pub first: Vec<Inversion>,
}

/// An id that is smaller than the previous id of its node.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Inversion {
    /// The place of the id.
    #[serde(flatten)]
    pub place: Location,
    /// The id.
    pub id: String,
    /// The previous id of the node.
    pub before: String,
}

/// The range of the ids' ticks.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Span {
    /// The time of the first tick. `None` if the scheme's ticks do not measure time.
    #[serde(serialize_with = "time")]
    pub from: Option<UnixTime>,
    /// The time of the last tick.
    #[serde(serialize_with = "time")]
    pub to: Option<UnixTime>,
    /// Number of ticks with ids.
    pub ticks: u64,
    /// Number of ticks without ids between the first and the last.
    pub empty: u64,
    /// The longest gap. `None` if there is no gap.
    pub widest: Option<Gap>,
}

/// Successive ticks without ids.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Gap {
    /// Number of ticks.
    pub ticks: u64,
    /// The length of the gap in nanoseconds. `None` if the scheme's ticks do not measure time.
    pub nanos: Option<u128>,
    /// The time of the last tick before the gap.
    #[serde(serialize_with = "time")]
    pub after: Option<UnixTime>,
}

/// The results for one file.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct FileReport {
    /// The name of the file, as it was given.
    pub name: String,
    /// The file's format.
    pub format: String,
    /// What the file's record numbers count: `line`, `item`, or `word` for a binary integer.
    pub unit: &'static str,
    /// Number of ids read.
    pub ids: u64,
    /// Number of records that are not ids.
    pub bad: u64,
    /// Lines that are not records.
    #[serde(serialize_with = "skipped")]
    pub skipped: Skipped,
    /// What the user should know about the way the file was read, such as a doubtful header.
    pub note: Option<String>,
    /// Number of ids that are smaller than the previous id.
    pub inversions: u64,
    /// Number of ids that are smaller than the previous id from the same node.
    pub inversions_of_nodes: u64,
}

/// The results for one node.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct NodeReport {
    /// The node id. In JSON it is a string if it has more bits than a JavaScript number holds
    /// exactly.
    #[serde(serialize_with = "number")]
    pub node: u64,
    /// Number of ids read.
    pub ids: u64,
    /// Number of ids that are smaller than the previous id of this node in the same file.
    pub inversions: u64,
    /// The time from the node's first tick to its last tick.
    pub span: Option<Span>,
    /// Number of sequence numbers that are missing between ids of the same tick. `None` if the
    /// scheme has no sequence, or its sequence has random steps.
    pub left_out: Option<u64>,
    /// Number of distinct ids with the sequence number 0. `None` where `left_out` is.
    pub sequence_zeros: Option<u64>,
}

/// The UUIDs of one version.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct VersionReport {
    /// The name of the version, such as `version 4`, `nil` or `Microsoft variant`.
    pub version: &'static str,
    /// Number of ids read.
    pub ids: u64,
    /// Number of ids that occur more than once.
    pub duplicates: u64,
    /// The place of the first id.
    pub first: Location,
    /// The earliest time in the ids. `None` if the version has no time.
    #[serde(serialize_with = "time")]
    pub from: Option<UnixTime>,
    /// The latest time.
    #[serde(serialize_with = "time")]
    pub to: Option<UnixTime>,
}

/// Signs that ids lost their last digits before they were checked.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Rounded {
    /// What rounded the ids.
    pub by: Rounding,
    /// Whether the rounding is certain: the probability of such ids by chance is below one in a
    /// million.
    pub is_certain: bool,
    /// Number of duplicates that the rounding explains.
    pub duplicates: u64,
    /// An id that looks rounded.
    pub example: String,
}

/// A way in which programs lose the last digits of an id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Rounding {
    /// A spreadsheet keeps 15 decimal digits.
    Spreadsheet,
    /// A double, such as a number of JavaScript, keeps 53 bits.
    Double,
}
