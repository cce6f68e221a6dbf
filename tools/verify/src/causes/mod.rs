//! Diagnoses why ids are duplicated.
//!
//! The duplicates are sampled, and each sampled id gets the first explanation that fits it: see
//! [`Case::sign`]. The report lists the causes that explain a significant share of the sample.

mod runs;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use idgen_core::Scheme;
use idgen_core::text::Form;
use idgen_support::prose::grouped;
use serde::Serialize;

pub(crate) use self::runs::Runs;
use self::runs::Suspect;
use crate::locate::{Bounds, Found, History, StepBack};
use crate::order::Record;

/// Ids with at least this many random bits are assumed not to collide by chance.
const MANY_RANDOM_BITS: u32 = 40;

/// If the input has no other columns to compare, duplicates are blamed on two generators only if
/// they occur in at least about this many separate runs.
const FEWEST_COLLISIONS: u64 = 3;

/// The harmless explanations that every verdict against a generator mentions.
const SAME_ROW_TWICE: &str = "A join, or a row that was updated between two exports, looks the same, so \
    compare the rows first";

/// Why ids occur more than once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Cause {
    /// The ids lost their last digits: see [`Report::rounded`](crate::Report::rounded).
    Rounding,
    /// The input has the same rows more than once.
    ExportedTwice,
    /// A generator's clock was set back, and the generator used its ticks again.
    ClockSetBack,
    /// A program creates a generator for each id, so the sequence never counts up.
    GeneratorPerCall,
    /// Two generators ran with the same node id.
    SharedNode,
    /// Different rows have the id, although no generator would have made it twice.
    ReusedId,
    /// Go's google/uuid 1.6.0 made the ids. Its UUIDv6 lacks four bits of the time.
    GoogleUuidV6,
    /// The duplicates are too few to tell a copied row from an id that was made twice.
    Unknown,
}

/// A probable cause of duplicates.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Diagnosis {
    /// The cause.
    pub cause: Cause,
    /// The number of duplicates that it explains. Above 2,048 duplicates, this is an estimate.
    pub duplicates: u64,
    /// The evidence for this cause, and the other causes that would look the same.
    pub evidence: String,
    /// What to do.
    pub remedy: &'static str,
}

impl Diagnosis {
    fn new(cause: Cause, duplicates: u64, evidence: String) -> Self {
        Self { cause, duplicates, evidence, remedy: cause.remedy() }
    }
}

impl Cause {
    /// The cause in words, such as `two generators with one node id`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Rounding => "rounding",
            Self::ExportedTwice => "rows exported twice",
            Self::ClockSetBack => "a clock set back",
            Self::GeneratorPerCall => "a new generator for each call",
            Self::SharedNode => "two generators with one node id",
            Self::ReusedId => "one id used for different rows",
            Self::GoogleUuidV6 => "the UUIDv6 of Go's google/uuid 1.6.0",
            Self::Unknown => "unknown",
        }
    }

    /// What to do.
    #[must_use]
    pub const fn remedy(self) -> &'static str {
        match self {
            Self::Rounding => "export the ids again as text",
            Self::ExportedTwice => {
                "look for overlapping pages, a repeated export or a join, and export again"
            }
            Self::ClockSetBack => {
                "use a generator that stores its last tick and never goes below it, and let NTP \
                 slew the clock instead of stepping it"
            }
            Self::GeneratorPerCall => {
                "create one generator for each process, and share it; two quiet generators with one \
                 node id look the same, so also give each process its own node id"
            }
            Self::SharedNode => "give each process its own node id, or lease node ids from a store",
            Self::ReusedId => {
                "compare the rows before you delete one, and look for code that copies a row with \
                 its id"
            }
            Self::GoogleUuidV6 => {
                "call NewV7 instead of NewV6, and compare the rows before you delete one"
            }
            Self::Unknown => "compare the rows that have these ids, or verify the whole table",
        }
    }
}

/// The kind of evidence that explains one duplicated id. Several signs can point to one cause.
///
/// The order of the variants matters: if a cause has several signs, the report describes only the
/// one that is declared first. `Case::sign` tests for them in a different order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Sign {
    /// The table rows that contain the id are equal in all columns.
    EqualRows,
    /// The id belongs to a run (consecutive ids that all repeat equally often) that a second
    /// generator would not have produced.
    CopiedRun,
    /// All duplicates form a single long run, which one file contains more than once.
    OneStretch,
    /// The id has too many random bits to collide by chance.
    RandomBits,
    /// The rows that contain the id differ, but a collision of two generators is implausible.
    OtherRows,
    /// The id repeats after its node's timestamps have jumped backwards.
    StepBack,
    /// The node's sequence number never counts up, even for several ids in one tick.
    StuckSequence,
    /// Nothing more specific fits, so two generators presumably used the same node id in one tick.
    SameTick,
    /// The id is a UUIDv6 from Go's google/uuid 1.6.0, which overwrites four bits of the timestamp.
    LostTimeBits,
    /// There are too few duplicates to distinguish a copied line from a collision.
    TooFew,
}

