//! Checks a set with the ids of an old layout and its successor.
//!
//! The layouts have disjoint ranges of ids, so no duplicate spans two of them. The input is read
//! once, and each id goes to the check of its own layout.

use std::io::Read;
use std::ops::RangeInclusive;

use idgen_core::Scheme;
use idgen_core::layout::{LayoutError, Undressing};
use idgen_core::succession::Succession;

use crate::error::Error;
use crate::format::Format;
use crate::options::{Options, Progress};
use crate::read::{self, Expected, Refused, Visitor};
use crate::report::{Location, Report, Span};
use crate::sample::Sample;
use crate::source::SavedInput;
use crate::tally::Reading;
use crate::work::{Typed, Watch, Work};

/// A check for each layout. The successor's is the last, and also counts the invalid records.
pub(crate) struct Layouts {
    expected: Expected<u64>,
    parts: Vec<Part>,
    checks: Vec<Typed<u64>>,
    /// For each file, the number of ids that are smaller than the previous id of any layout.
    inversions: Vec<u64>,
    listed: usize,
}

/// Recognises the ids of one layout, by their numeric range and their constant bits.
struct Part {
    ids: RangeInclusive<u128>,
    undressing: Undressing<u64>,
}

impl Part {
    fn new(scheme: &Scheme, ids: RangeInclusive<u128>) -> Result<Self, LayoutError> {
        Ok(Self { ids, undressing: Undressing::new(&scheme.layout)? })
    }

    #[inline]
    fn has(&self, id: u64) -> bool {
        self.ids.contains(&id.into()) && self.undressing.is_id(id)
    }
}

impl Layouts {
    pub(crate) fn new(both: &Succession, options: &Options) -> Result<Self, LayoutError> {
        let scheme = both.any_word();
        let undressing = Undressing::new(&scheme.layout)?;

        let memory_bytes = options.memory_bytes / both.parts().count();
        // The total and the caller each copy the lists of all layouts.
        let list_bytes = options.list_bytes / (3 * both.parts().count());
        let shared = Options { memory_bytes, list_bytes, notation: None, ..options.clone() };

        let parts = both.parts().map(|(scheme, ids)| Part::new(&scheme, ids));
        let checks = both.parts().map(|(scheme, _)| Typed::new(scheme, &shared));
        Ok(Self {
            expected: Expected {
                scheme,
                undressing,
                input: options.input.clone(),
                except: None,
                notation: None,
            },
            parts: parts.collect::<Result<_, _>>()?,
            checks: checks.collect::<Result<_, _>>()?,
            inversions: Vec::new(),
            listed: options.listed,
        })
    }
}

impl Work for Layouts {
    fn read(
        &mut self,
        reader: &mut dyn Read,
        format: Format,
        name: &str,
        file: u32,
        watch: Watch<'_>,
    ) -> Result<(), Error> {
        let mut silent: Vec<_> = self.checks.iter().map(|_| |_: Progress| {}).collect();
        let checks = self.checks.iter_mut().zip(&mut silent);
        let readings = checks.map(|(check, silent)| check.reading(silent, name, file)).collect();

        let parts = &self.parts;
        let mut split = Split { parts, readings, watch, name, last: 0, inversions: 0 };
        let summary = read::each(reader, format, &self.expected, None, &mut split)?;
        self.inversions.push(split.inversions);
        split.readings.into_iter().try_for_each(|reading| reading.end(summary.clone()))
    }

    fn sample(&self, sources: &[SavedInput]) -> Sample {
        let mut all = Sample::default();
        for sample in self.checks.iter().map(|check| check.sample(sources)) {
            all.ids.extend(sample.ids.into_iter().step_by(self.checks.len()));
            all.others.extend(sample.others);
            all.all_ids += sample.all_ids;
            all.all_others += sample.all_others;
        }
        all
    }

