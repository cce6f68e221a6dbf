//! Runs a check from reading to the report. The code is generic over 64-bit and 128-bit ids.

use std::io::Read;

use idgen_core::Scheme;
use idgen_core::layout::LayoutError;

use crate::causes::{Cause, Runs, diagnose};
use crate::error::Error;
use crate::format::Format;
use crate::locate::locate;
use crate::options::{Options, Progress};
use crate::order::{Order, Record};
use crate::profile::{Clocks, Profiler};
use crate::read::{self, Expected};
use crate::report::{Duplicates, Report};
use crate::rounding::Evidence;
use crate::sample::{Sample, Sampler};
use crate::scan::{Repeated, Scan};
use crate::sorter::Sorter;
use crate::source::SavedInput;
use crate::tally::{Reading, Tally};
use crate::versions::Versions;
use crate::writing::Writing;

/// The callback for the progress.
pub(crate) type Watch<'a> = &'a mut dyn FnMut(Progress);

/// The steps of a check. The trait hides whether the ids have 64 or 128 bits.
pub(crate) trait Work: Send {
    /// Reads a file. `file` is the file's number, counted from 1.
    fn read(
        &mut self,
        reader: &mut dyn Read,
        format: Format,
        name: &str,
        file: u32,
        watch: Watch<'_>,
    ) -> Result<(), Error>;

    /// A sample of the records so far.
    fn sample(&self, sources: &[SavedInput]) -> Sample;

    /// Merges the ids and returns the results.
    fn finish(
        self: Box<Self>,
        sources: &mut [SavedInput],
        watch: Watch<'_>,
    ) -> Result<Report, Error>;
}

/// A check of ids that are stored as the integer type `W`.
pub(crate) struct Typed<W> {
    pub(crate) expected: Expected<W>,
    listed: usize,
    wants_profile: bool,
    tally: Tally<W>,
    sorter: Sorter<W>,
    /// A sample of the ids as they are written, if they have a notation.
    written: Option<Sampler<String>>,
}

impl<W: Record> Typed<W> {
    pub(crate) fn new(scheme: Scheme, options: &Options) -> Result<Self, LayoutError> {
        let mut order = Order::for_layout(&scheme.layout)?;
        // If the notation hashes its ids, their order is meaningless.
        order.should_ascend &=
            options.notation.as_ref().is_none_or(|notation| notation.text(0).is_some());
        let listed = options.listed;
        Ok(Self {
            expected: Expected {
                scheme,
                undressing: order.undressing,
                input: options.input.clone(),
                except: None,
                notation: options.notation.clone(),
            },
            listed,
            wants_profile: options.profile,
            tally: Tally::new(order, &scheme, options),
            sorter: Sorter::new(order, options),
            written: options.notation.as_ref().map(|_| Sampler::new()),
        })
    }

    /// Begins a file whose records the caller supplies.
    pub(crate) fn reading<'a>(
        &'a mut self,
        watch: Watch<'a>,
        name: &'a str,
        file: u32,
    ) -> Reading<'a, W> {
        Reading::new(&mut self.tally, &mut self.sorter, watch, name, file)
    }

    /// Creates a profiler, if the caller wants a profile and the ids have ticks.
    fn profiler(&self) -> Option<Profiler<W>> {
        let Self { expected: Expected { scheme, .. }, tally, .. } = self;
        if !self.wants_profile {
            return None;
        }

        let timed = tally.versions.as_ref().map_or(Some(*scheme), Versions::sortable)?;
        let sample: Vec<_> = tally.sample.kept.iter().map(|&(word, _)| word).collect();
        let busiest =
            if scheme.layout.node_bits() > 0 { tally.nodes.busiest() } else { Vec::new() };
        Profiler::new(timed, &sample, &busiest, self.listed)
    }
}

impl<W: Record> Work for Typed<W> {
    fn read(
        &mut self,
        reader: &mut dyn Read,
        format: Format,
        name: &str,
        file: u32,
        watch: Watch<'_>,
    ) -> Result<(), Error> {
        let mut reading = Reading::new(&mut self.tally, &mut self.sorter, watch, name, file);
        let written = self.written.as_mut();
        let summary = read::each(reader, format, &self.expected, written, &mut reading)?;
        reading.end(summary)
    }

