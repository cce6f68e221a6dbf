//! Reads the input again, to find where some duplicates occur and what happened around them.

use std::collections::BTreeMap;

use idgen_core::layout::Undressing;

use crate::error::Error;
use crate::options::Progress;
use crate::order::Record;
use crate::read::{self, Expected, Quote, Refused, Visitor};
use crate::source::Source;

/// Greatest number of places in the report for one id.
pub(crate) const MAX_PLACES: usize = 16;

/// What the input tells about the wanted ids, and about their nodes.
#[derive(Debug)]
pub(crate) struct Found<W> {
    /// In ascending order.
    words: Vec<W>,
    copies: Vec<Copies>,
    pub(crate) nodes: BTreeMap<u64, History>,
}

/// The records of one id.
#[derive(Clone, Debug, Default)]
pub(crate) struct Copies {
    /// The number of each record's file, and the record's number in it.
    pub(crate) places: Vec<(u32, u64)>,
    pub(crate) text: String,
    /// Whether a copy comes after a later tick of the same node, in the same file.
    pub(crate) is_late: bool,
    /// The hash of the first row with the id, and whether all further rows are equal to it.
    row: Option<u64>,
    pub(crate) has_equal_rows: Option<bool>,
}

/// The ids of one node, in the order of the input.
#[derive(Clone, Debug, Default)]
pub(crate) struct History {
    pub(crate) ids: u64,
    /// The least and the greatest tick and sequence number.
    pub(crate) ticks: [u64; 2],
    pub(crate) sequences: [u64; 2],
    /// How often the tick goes back within a file, and by how many ticks in all.
    pub(crate) steps: u64,
    pub(crate) ticks_back: u64,
    /// The longest of those steps, with the number of its record.
    pub(crate) longest: (u64, u64),
    /// The present file, with the node's last and greatest tick in it.
    file: u32,
    last: u64,
    greatest: u64,
}

impl<W: Record> Found<W> {
    /// The records of a wanted id.
    pub(crate) fn of(&self, word: W) -> &Copies {
        &self.copies[self.words.partition_point(|&other| other < word)]
    }
}

pub(crate) fn locate<W: Record>(
    mut words: Vec<W>,
    sources: &mut [Source],
    expected: &Expected<W>,
    watch: &mut dyn FnMut(Progress),
) -> Result<Found<W>, Error> {
    words.sort_unstable();
    words.dedup();
    let undressing = expected.undressing;
    // `collect` would first build a vector with an entry for each word.
    let mut nodes = BTreeMap::new();
    nodes.extend(words.iter().map(|&word| (undressing.node(word), History::default())));
    let mut found = Found { copies: vec![Copies::default(); words.len()], words, nodes };
    if found.words.is_empty() {
        return Ok(found);
    }
    for (source, file) in sources.iter_mut().zip(1..) {
        let (name, format) = (source.name.clone(), source.format);
        let mut finder = Finder { found: &mut found, undressing, file, watch: &mut *watch };
        let read = read::each(&mut *source.reopen()?, format, expected, None, &mut finder);
        read.map_err(|error| Error::of_reader(name, error))?;
    }
    Ok(found)
}

impl History {
    /// Adds an id. Returns whether the node had a later tick in this file.
    fn see(&mut self, file: u32, record: u64, tick: u64, sequence: u64) -> bool {
        if self.ids == 0 {
            (self.ticks, self.sequences) = ([tick; 2], [sequence; 2]);
        }
        self.ids += 1;
        self.ticks = [self.ticks[0].min(tick), self.ticks[1].max(tick)];
        self.sequences = [self.sequences[0].min(sequence), self.sequences[1].max(sequence)];
        if self.file != file {
            (self.file, self.greatest) = (file, tick);
        } else if tick < self.last {
            self.steps += 1;
            self.ticks_back = self.ticks_back.saturating_add(self.last - tick);
            self.longest = self.longest.max((self.last - tick, record));
        }
        (self.last, self.greatest) = (tick, self.greatest.max(tick));
        tick < self.greatest
    }
}

/// Searches one file.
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
            let Ok(at) = words.binary_search(&word) else { continue };
            let copies = &mut copies[at];
            copies.is_late |= is_late && !copies.places.is_empty();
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
        let Ok(at) = self.found.words.binary_search(&id) else { return };
        let copies = &mut self.found.copies[at];
        if let Some((first, row)) = copies.row.zip(row) {
            copies.has_equal_rows = Some(first == row && copies.has_equal_rows != Some(false));
        }
        (copies.text, copies.row) = (text, copies.row.or(row));
    }
}
