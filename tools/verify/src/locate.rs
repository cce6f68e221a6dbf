//! Reads the input again, to find where some duplicates occur and what happened around them.

use std::collections::BTreeMap;

use idgen_core::layout::Undressing;

use crate::error::Error;
use crate::options::Progress;
use crate::order::Record;
use crate::read::{self, Expected, Quote, Refused, Visitor};
use crate::source::SavedInput;

/// The maximum number of places that the report lists for one id.
pub(crate) const MAX_PLACES: usize = 16;

/// The result of the second pass: where each wanted id occurs, and the history of its node.
#[derive(Debug)]
pub(crate) struct Found<W> {
    /// The wanted ids, in ascending order.
    words: Vec<W>,
    /// The occurrences of each id, at the same index as in `words`.
    copies: Vec<Copies>,
    /// The history of each node that has a wanted id.
    pub(crate) nodes: BTreeMap<u64, History>,
}

/// The occurrences of one id in the input.
#[derive(Clone, Debug, Default)]
pub(crate) struct Copies {
    /// The file number and record number of the first [`MAX_PLACES`] occurrences.
    pub(crate) places: Vec<(u32, u64)>,
    /// The id as the input spells it. Empty for binary input.
    pub(crate) text: String,
    /// Whether the id repeats after its node has reached a later tick in the same file, as it would
    /// if the clock had been set back.
    pub(crate) is_late: bool,
    /// The hash of the first table row with the id.
    first_row: Option<u64>,
    /// Whether all rows with the id are equal. `None` unless at least two rows were compared.
    pub(crate) has_equal_rows: Option<bool>,
}

/// A summary of one node's ids in input order, which shows whether its clock was set back.
#[derive(Clone, Debug, Default)]
pub(crate) struct History {
    pub(crate) ids: u64,
    pub(crate) ticks: Bounds,
    pub(crate) sequences: Bounds,
    /// How often an id has an earlier tick than the node's previous id in the same file.
    pub(crate) steps_back: u64,
    /// The total length of those steps, in ticks.
    pub(crate) ticks_back: u64,
    pub(crate) longest_step: StepBack,
    /// How many ids follow an id with a later tick in the same file.
    pub(crate) late_ids: u64,
    /// The file in which the node last occurred. The next two fields refer to this file.
    file: u32,
    last_tick: u64,
    max_tick: u64,
}

/// The minimum and maximum of a series of numbers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Bounds {
    pub(crate) min: u64,
    pub(crate) max: u64,
}

/// A place where a node's time goes backwards.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct StepBack {
    pub(crate) ticks: u64,
    pub(crate) record: u64,
}

impl Bounds {
    fn extend(&mut self, value: u64) {
        self.min = self.min.min(value);
        self.max = self.max.max(value);
    }
}

impl<W: Record> Found<W> {
    /// Returns the occurrences of `word`, which must be one of the wanted ids.
    pub(crate) fn of(&self, word: W) -> &Copies {
        &self.copies[self.words.partition_point(|&other| other < word)]
    }
}

/// Reads all `sources` again, and finds the occurrences of `words`.
pub(crate) fn locate<W: Record>(
    mut words: Vec<W>,
    sources: &mut [SavedInput],
    expected: &Expected<W>,
    watch: &mut dyn FnMut(Progress),
) -> Result<Found<W>, Error> {
    words.sort_unstable();
    words.dedup();
    let undressing = expected.undressing;

    // Use `extend`, because `collect` would first build a vector with an entry for each id.
    let mut nodes = BTreeMap::new();
    nodes.extend(words.iter().map(|&word| (undressing.node(word), History::default())));
    let mut found = Found { copies: vec![Copies::default(); words.len()], words, nodes };
    if found.words.is_empty() {
        return Ok(found);
    }

    for (source, file) in sources.iter_mut().zip(1..) {
        let name = source.name.clone();
        let format = source.format;
        let mut finder = Finder { found: &mut found, undressing, file, watch: &mut *watch };
        let read = read::each(&mut *source.reopen()?, format, expected, None, &mut finder);
        read.map_err(|error| Error::of_reader(name, error))?;
    }
    Ok(found)
}

impl History {
    /// Records the node's next id. Returns whether this file has already shown a later tick of
    /// the node.
    fn see(&mut self, file: u32, record: u64, tick: u64, sequence: u64) -> bool {
        if self.ids == 0 {
            self.ticks = Bounds { min: tick, max: tick };
            self.sequences = Bounds { min: sequence, max: sequence };
        }
        self.ids += 1;
        self.ticks.extend(tick);
        self.sequences.extend(sequence);

        if self.file != file {
            // Files can be passed in any order, so an earlier tick in a new file is not a step
            // back.
            self.file = file;
            self.max_tick = tick;
        } else if tick < self.last_tick {
            let ticks = self.last_tick - tick;
            self.steps_back += 1;
            self.ticks_back = self.ticks_back.saturating_add(ticks);
            if (ticks, record) > (self.longest_step.ticks, self.longest_step.record) {
                self.longest_step = StepBack { ticks, record };
            }
        }

        self.last_tick = tick;
        self.max_tick = self.max_tick.max(tick);
        let is_late = tick < self.max_tick;
        self.late_ids += u64::from(is_late);
        is_late
    }
}

/// Searches one file for the wanted ids.
struct Finder<'a, W> {
    found: &'a mut Found<W>,
    undressing: Undressing<W>,
    file: u32,
    watch: &'a mut dyn FnMut(Progress),
}

impl<W: Record> Visitor<W> for Finder<'_, W> {
    type Stop = idgen_input::Error;

    fn ids(&mut self, first: u64, ids: &[W]) -> Result<(), Self::Stop> {
        let Self { found: Found { words, copies, nodes }, undressing, file, .. } = self;
        for (&word, record) in ids.iter().zip(first..) {
            let Some(node) = nodes.get_mut(&undressing.node(word)) else { continue };
            let is_late = node.see(*file, record, undressing.tick(word), undressing.sequence(word));

            let Ok(index) = words.binary_search(&word) else { continue };
            let copies = &mut copies[index];
            let is_repeat = !copies.places.is_empty();
            copies.is_late |= is_late && is_repeat;
            if copies.places.len() < MAX_PLACES {
                copies.places.push((*file, record));
            }
        }
        Ok(())
    }

    fn bad(&mut self, _: u64, _: Refused) {}

    fn read(&mut self, bytes: u64) -> Result<(), Self::Stop> {
        (self.watch)(Progress::Located(bytes));
        Ok(())
    }

    fn failed(&mut self, error: idgen_input::Error) -> Self::Stop {
        error
    }

    fn quoted(&self) -> Vec<W> {
        self.found.words.clone()
    }

    fn quote(&mut self, Quote { id, text, row }: Quote<W>) {
        let Ok(index) = self.found.words.binary_search(&id) else { return };
        let copies = &mut self.found.copies[index];

        if let Some((first_row, row)) = copies.first_row.zip(row) {
            let were_equal = copies.has_equal_rows.unwrap_or(true);
            copies.has_equal_rows = Some(were_equal && first_row == row);
        }
        copies.text = text;
        copies.first_row = copies.first_row.or(row);
    }
}
