//! Diagnoses why ids are duplicated.
//!
//! The duplicates are sampled, and each sampled id gets the first explanation that fits it: see
//! [`Case::sign`]. The report lists the causes that explain a significant share of the sample.

mod runs;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use idgen_core::Scheme;
use idgen_core::text::Form;
use idgen_input::prose::grouped;
use serde::Serialize;

pub(crate) use self::runs::Runs;
use self::runs::Suspect;
use crate::locate::{Bounds, Found, History, StepBack};
use crate::order::Record;

/// With this many random bits, ids do not collide by chance.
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

/// The kind of evidence that explains one duplicate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Sign {
    EqualRows,
    CopiedRun,
    OneStretch,
    RandomBits,
    OtherRows,
    StepBack,
    StuckSequence,
    SameTick,
    LostTimeBits,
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

/// Returns the causes. `counts` has the numbers of duplicates, of distinct ids, and of duplicates
/// that rounding explains.
pub(crate) fn diagnose<W: Record>(
    scheme: &Scheme,
    suspects: &[Suspect<W>],
    found: &Found<W>,
    [duplicates, distinct, rounded]: [u64; 3],
) -> Vec<Diagnosis> {
    let diagnosis = |cause: Cause, duplicates, evidence| Diagnosis {
        cause,
        duplicates,
        evidence,
        remedy: cause.remedy(),
    };

    // Rounding gives the same id to different rows, so it is not the cause if most rows are equal.
    let equal =
        suspects.iter().filter(|suspect| found.of(suspect.word).has_equal_rows == Some(true));
    if 2 * rounded > duplicates && 2 * equal.count() <= suspects.len() {
        return vec![diagnosis(
            Cause::Rounding,
            rounded,
            "the last digits of the ids are typical of rounded numbers".into(),
        )];
    }

    let most_times = suspects.iter().map(|suspect| suspect.times).max().unwrap_or(0);
    let case = Case { scheme, found, duplicates, distinct, most_times };
    let mut groups: BTreeMap<Cause, Vec<(Sign, &Suspect<W>)>> = BTreeMap::new();
    for suspect in suspects {
        let Some(sign) = case.sign(suspect) else { continue };
        groups.entry(sign.cause()).or_default().push((sign, suspect));
    }

    // A few duplicates always resemble another cause by chance, so drop the small groups.
    let most = groups.values().map(Vec::len).max().unwrap_or(0);
    let groups = groups.into_iter().filter(|(_, group)| 5 * group.len() >= most);

    let describe = |(cause, group): (Cause, Vec<_>)| {
        let share = duplicates.saturating_mul(group.len() as u64) / suspects.len() as u64;
        diagnosis(cause, share, case.evidence(&group))
    };
    let mut causes: Vec<_> = groups.map(describe).collect();
    causes.sort_by_key(|diagnosis| std::cmp::Reverse(diagnosis.duplicates));
    causes
}

/// What is known about all duplicates.
struct Case<'a, W> {
    scheme: &'a Scheme,
    found: &'a Found<W>,
    duplicates: u64,
    distinct: u64,
    most_times: u64,
}

