//! Counts ids and checks their order while files are read.

use std::time::Duration;

use idgen_core::Scheme;
use idgen_core::text::Form;

use crate::error::Error;
use crate::lines::digits;
use crate::lists::Lists;
use crate::nodes::Nodes;
use crate::options::{Options, Progress};
use crate::order::{Order, Record};
use crate::profile::{Clocks, Point};
use crate::read::{Refused, Summary, Visitor};
use crate::sample::Sampler;
use crate::sorter::Sorter;
use crate::versions::Versions;

/// An id that is out of order: `word` is smaller than `before`, which precedes it in the file.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Step<W> {
    /// Number of the file, from 1 on.
    pub(crate) file: u32,
    pub(crate) record: u64,
    pub(crate) before: W,
    pub(crate) word: W,
}

/// A record that is not an id.
#[derive(Clone, Debug)]
pub(crate) struct Refusal {
    pub(crate) file: u32,
    pub(crate) record: u64,
    pub(crate) refused: Refused,
}

/// The counts of one file.
#[derive(Clone, Debug, Default)]
pub(crate) struct Counts {
    pub(crate) summary: Summary,
    pub(crate) ids: u64,
    pub(crate) bad: u64,
    /// Number of ids that are smaller than the previous id in the file. `inversions_of_nodes`
    /// compares each id with the previous id of the same node instead.
    pub(crate) inversions: u64,
    pub(crate) inversions_of_nodes: u64,
}

/// The delay that is normal between generating an id and writing it to a file. So even with correct
/// clocks, ids of different nodes can be out of order by up to this time.
const USUAL_DELAY: Duration = Duration::from_secs(1);

/// The counts of all files so far.
#[derive(Debug)]
pub(crate) struct Tally<W> {
    pub(crate) order: Order<W>,
    pub(crate) nodes: Nodes<W>,
    pub(crate) files: Vec<Counts>,
    pub(crate) bad: Vec<Refusal>,
    /// The first few ids that are out of order within their node.
    pub(crate) steps: Vec<Step<W>>,
    /// A sample of the ids, each with its file's number, and a sample of the texts that are not
    /// ids.
    pub(crate) sample: Sampler<(W, u32)>,
    pub(crate) others: Sampler<(String, Option<Form>)>,
    pub(crate) versions: Option<Versions>,
    pub(crate) clocks: Option<Clocks>,
    pub(crate) lists: Lists,
}

impl<W: Record> Tally<W> {
    pub(crate) fn new(order: Order<W>, scheme: &Scheme, options: &Options) -> Self {
        let node_bits = scheme.layout.node_bits();
        // Convert the delay to ticks. If the scheme does not say how long a tick is, assume a
        // millisecond.
        let delay_ticks = scheme.timebase.map_or(1_000, |base| base.ticks_in(USUAL_DELAY));
        let has_clocks = options.profile && scheme.layout.tick_bits() > 0;
        Self {
            order,
            nodes: Nodes::new(node_bits),
            files: Vec::new(),
            bad: Vec::new(),
            steps: Vec::new(),
            sample: Sampler::new(),
            others: Sampler::new(),
            versions: Versions::for_scheme(scheme),
            clocks: has_clocks.then(|| Clocks::new(node_bits, delay_ticks, options.listed)),
            lists: Lists::new(options),
        }
    }
}

/// Reads one file into the tally and the sorter.
pub(crate) struct Reading<'a, W: Record> {
    tally: &'a mut Tally<W>,
    sorter: &'a mut Sorter<W>,
    watch: &'a mut dyn FnMut(Progress),
    name: &'a str,
    file: u32,
    counts: Counts,
    last: Option<W>,
}

impl<'a, W: Record> Reading<'a, W> {
    pub(crate) fn new(
        tally: &'a mut Tally<W>,
        sorter: &'a mut Sorter<W>,
        watch: &'a mut dyn FnMut(Progress),
        name: &'a str,
        file: u32,
    ) -> Self {
        Self { tally, sorter, watch, name, file, counts: Counts::default(), last: None }
    }

    /// Ends the file.
    pub(crate) fn end(self, summary: Summary) -> Result<(), Error> {
        self.tally.files.push(Counts { summary, ..self.counts });
        self.sorter.end_file()
    }

    /// Adds the first run of ids in `words` to the tally, and returns the length of that run. A run
    /// is a series of ascending ids from one node.
    ///
    /// Working in runs saves time: only the first id of a run can be out of order, so one check and
    /// one update of the node's entry are enough for the whole run.
    #[inline]
    fn see(&mut self, record: u64, words: &[W]) -> usize {
        let Tally { order, nodes, .. } = &mut *self.tally;
        let word = words[0];
        let node_id = order.undressing.node(word);
        let len = order.run_of_node(words);
        let last = words[len - 1];
        self.counts.ids += len as u64;

        let key = order.key(word);
        let mut before = None;
        match nodes.get(node_id) {
            Some(node) => {
                node.ids += len as u64;
                if node.file == self.file && order.should_ascend && order.key(node.last) > key {
                    node.inversions += 1;
                    before = Some(node.last);
                }
                node.last = last;
                node.file = self.file;
            }
            None => nodes.other_ids += len as u64,
        }

        let is_step = self.last.is_some_and(|last| order.key(last) > key);
        if (is_step && order.should_ascend) || before.is_some() {
            self.step(record, before, word, is_step);
        }
        self.last = Some(last);
        len
    }

    /// Records an out-of-order id. `before` is its node's previous id, if that is greater.
    /// `is_step` says whether the file's previous id, of any node, is greater.
    #[cold]
    fn step(&mut self, record: u64, before: Option<W>, word: W, is_step: bool) {
        self.counts.inversions += u64::from(is_step);
        if let Some(clocks) = &mut self.tally.clocks {
            let undressing = &self.tally.order.undressing;
            let point = |word: W| Point { tick: undressing.tick(word), word: word.into() };
            let node = undressing.node(word);
            if let Some(before) = before {
                clocks.step_of_node(node, point(before), point(word));
            } else if let Some(last) = self.last {
                clocks.step_of_file([undressing.node(last), node], point(last), point(word));
            }
        }

        let Some(before) = before else { return };
        self.counts.inversions_of_nodes += 1;
        if self.tally.steps.len() < self.tally.lists.max_words() {
            self.tally.steps.push(Step { file: self.file, record, before, word });
        }
    }
}

impl<W: Record> Visitor<W> for Reading<'_, W> {
    type Stop = Error;

    #[inline]
    fn ids(&mut self, first: u64, ids: &[W]) -> Result<(), Error> {
        let mut seen = 0;
        while seen < ids.len() {
            seen += self.see(first + seen as u64, &ids[seen..]);
        }

        self.tally.sample.see(ids.len(), |i| (ids[i], self.file));
        if let Some(versions) = &mut self.tally.versions {
            for (&word, record) in ids.iter().zip(first..) {
                versions.see(self.file, record, word.into());
            }
        }
        self.sorter.extend(ids)
    }

    #[cold]
    fn bad(&mut self, record: u64, refused: Refused) {
        self.counts.bad += 1;
        if let Refused::Value(value, _) = &refused {
            self.tally.others.see(1, |_| digits(value));
        }
        if self.tally.bad.len() < self.tally.lists.max_texts() {
            self.tally.bad.push(Refusal { file: self.file, record, refused });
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
