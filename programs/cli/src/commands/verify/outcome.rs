//! The result of `idgen verify`, and the sentences that its text and HTML reports share.

use std::ops::RangeInclusive;

use idgen::Scheme;
use idgen::layout::{Field, Kind};
use idgen_guess::Format;
use idgen_verify::{AnyText, Cause, Event, EventKind, Location, Moment, Report, Rounded, Sample};
use serde::Serialize;

use super::scheme::{Guess, swapped_part};
use crate::input::rounding;
use crate::text::count::{counted, grouped};

/// What the user has declared about the ids.
#[derive(Clone, Copy, Debug)]
pub(super) struct Declarations {
    /// Whether ids that are out of order fail the check.
    pub(super) needs_order: bool,
    pub(super) may_be_empty: bool,
    /// Whether the ids are intact, even if they look rounded or swapped.
    pub(super) is_exact: bool,
}

/// The report, and further facts that the command found.
#[derive(Debug, Serialize)]
pub(super) struct Outcome {
    #[serde(flatten)]
    pub(super) report: Report,
    #[serde(skip)]
    pub(super) scheme: Scheme,
    pub(super) guess: Option<Guess>,
    /// If some invalid records look like ids of other formats, the names of those formats.
    pub(super) other_kinds: Vec<&'static str>,
    /// A warning that the bits of the ids may not have the meaning that the scheme gives them.
    pub(super) caution: Option<String>,
    /// Whether only some UUIDs seem to have their bytes swapped, which can hide a duplicate.
    #[serde(skip)]
    pub(super) has_swapped_part: bool,
    /// The outcome for each layout, if the set has ids of an old layout and its successor.
    #[serde(skip)]
    pub(super) layouts: Vec<Self>,
    /// The smallest and the largest id, if the ids are plain numbers and both are known.
    #[serde(skip)]
    pub(super) number_range: Option<RangeInclusive<u64>>,
    /// Whether the ids were selected with `--column` or `--key`.
    #[serde(skip)]
    pub(super) is_selected: bool,
}

impl Outcome {
    /// Creates the outcome for a scheme that the user named.
    pub(super) fn of(report: Report, scheme: Scheme) -> Self {
        Self {
            report,
            scheme,
            guess: None,
            other_kinds: Vec::new(),
            caution: None,
            has_swapped_part: false,
            layouts: Vec::new(),
            number_range: None,
            is_selected: false,
        }
    }

    /// Removes the UUID versions and times from the report if they are meaningless, and adds a
    /// warning instead. They are meaningless if the bytes of the UUIDs are in swapped order, or if
    /// the ids are not UUIDs but random bits, such as hashes.
    pub(super) fn without_false_versions(mut self, sample: &Sample) -> Self {
        let Report { versions, ids, profile, .. } = &mut self.report;
        let unversioned = versions.iter().filter(|found| !found.version.starts_with("version"));
        let unversioned: u64 = unversioned.map(|found| found.ids).sum();

        // Random bits give many different versions, and many ids that have no RFC 9562 version.
        let is_random = versions.len() >= 8 && 3 * unversioned > *ids;
        let is_swapped = self.guess.as_ref().is_some_and(|guess| guess.is_swapped);

        self.caution = Some(if is_swapped {
            "the bytes are swapped; to see versions and times, first restore them with `idgen \
             convert --from-bytes`"
                .into()
        } else if is_random {
            "the version bits look random, as in hashes or in UUIDs with swapped bytes".into()
        } else if let Some(warning) = (versions.len() > 1).then(|| swapped_part(sample)).flatten() {
            self.has_swapped_part = true;
            warning
        } else {
            return self;
        });

        *versions = Vec::new();
        *profile = None;
        self
    }

    /// Removes the times that the report has decoded from serial numbers, such as Twitter's first ids,
    /// and adds a warning instead.
    pub(super) fn without_false_times(mut self) -> Self {
        let format = idgen_guess::find(self.scheme.name.as_str());
        let format = format.filter(|format| format.scheme == Some(self.scheme));
        let Some((least_timed, note)) = format.and_then(Format::counted_ids) else { return self };
        let Some(first_time) = self.scheme.time(least_timed) else { return self };

        let Report { span: whole, nodes, profile, .. } = &mut self.report;
        let Some(span) = whole else { return self };
        if span.to.is_some_and(|to| to < first_time) {
            *whole = None;
            *profile = None;
            nodes.clear();
            self.caution = Some(note.into());
        } else if span.from.is_some_and(|from| from < first_time) {
            span.from = None;
            self.caution = Some(format!(
                "two kinds of ids in one set: the small ones look like serial numbers, and {note}. \
                 They distort the ticks, gaps, nodes and charts; to get those right, omit the ids \
                 below {least_timed}"
            ));
        }
        self
    }