impl<W: Record> Case<'_, W> {
    /// Returns the first explanation that fits a duplicate, or `None` if the input suggests none.
    fn sign(&self, suspect: &Suspect<W>) -> Option<Sign> {
        let layout = &self.scheme.layout;
        let copies = self.found.of(suspect.word);
        let node = self.history(suspect);

        let is_one_file = copies.places.iter().all(|place| place.0 == copies.places[0].0);
        let is_all_repeated = suspect.run == self.distinct && (copies.is_late || !is_one_file);
        // The sequence of MyBatis-Plus starts at 1 or 2.
        let is_sequence_stuck =
            node.sequences.min == node.sequences.max || node.sequences == Bounds { min: 1, max: 2 };
        // ObjectIds draw their node id and the start of their counter at random.
        let has_random_node =
            layout.node_bits() >= MANY_RANDOM_BITS && node.sequences.min >> 16 > 0;
        let is_random = layout.payload_bits() >= MANY_RANDOM_BITS || has_random_node;
        let is_google = is_google_v6(self.scheme, suspect.word.into());
        // Ids that collide by chance do not repeat in long stretches, all equally often.
        let is_block = (suspect.run >= 10 || is_all_repeated) && suspect.times == self.most_times;

        Some(match copies.has_equal_rows {
            Some(true) => Sign::EqualRows,
            _ if is_google && is_block => Sign::CopiedRun,
            _ if is_google => Sign::LostTimeBits,
            // Only for single ids: the rows of a repeated stretch may differ in a line number.
            Some(false) if suspect.is_copied && suspect.run == 1 => Sign::OtherRows,
            _ if suspect.is_copied => Sign::CopiedRun,
            None if is_all_repeated => Sign::CopiedRun,
            Some(false) if is_random => Sign::OtherRows,
            _ if is_random => Sign::RandomBits,
            _ if layout.tick_bits() == 0 || layout.sequence_bits() == 0 => return None,
            _ if copies.is_late && has_clock_steps(node) => Sign::StepBack,
            _ if is_sequence_stuck && is_one_file && self.suggests_many_generators() => {
                Sign::StuckSequence
            }
            None if is_one_file && self.is_one_stretch(suspect) => Sign::OneStretch,
            None if self.duplicates < FEWEST_COLLISIONS * suspect.run => Sign::TooFew,
            _ => Sign::SameTick,
        })
    }

    /// Whether all duplicates are one long stretch, which the input repeats as a block.
    fn is_one_stretch(&self, suspect: &Suspect<W>) -> bool {
        let places = &self.found.of(suspect.word).places;
        let is_block = places.windows(2).all(|pair| pair[1].1 - pair[0].1 >= suspect.run);
        suspect.run == self.duplicates && suspect.run >= 10 && is_block
    }

    /// Whether there are too many duplicates for a sequence that never counts up. Two generators
    /// that collide so often would also make two ids in one tick, unless something paces them.
    fn suggests_many_generators(&self) -> bool {
        // If calls come at random, about this many ticks have three of them. Without any such tick,
        // two paced generators are the better explanation.
        let triples = (self.duplicates as f64).powi(2) / self.distinct as f64 * 2.0 / 3.0;
        self.most_times >= 3 || (self.duplicates >= 8 && triples < 4.0)
    }

    fn history(&self, suspect: &Suspect<W>) -> &History {
        &self.found.nodes[&self.scheme.layout.unpack(suspect.word.into()).node]
    }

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

    fn nodes(&self, group: &[(Sign, &Suspect<W>)]) -> String {
        let node = |(_, suspect): &(Sign, &Suspect<W>)| {
            self.scheme.layout.unpack(suspect.word.into()).node
        };
        let nodes: BTreeSet<_> = group.iter().map(node).collect();
        let listed: Vec<_> = nodes.iter().take(5).map(u64::to_string).collect();

        let plural = if nodes.len() > 1 { "s" } else { "" };
        let ellipsis = if nodes.len() > listed.len() { ", …" } else { "" };
        format!("node{plural} {}{ellipsis}", listed.join(", "))
    }

    fn period(&self, group: &[(Sign, &Suspect<W>)]) -> String {
        let time = |at: usize| self.scheme.time(group[at].1.word.into());
        match time(0).zip(time(group.len() - 1)) {
            Some((from, to)) if from < to => format!(", from {from} to {to}"),
            _ => String::new(),
        }
    }
}

/// Whether a node's steps back look like those of one clock: they are few, and repeat only a part
/// of its time. The logs of two generators, mixed or one after the other, repeat nearly all of it.
fn has_clock_steps(node: &History) -> bool {
    let span = node.ticks.max - node.ticks.min;
    let has_few_steps = node.steps_back <= (node.ids / 100).max(3);
    let repeats_only_part = node.ticks_back < span - span / 8;
    has_few_steps && node.longest_step.ticks > 1 && repeats_only_part
}

/// Whether an id is a UUIDv6 that begins with a whole 64-bit count of 100 ns, from 2023 to 2100. In
/// the layout of RFC 9562, its time would be before 1620.
fn is_google_v6(scheme: &Scheme, word: u128) -> bool {
    let is_version_6 = (word >> 76) & 0xf == 6 && (word >> 62) & 0b11 == 0b10;
    scheme.text == Form::Uuid && is_version_6 && (0x01ed..0x0245).contains(&(word >> 112))
}