impl Sign {
    fn cause(self) -> Cause {
        match self {
            Self::EqualRows | Self::CopiedRun | Self::OneStretch | Self::RandomBits => {
                Cause::ExportedTwice
            }
            Self::OtherRows => Cause::ReusedId,
            Self::StepBack => Cause::ClockSetBack,
            Self::StuckSequence => Cause::GeneratorPerCall,
            Self::SameTick => Cause::SharedNode,
            Self::LostTimeBits => Cause::GoogleUuidV6,
            Self::TooFew => Cause::Unknown,
        }
    }
}

/// Returns the probable causes, starting with the one that explains the most duplicates.
///
/// `suspects` is a sample of the duplicated ids, and `found` says where they occur. The array holds
/// three counts for the whole input: duplicated ids, distinct ids, and duplicated ids that rounding
/// explains.
pub(crate) fn diagnose<W: Record>(
    scheme: &Scheme,
    suspects: &[Suspect<W>],
    found: &Found<W>,
    [duplicates, distinct, rounded]: [u64; 3],
) -> Vec<Diagnosis> {
    // Report only rounding if it explains more than half of the duplicates. Rounding gives the same
    // id to different rows, though, so it is not the cause if most rows are equal.
    let equal =
        suspects.iter().filter(|suspect| found.of(suspect.word).has_equal_rows == Some(true));
    if 2 * rounded > duplicates && 2 * equal.count() <= suspects.len() {
        let evidence = "the last digits of the ids are typical of rounded numbers";
        return vec![Diagnosis::new(Cause::Rounding, rounded, evidence.into())];
    }

    // Group the sampled duplicates by cause.
    let most_times = suspects.iter().map(|suspect| suspect.times).max().unwrap_or(0);
    let case = Case { scheme, found, duplicates, distinct, most_times };
    let mut groups: BTreeMap<Cause, Vec<(Sign, &Suspect<W>)>> = BTreeMap::new();
    for suspect in suspects {
        let Some(sign) = case.sign(suspect) else { continue };
        groups.entry(sign.cause()).or_default().push((sign, suspect));
    }

    // A few duplicates always resemble another cause by chance, so drop each group that is less
    // than a fifth of the size of the largest.
    let most = groups.values().map(Vec::len).max().unwrap_or(0);
    let groups = groups.into_iter().filter(|(_, group)| 5 * group.len() >= most);

    // Extrapolate from each group's share of the sample to all duplicates.
    let mut causes = Vec::new();
    for (cause, group) in groups {
        let share = duplicates.saturating_mul(group.len() as u64) / suspects.len() as u64;
        causes.push(Diagnosis::new(cause, share, case.evidence(&group)));
    }
    causes.sort_by_key(|diagnosis| std::cmp::Reverse(diagnosis.duplicates));
    causes
}

/// The facts about the whole input that are needed to diagnose a single duplicate.
struct Case<'a, W> {
    scheme: &'a Scheme,
    found: &'a Found<W>,
    /// The number of ids that occur more than once.
    duplicates: u64,
    distinct: u64,
    /// The highest number of occurrences of any sampled id.
    most_times: u64,
}