    /// Corrects the causes of duplicates where no generator can be blamed: for ids from a public
    /// site, and for strings of unknown origin.
    pub(super) fn without_false_causes(mut self, is_public: bool) -> Self {
        let Report { causes, duplicates, .. } = &mut self.report;
        if self.scheme == AnyText::SCHEME {
            causes.clear();
        } else if is_public
            && let Some(first) = causes.first_mut()
            && first.cause != Cause::Rounding
        {
            first.cause = Cause::ExportedTwice;
            first.remedy = Cause::ExportedTwice.remedy();
            first.duplicates = duplicates.ids;
            first.evidence =
                "the site gives each post its own id. Two links to one post, or to its \
                comments, can have the same id"
                    .into();
            causes.truncate(1);
        }
        self
    }

    /// Returns whether the check fails.
    pub(super) fn fails(&self, declared: Declarations) -> bool {
        let report = &self.report;
        let is_ordered = report.order.meant && report.is_ordered();
        !report.is_clean()
            || (declared.needs_order && !is_ordered)
            || self.doubt(declared).is_some()
    }

    /// Returns why the check fails even without duplicates and invalid records.
    pub(super) fn doubt(&self, declared: Declarations) -> Option<String> {
        let Report { ids, rounded, .. } = &self.report;
        if *ids == 0 && !declared.may_be_empty {
            Some("the input has no ids; to accept that, pass --allow-empty".into())
        } else if declared.is_exact {
            None
        } else if rounded.as_ref().is_some_and(|rounded| rounded.is_certain) {
            Some(format!("the ids were rounded; {}", rounding::REMEDY))
        } else {
            let swapped = "some ids look swapped; only if their byte order is right, pass --exact";
            self.has_swapped_part.then(|| swapped.into())
        }
    }

    /// Returns the report's title, such as `3 twitter ids` or `2 UUIDs, versions 4 and 7`.
    pub(super) fn title(&self) -> String {
        let Report { ids, scheme, versions, .. } = &self.report;
        if let Some(old) = self.layouts.first() {
            return format!("{} of {} and {scheme}", counted(*ids, "id"), old.report.scheme);
        }
        if versions.is_empty() && self.guess.as_ref().is_some_and(Guess::is_doubtful) {
            return counted(*ids, "id");
        }
        if versions.is_empty() {
            return counted(*ids, &format!("{scheme} id"));
        }

        let numbers: Vec<_> =
            versions.iter().filter_map(|found| found.version.strip_prefix("version ")).collect();
        let rest = if numbers.len() < versions.len() { ", and others" } else { "" };
        let uuids = counted(*ids, "UUID");
        match &*numbers {
            [] => uuids,
            [only] => format!("{uuids}, version {only}{rest}"),
            [some @ .., last] => format!("{uuids}, versions {} and {last}{rest}", some.join(", ")),
        }
    }

    pub(super) fn place(&self, place: &Location) -> String {
        let file = self.report.files.iter().find(|file| file.name == place.file);
        format!("{} {} {}", place.file, file.map_or("line", |file| file.unit), place.record)
    }

