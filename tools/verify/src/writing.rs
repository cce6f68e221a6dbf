//! Converts a check's raw counts into the public report types, with formatted ids and file names.

use idgen_core::text::Form;
use idgen_core::{Scheme, UnixTime};
use idgen_input::{Skipped, excerpt};

use crate::format::Format;
use crate::locate::Copies;
use crate::nodes::Ticks;
use crate::notation::Notation;
use crate::order::Record;
use crate::profile::Profile;
use crate::read::Refused;
use crate::report::{
    Bad, BadRecord, Disorder, Duplicate, FileReport, Gap, Inversion, Location, NodeReport, Rounded,
    Span, VersionReport,
};
use crate::rounding::{Evidence, rounded};
use crate::source::SavedInput;
use crate::tally::{Counts, Refusal, Step, Tally};
use crate::versions::Versions;

/// Converts the counts to the report.
pub(crate) struct Writing<'a> {
    pub(crate) scheme: &'a Scheme,
    pub(crate) notation: Option<&'a dyn Notation>,
    pub(crate) sources: &'a [SavedInput],
}

impl Writing<'_> {
    fn source(&self, file: u32) -> Option<&SavedInput> {
        self.sources.get(usize::try_from(file).ok()?.checked_sub(1)?)
    }

    pub(crate) fn form(&self, file: u32) -> Option<Form> {
        match self.source(file)?.format {
            Format::Text(form) => Some(form),
            _ => None,
        }
    }

    pub(crate) fn versions(&self, versions: Option<&Versions>) -> Vec<VersionReport> {
        let Some(versions) = versions else { return Vec::new() };
        versions.report(&|file, record| self.place(file, record))
    }

    /// Looks for ids that were rounded as floating-point numbers. That happens only to decimal ids.
    pub(crate) fn rounded<W: Record>(
        &self,
        tally: &Tally<W>,
        duplicates: &Evidence,
    ) -> Option<Rounded> {
        let mut words = Vec::new();
        for &(word, file) in &tally.sample.kept {
            if self.form(file) == Some(Form::Decimal) {
                words.push(word.into());
            }
        }
        if words.is_empty() { None } else { rounded(words, duplicates) }
    }

    fn place(&self, file: u32, record: u64) -> Location {
        let file = self.source(file).map(|source| source.name.clone()).unwrap_or_default();
        Location { file, record }
    }

    /// The text of an id; `None` if the word is only its hash.
    fn text(&self, word: u128) -> Option<String> {
        match self.notation {
            Some(notation) => notation.text(word),
            None => Some(self.scheme.format(word).to_string()),
        }
    }

    pub(crate) fn duplicate(&self, word: u128, times: u64, copies: &Copies) -> Duplicate {
        let id = self.text(word).unwrap_or_else(|| copies.text.clone());
        let written = if copies.text.is_empty() { &id } else { &copies.text }.clone();
        let places = copies.places.iter().map(|&(file, record)| self.place(file, record)).collect();
        Duplicate { id, written, word, time: self.scheme.time(word), times, places }
    }

    /// Writes the ids of the profile's events in the notation, if there is one.
    pub(crate) fn profile(&self, mut profile: Profile) -> Profile {
        profile.events.retain_mut(|event| {
            match (self.rewritten(&event.from.id), self.rewritten(&event.to.id)) {
                (Some(from), Some(to)) => {
                    event.from.id = from;
                    event.to.id = to;
                    true
                }
                _ => self.notation.is_none(),
            }
        });
        profile
    }

    /// Converts an id from the scheme's text form to the notation.
    fn rewritten(&self, id: &str) -> Option<String> {
        self.text(self.scheme.parse(id).ok()?)
    }

    pub(crate) fn bad<W: Record>(&self, tally: &Tally<W>) -> Bad {
        Bad {
            records: tally.files.iter().map(|file| file.bad).sum(),
            first: tally.bad.iter().map(|bad| self.bad_record(bad)).collect(),
        }
    }

    pub(crate) fn skipped<W: Record>(&self, tally: &Tally<W>) -> Skipped {
        let mut all = Skipped::default();
        for (skip, lines) in tally.files.iter().flat_map(|file| file.summary.skipped.counts()) {
            all.add(skip, lines);
        }
        all
    }

    fn bad_record(&self, bad: &Refusal) -> BadRecord {
        let (found, fault, input_fault) = match bad.refused.clone() {
            Refused::Value(value, reason) => (excerpt(&value.text), reason, None),
            Refused::Invalid(invalid) => {
                (invalid.found, invalid.fault.to_string(), Some(invalid.fault))
            }
            Refused::Outside(word) => {
                let form = self.form(bad.file).unwrap_or(self.scheme.text);
                let fault = "outside the ids of both the old layout and its successor";
                (form.encode(word).to_string(), fault.into(), None)
            }
            Refused::Word(bytes) => {
                let hex = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
                (hex, self.word_fault(bytes, bad.file), None)
            }
        };
        BadRecord { place: self.place(bad.file, bad.record), found, fault, input_fault }
    }

    /// Explains why a record of a binary file is not an id.
    fn word_fault(&self, mut bytes: Vec<u8>, file: u32) -> String {
        let format = self.source(file).map(|source| source.format);
        if matches!(format, Some(Format::U64_LE | Format::U128_LE)) {
            bytes.reverse();
        }

        let len = if matches!(format, Some(Format::U64(_))) { 8 } else { 16 };
        let word = bytes.iter().fold(0, |word, &byte| word * 256 + u128::from(byte));
        match self.scheme.layout.check(word) {
            Err(error) if bytes.len() == len => error.to_string(),
            _ => format!("incomplete record: a {}-bit integer needs {len} bytes", 8 * len),
        }
    }

    pub(crate) fn disorder<W: Record>(&self, tally: &Tally<W>) -> Disorder {
        Disorder {
            meant: tally.order.should_ascend,
            of_files: tally.files.iter().map(|file| file.inversions).sum(),
            of_nodes: tally.files.iter().map(|file| file.inversions_of_nodes).sum(),
            first: tally.steps.iter().map(|step| self.inversion(step)).collect(),
        }
    }

    fn inversion<W: Record>(&self, step: &Step<W>) -> Inversion {
        Inversion {
            place: self.place(step.file, step.record),
            id: self.text(step.word.into()).unwrap_or_default(),
            before: self.text(step.before.into()).unwrap_or_default(),
        }
    }

    pub(crate) fn files<W: Record>(&self, tally: &Tally<W>) -> Vec<FileReport> {
        let files = self.sources.iter().zip(&tally.files);
        files.map(|(source, counts)| self.file(source, counts)).collect()
    }

    fn file(&self, source: &SavedInput, counts: &Counts) -> FileReport {
        let format = match self.notation {
            Some(notation) => notation.name().into(),
            None => source.format.to_string(),
        };
        FileReport {
            name: source.name.clone(),
            format,
            unit: counts.summary.unit,
            skipped: counts.summary.skipped,
            note: counts.summary.note.clone(),
            ids: counts.ids,
            bad: counts.bad,
            inversions: counts.inversions,
            inversions_of_nodes: counts.inversions_of_nodes,
        }
    }

    pub(crate) fn nodes<W: Record>(&self, tally: &Tally<W>) -> Vec<NodeReport> {
        if self.scheme.layout.node_bits() == 0 {
            return Vec::new();
        }

        let is_dense = tally.order.has_dense_sequence;
        let mut nodes = Vec::new();
        for node in &tally.nodes.known {
            nodes.push(NodeReport {
                node: node.node,
                ids: node.ids,
                inversions: node.inversions,
                span: self.span(&node.ticks),
                left_out: is_dense.then_some(node.left_out),
                sequence_zeros: is_dense.then_some(node.zeros),
            });
        }

        nodes.sort_unstable_by_key(|node| node.node);
        nodes
    }

    /// Describes the ticks that have ids. Returns `None` if there are none.
    pub(crate) fn span(&self, ticks: &Ticks) -> Option<Span> {
        if ticks.count == 0 {
            return None;
        }
        Some(Span {
            from: self.time_of(ticks.first),
            to: self.time_of(ticks.last),
            ticks: ticks.count,
            empty: (ticks.last - ticks.first) - (ticks.count - 1),
            widest: self.widest_gap(ticks),
        })
    }

    /// Returns the longest run of ticks without ids, if there is one.
    fn widest_gap(&self, ticks: &Ticks) -> Option<Gap> {
        let empty_ticks = ticks.widest.saturating_sub(1);
        if empty_ticks == 0 {
            return None;
        }

        let tick_nanos = self.scheme.timebase.map(|base| u128::from(base.tick_nanos()));
        Some(Gap {
            ticks: empty_ticks,
            nanos: tick_nanos.map(|nanos| u128::from(empty_ticks) * nanos),
            after: self.time_of(ticks.widest_from),
        })
    }

    fn time_of(&self, tick: u64) -> Option<UnixTime> {
        self.scheme.timebase.map(|base| base.time_of(tick))
    }
}