impl<W: Record> Case<'_, W> {
    /// Returns the first explanation that fits a duplicate, or `None` if the input suggests none.
    fn sign(&self, suspect: &Suspect<W>) -> Option<Sign> {
        let layout = &self.scheme.layout;
        let copies = self.found.of(suspect.word);
        let node = self.history(suspect);

        let is_one_file = copies.places.iter().all(|place| place.0 == copies.places[0].0);
        // One run covers the whole input, and this id comes back in another file or after later ids
        // of its node. That is what a repeated export looks like.
        let is_all_repeated = suspect.run == self.distinct && (copies.is_late || !is_one_file);
        // A newly created generator always returns its first sequence number. In the Java library
        // MyBatis-Plus, that number is 1 or 2.
        let is_sequence_stuck =
            node.sequences.min == node.sequences.max || node.sequences == Bounds { min: 1, max: 2 };
        // MongoDB's ObjectIds choose their node id and their counter's initial value at random. A
        // sequence that is never below 2^16 suggests such a counter.
        let has_random_node =
            layout.node_bits() >= MANY_RANDOM_BITS && node.sequences.min >> 16 > 0;
        let is_random = layout.payload_bits() >= MANY_RANDOM_BITS || has_random_node;
        let is_google = is_google_v6(self.scheme, suspect.word.into());
        // Ids that collide by chance do not form long runs in which all repeat equally often.
        let is_block = (suspect.run >= 10 || is_all_repeated) && suspect.times == self.most_times;
        let follows_step = copies.is_late && has_clock_steps(node);
        // A clock that was set back stays behind for a while. After a copied line, the node's next
        // id is on time again.
        let are_steps_single_lines = node.late_ids == node.steps_back;

        // The first matching arm wins. Equal rows are direct evidence, so they come first. Then
        // come the explanations that do not depend on ticks and sequence numbers, then the specific
        // generator faults, and last the default: two generators with one node id.
        // `None` means that there were no rows to compare, as in a plain list of ids.
        Some(match copies.has_equal_rows {
            Some(true) => Sign::EqualRows,
            // These UUIDs do collide despite their random bits, so test them before `is_random`.
            _ if is_google && is_block => Sign::CopiedRun,
            _ if is_google => Sign::LostTimeBits,
            // Differing rows count only for a run of one id. In a longer copied run, the rows may
            // differ merely in a column such as a line number.
            Some(false) if suspect.is_copied && suspect.run == 1 => Sign::OtherRows,
            _ if suspect.is_copied => Sign::CopiedRun,
            None if is_all_repeated => Sign::CopiedRun,
            Some(false) if is_random => Sign::OtherRows,
            _ if is_random => Sign::RandomBits,
            // The remaining signs need both a tick and a sequence number.
            _ if layout.tick_bits() == 0 || layout.sequence_bits() == 0 => return None,
            None if follows_step && are_steps_single_lines => Sign::TooFew,
            _ if follows_step => Sign::StepBack,
            _ if is_sequence_stuck && is_one_file && self.suggests_many_generators() => {
                Sign::StuckSequence
            }
            None if is_one_file && self.is_one_stretch(suspect) => Sign::OneStretch,
            None if self.duplicates < FEWEST_COLLISIONS * suspect.run => Sign::TooFew,
            _ => Sign::SameTick,
        })
    }

    /// Returns whether all duplicates form one run of at least 10 ids, and the copies of this id
    /// are at least a run's length apart, as they are if the input repeats the run as a block.
    fn is_one_stretch(&self, suspect: &Suspect<W>) -> bool {
        let places = &self.found.of(suspect.word).places;
        let is_block = places.windows(2).all(|pair| pair[1].1 - pair[0].1 >= suspect.run);
        suspect.run == self.duplicates && suspect.run >= 10 && is_block
    }

    /// Returns whether a sequence that never counts up is better explained by a new generator for
    /// each call than by two generators that each produce at most one id per tick.
    ///
    /// Two generators cannot produce an id three times, so a third copy settles the question.
    fn suggests_many_generators(&self) -> bool {
        // Estimate how many ids would occur three times if calls arrived at random. If we expect
        // four or more and saw none, two rate-limited generators are the better explanation.
        let triples = (self.duplicates as f64).powi(2) / self.distinct as f64 * 2.0 / 3.0;
        self.most_times >= 3 || (self.duplicates >= 8 && triples < 4.0)
    }

    /// Returns the history of the node that generated the id.
    fn history(&self, suspect: &Suspect<W>) -> &History {
        &self.found.nodes[&self.node_id(suspect)]
    }

    fn node_id(&self, suspect: &Suspect<W>) -> u64 {
        self.scheme.layout.unpack(suspect.word.into()).node
    }

    /// Returns the report's explanation for a non-empty group of duplicates with the same cause.
    fn evidence(&self, group: &[(Sign, &Suspect<W>)]) -> String {
        let (sign, first) = group.iter().copied().min_by_key(|&(sign, _)| sign).unwrap_or(group[0]);
        let node = self.history(first);
        let parts = self.scheme.layout.unpack(first.word.into());
        let nodes = self.nodes(group);

        match sign {
            Sign::EqualRows => {
                "the rows with these ids are equal in all columns. If the other columns have few \
                distinct values, two generators with one node id look the same"
                    .into()
            }
            Sign::CopiedRun if group.iter().all(|(_, id)| id.run == 1 && id.is_copied) => {
                "a later id of a tick repeats, but a second generator would repeat the tick's \
                 first ids too"
                    .into()
            }
            Sign::CopiedRun => {
                let run = grouped(group.iter().map(|(_, suspect)| suspect.run).max().unwrap_or(0));
                format!(
                    "ids repeat in unbroken stretches of up to {run}, which a generator would not produce"
                )
            }
            Sign::OneStretch => {
                "the input repeats one unbroken stretch of ids, and no other. A second \
                generator that produced only this batch looks the same"
                    .into()
            }
            Sign::RandomBits => {
                "ids of this kind do not collide by chance. A fork or a snapshot that copies a \
                random generator looks the same"
                    .into()
            }
            Sign::OtherRows => {
                "the rows differ, and two generators would not have repeated only these ids. A \
                join, a row that changed between two exports, and a random generator that a fork \
                or a snapshot has copied look the same"
                    .into()
            }
            Sign::LostTimeBits => {
                "the ids have that library's layout, in which the version overwrites four bits of \
                the time. Two calls within 6.6 ms can get the same id. Single rows that were \
                exported twice look the same"
                    .into()
            }
            Sign::TooFew => "a copied line and an id that was made twice look the same here".into(),
            Sign::StepBack => {
                let StepBack { ticks, record } = node.longest_step;
                let length = self.scheme.timebase.map_or(format!("{ticks} ticks"), |base| {
                    format!("{:?}", Duration::from_nanos(ticks.saturating_mul(base.tick_nanos())))
                });
                format!(
                    "the time of node {} goes back by {length} at record {record}, and the \
                     duplicates lie in the time that it repeats. {SAME_ROW_TWICE}",
                    parts.node
                )
            }
            Sign::StuckSequence => format!(
                "up to {} ids of {nodes} share a tick, but the sequence is never above {}. A cast \
                 to a floating-point number can also clear the sequence. {SAME_ROW_TWICE}",
                self.most_times, node.sequences.max
            ),
            Sign::SameTick => {
                let counts = match node.sequences {
                    Bounds { min, max } if min == max => format!(" and sequence {min}"),
                    _ => " and sequence, though the sequence counts up in other ids".into(),
                };
                let unsure = match node.steps_back {
                    0 => ". If the input is sorted, it would hide a clock that was set back",
                    _ => "",
                };
                format!(
                    "the copies share tick, {nodes}{counts}{}{unsure}. {SAME_ROW_TWICE}",
                    self.period(group)
                )
            }
        }
    }

    /// Lists up to five of the group's node ids, such as `nodes 3, 7`.
    fn nodes(&self, group: &[(Sign, &Suspect<W>)]) -> String {
        let nodes: BTreeSet<_> = group.iter().map(|(_, suspect)| self.node_id(suspect)).collect();
        let listed: Vec<_> = nodes.iter().take(5).map(u64::to_string).collect();

        let plural = if nodes.len() > 1 { "s" } else { "" };
        let ellipsis = if nodes.len() > listed.len() { ", …" } else { "" };
        format!("node{plural} {}{ellipsis}", listed.join(", "))
    }

    /// Formats the group's time range as `, from … to …`. Returns an empty string if the ids have
    /// no time, or all have the same time.
    fn period(&self, group: &[(Sign, &Suspect<W>)]) -> String {
        let time = |at: usize| self.scheme.time(group[at].1.word.into());
        match time(0).zip(time(group.len() - 1)) {
            Some((from, to)) if from < to => format!(", from {from} to {to}"),
            _ => String::new(),
        }
    }
}

/// Returns whether a node's backward jumps in time look like a single clock that was set back.
///
/// The jumps must be rare (at most 3, or 1 per 100 ids), at least one must exceed a tick, and
/// together they must cover less than 7/8 of the node's time span. If the logs of two generators
/// are interleaved or concatenated, the jumps cover nearly all of it.
fn has_clock_steps(node: &History) -> bool {
    let span = node.ticks.max - node.ticks.min;
    let has_few_steps = node.steps_back <= (node.ids / 100).max(3);
    let repeats_only_part = node.ticks_back < span - span / 8;
    has_few_steps && node.longest_step.ticks > 1 && repeats_only_part
}

/// Returns whether an id is a UUIDv6 as Go's google/uuid 1.6.0 writes it: the first 64 bits are an
/// unshifted count of 100 ns intervals, for a time from 2023 to 2100. Read according to RFC 9562,
/// such an id would date from before 1620, so a correct UUIDv6 is not mistaken for one.
fn is_google_v6(scheme: &Scheme, word: u128) -> bool {
    let is_version_6 = (word >> 76) & 0xf == 6 && (word >> 62) & 0b11 == 0b10;
    scheme.text == Form::Uuid && is_version_6 && (0x01ed..0x0245).contains(&(word >> 112))
}