    /// Returns what the scheme calls a node. It is a shard only if shard fields make up the whole
    /// node id.
    pub(super) fn node_noun(&self) -> &'static str {
        let layout = &self.scheme.layout;
        let is_shard = |field: &&Field| match field.kind() {
            Kind::Node => field.name().as_str() == "shard",
            kind => kind == Kind::Shard,
        };
        let bits: u32 =
            layout.fields().iter().filter(is_shard).map(|field| u32::from(field.bits())).sum();
        if bits > 0 && bits == layout.node_bits() { "shard" } else { "node" }
    }

    pub(super) fn rounding(&self) -> Option<String> {
        let rounded = self.report.rounded.as_ref()?;
        let effect = match rounded.duplicates {
            0 => String::new(),
            ids => format!(
                " That makes different ids equal, and can explain {}.",
                counted(ids, "duplicate")
            ),
        };
        Some(format!("{}.{effect} Export the ids again as text", rounding::sentence(rounded)))
    }

    /// Whether the ids were certainly rounded, and that can explain every duplicate.
    pub(super) fn are_duplicates_rounded(&self) -> bool {
        let duplicates = self.report.duplicates.ids;
        let explains_all =
            |rounded: &Rounded| rounded.is_certain && rounded.duplicates == duplicates;
        duplicates > 0 && self.report.rounded.as_ref().is_some_and(explains_all)
    }

    /// Explains backward steps in time that are caused by how the file is sorted.
    pub(super) fn restarts(&self) -> Option<String> {
        let restarts = self.report.profile.as_ref()?.restarts;
        if restarts == 0 {
            return None;
        }
        Some(format!(
            "the timestamps restart {}, as in an export that is sorted by another column. To find \
             all clock problems, pass the ids in creation order",
            counted(restarts, "time")
        ))
    }

    /// Returns whether a list has fewer than `wanted` entries, although the input has more.
    pub(super) fn is_shortened(&self, wanted: usize) -> bool {
        let Report { duplicates, bad, order, .. } = &self.report;
        let lists = [
            (duplicates.first.len(), duplicates.ids),
            (bad.first.len(), bad.records),
            (order.first.len(), order.of_nodes),
        ];
        lists.into_iter().any(|(listed, all)| listed < wanted && (listed as u64) < all)
    }

    /// Returns a warning if some invalid records look like ids of other formats.
    pub(super) fn mixture(&self) -> Option<String> {
        let scheme = &self.report.scheme;
        let others = self.other_kinds.join(", ");
        let count = match self.other_kinds.len() {
            0 => return None,
            _ if self.report.ids == 0 => {
                return Some(format!("the ids look like {others}, not {scheme}"));
            }
            1 => "two",
            _ => "several",
        };
        Some(format!(
            "{count} kinds of ids in one set: besides {scheme}, some look like {others}. These \
             count as invalid, and are compared as text; check them with their own --scheme"
        ))
    }

    /// Formats a number of ticks as a duration, or as a count if the tick length is unknown.
    pub(super) fn length(&self, ticks: u64) -> String {
        match self.report.profile.as_ref().and_then(|profile| profile.tick_nanos) {
            Some(nanos) => length(u128::from(ticks) * u128::from(nanos)),
            None => counted(ticks, "tick"),
        }
    }

    /// Returns the name of an event, and a sentence that describes it.
    pub(super) fn event(&self, event: &Event) -> (String, String) {
        let noun = self.node_noun();
        let node = event.node.map_or("the set".into(), |node| format!("{noun} {node}"));
        let time = self.length(event.from.tick.abs_diff(event.to.tick));

        let (name, sentence) = match event.kind {
            EventKind::ClockJump => {
                ("clock jump", format!("the time of {node} goes back by {time}"))
            }
            EventKind::ClockAhead => {
                ("clock skew", format!("{node} is about {time} ahead of others"))
            }
            EventKind::ClockBehind => {
                ("clock skew", format!("{node} is about {time} behind others"))
            }
            EventKind::Outliers { ids } => {
                ("outliers", format!("{} far from the time of the others", counted(ids, "id")))
            }
            EventKind::Burst { ids, usual } => {
                let time = if event.from.tick == event.to.tick { "one tick" } else { &time };
                (
                    "burst",
                    format!("{} ids in {time}, instead of about {}", grouped(ids), grouped(usual)),
                )
            }
            EventKind::FullTicks { ticks } => (
                "full ticks",
                format!("{node} used all sequence numbers in {}", counted(ticks, "tick")),
            ),
            EventKind::HotNode { ids, usual } => {
                let [ids, usual] = [ids, usual].map(grouped);
                return (
                    format!("hot {noun}"),
                    format!("{node} has {ids} ids; the median is {usual}"),
                );
            }
            EventKind::Gap => ("gap", format!("{node} has no ids for {time}")),
            _ => ("event", node),
        };
        (name.into(), sentence)
    }
}

/// Formats the time of an id, or its tick if the scheme has no epoch.
pub(super) fn when(moment: &Moment) -> String {
    moment.time.map_or_else(|| format!("tick {}", moment.tick), |time| time.to_string())
}

/// Formats a duration in its largest unit, with up to one decimal, such as `1.5 min`.
fn length(nanos: u128) -> String {
    const SECOND: u128 = 1_000_000_000;
    const UNITS: [(u128, &str); 6] = [
        (86_400 * SECOND, "d"),
        (3_600 * SECOND, "h"),
        (60 * SECOND, "min"),
        (SECOND, "s"),
        (1_000_000, "ms"),
        (1_000, "µs"),
    ];

    let (unit, name) = UNITS.into_iter().find(|&(unit, _)| nanos >= unit).unwrap_or((1, "ns"));
    let tenths = (10 * nanos + unit / 2) / unit;
    match tenths % 10 {
        0 => format!("{} {name}", grouped(tenths / 10)),
        decimal => format!("{}.{decimal} {name}", grouped(tenths / 10)),
    }
}