    fn finish(
        self: Box<Self>,
        sources: &mut [SavedInput],
        watch: Watch<'_>,
    ) -> Result<Report, Error> {
        let reports = self.checks.into_iter().map(|check| Box::new(check).finish(sources, watch));
        let layouts = reports.collect::<Result<Vec<_>, _>>()?;

        let mut total = Report { nodes: Vec::new(), profile: None, ..layouts[0].clone() };
        layouts[1..].iter().for_each(|report| add(&mut total, report));
        total.duplicates.first.truncate(self.listed);

        let index = |place: &Location| sources.iter().position(|source| source.name == place.file);
        total
            .order
            .first
            .sort_by_key(|inversion| (index(&inversion.place), inversion.place.record));
        total.order.first.truncate(self.listed);
        total.order.of_files = self.inversions.iter().sum();
        for (file, inversions) in total.files.iter_mut().zip(self.inversions) {
            file.inversions = inversions;
        }

        Ok(Report { layouts, ..total })
    }
}

/// Hands the records of one file to the checks of their layouts.
struct Split<'a> {
    parts: &'a [Part],
    readings: Vec<Reading<'a, u64>>,
    watch: Watch<'a>,
    name: &'a str,
    /// The previous valid id of the file, in any layout.
    last: u64,
    inversions: u64,
}

impl Visitor<u64> for Split<'_> {
    type Stop = Error;

    fn ids(&mut self, mut record: u64, mut ids: &[u64]) -> Result<(), Error> {
        while let Some(&first) = ids.first() {
            let mut len = 1;
            if let Some(at) = self.parts.iter().position(|part| part.has(first)) {
                len = ids.iter().take_while(|&&id| self.parts[at].has(id)).count();
                for &id in &ids[..len] {
                    self.inversions += u64::from(id < self.last);
                    self.last = id;
                }
                self.readings[at].ids(record, &ids[..len])?;
            } else {
                self.bad(record, Refused::Outside(first));
            }

            record += len as u64;
            ids = &ids[len..];
        }
        Ok(())
    }

    fn bad(&mut self, record: u64, refused: Refused) {
        if let Some(successor) = self.readings.last_mut() {
            successor.bad(record, refused);
        }
    }

    fn read(&mut self, bytes: u64) -> Result<(), Error> {
        (self.watch)(Progress::Read(bytes));
        Ok(())
    }

    fn failed(&mut self, error: idgen_input::Error) -> Error {
        Error::of_reader(self.name.to_owned(), error)
    }
}

/// Adds the report of a later layout to the total.
fn add(total: &mut Report, next: &Report) {
    total.scheme.clone_from(&next.scheme);
    total.ids += next.ids;
    total.distinct += next.distinct;
    total.duplicates.ids += next.duplicates.ids;
    total.duplicates.further += next.duplicates.further;
    total.duplicates.first.extend_from_slice(&next.duplicates.first);
    total.bad.records += next.bad.records;
    total.bad.first.extend_from_slice(&next.bad.first);

    total.order.of_nodes += next.order.of_nodes;
    total.order.first.extend_from_slice(&next.order.first);
    total.other_node_ids += next.other_node_ids;
    total.causes.extend_from_slice(&next.causes);
    total.spilled += next.spilled;
    total.rounded = total.rounded.take().or_else(|| next.rounded.clone());
    total.span = [total.span.take(), next.span.clone()].into_iter().flatten().reduce(joined);

    for (file, next) in total.files.iter_mut().zip(&next.files) {
        file.ids += next.ids;
        file.bad += next.bad;
        file.inversions_of_nodes += next.inversions_of_nodes;
    }
}

/// Returns a span that covers both spans. The time between the two layouts is not counted as a gap.
fn joined(one: Span, other: Span) -> Span {
    Span {
        from: one.from.min(other.from),
        to: one.to.max(other.to),
        ticks: one.ticks + other.ticks,
        empty: one.empty.saturating_add(other.empty),
        widest: [one.widest, other.widest].into_iter().flatten().max_by_key(|gap| gap.nanos),
    }
}