    fn sample(&self, sources: &[SavedInput]) -> Sample {
        let write = Writing { scheme: &self.expected.scheme, notation: None, sources };
        let Tally { sample, others, .. } = &self.tally;
        let text = |&(word, file): &(W, u32)| {
            let form = write.form(file).unwrap_or(write.scheme.text);
            (write.scheme.format_as(word.into(), form).to_string(), Some(form))
        };
        Sample {
            ids: sample.kept.iter().map(text).collect(),
            all_ids: sample.seen,
            written: self.written.as_ref().map(|sampler| sampler.kept.clone()).unwrap_or_default(),
            others: others.kept.clone(),
            all_others: others.seen,
        }
    }

    fn finish(
        self: Box<Self>,
        sources: &mut [SavedInput],
        watch: Watch<'_>,
    ) -> Result<Report, Error> {
        let mut profiler = self.profiler();
        let Self { expected, mut tally, mut sorter, .. } = *self;
        let listed = tally.lists.max_words();
        let scheme = expected.scheme;

        sorter.sort_piece()?; // the last piece may cause a spill, which the report has to count
        let spilled = sorter.spilled;
        let merge = sorter.finish()?;
        let total = tally.files.iter().map(|file| file.ids).sum();

        // Scan the sorted ids for duplicates and gaps.
        let mut evidence = Evidence::new(&scheme.layout);
        let mut runs = Runs::new(tally.order);
        let mut jump_ends = tally.clocks.as_ref().map(Clocks::jump_ends).unwrap_or_default();
        let mut on_duplicate = |found: Repeated<W>| {
            runs.see(found);
            jump_ends.see_duplicate(found.word.into());
            match &mut tally.versions {
                Some(versions) => versions.see_duplicate(found.word.into()),
                None => evidence.see(found.word.into()),
            }
        };

        let mut scan = Scan::new(tally.order, &mut tally.nodes, listed, &mut on_duplicate);
        let mut reported = 0;
        merge.each(|words| {
            scan.see(words);
            if let Some(profiler) = &mut profiler {
                profiler.see(words);
            }
            if scan.words - reported >= 1 << 20 {
                reported = scan.words;
                watch(Progress::Merged { words: reported, of: total });
            }
            Ok(())
        })?;
        scan.end();
        let Scan { distinct, repeated, further, mut first, ticks, .. } = scan;

        // Read the input again, to locate the duplicates that the report lists or diagnoses.
        tally.lists.shorten(&mut first, &mut tally.steps, &mut tally.bad, sources);
        let suspects = runs.end();
        let wanted =
            first.iter().map(|&(word, _)| word).chain(suspects.iter().map(|suspect| suspect.word));
        let found = locate(wanted.collect(), sources, &expected, watch)?;

        let write = Writing { scheme: &scheme, notation: expected.notation.as_deref(), sources };
        let duplicate =
            |&(word, times): &(W, u64)| write.duplicate(word.into(), times, found.of(word));
        let rounded = write.rounded(&tally, &evidence);
        let counts = [repeated, distinct, rounded.as_ref().map_or(0, |rounded| rounded.duplicates)];
        let causes = diagnose(&scheme, &suspects, &found, counts);
        if let Some(clocks) = &mut tally.clocks
            && !causes.iter().any(|found| found.cause == Cause::ClockSetBack)
        {
            clocks.forget_copies(&jump_ends);
        }

        Ok(Report {
            scheme: scheme.name.to_string(),
            ids: total,
            distinct,
            duplicates: Duplicates {
                ids: repeated,
                further,
                first: first.iter().map(duplicate).collect(),
            },
            causes,
            bad: write.bad(&tally),
            skipped: write.skipped(&tally),
            order: write.disorder(&tally),
            span: write.span(&ticks),
            files: write.files(&tally),
            nodes: write.nodes(&tally),
            other_node_ids: tally.nodes.other_ids,
            spilled,
            versions: write.versions(tally.versions.as_ref()),
            rounded,
            profile: profiler.map(|profiler| write.profile(profiler.finish(tally.clocks))),
            layouts: Vec::new(),
        })
    }
}
