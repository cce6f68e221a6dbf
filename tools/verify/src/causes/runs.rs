//! Distinguishes ids that an export copied from ids that two generators both produced.
//!
//! Two generators collide by chance, so unique ids lie between their duplicates. An export that
//! repeats a range of rows repeats every id in that range. This module therefore looks for *runs*
//! in the sorted ids: series of consecutive ids that all occur equally often.

use crate::order::{Order, Record};
use crate::sample::Sampler;
use crate::scan::Repeated;

/// A run counts as copied once it has this many coincidences. A coincidence is an irregularity that
/// two independent generators would both have had to show: a skipped tick, a change of node, or a
/// change in the number of ids per tick.
const COINCIDENCES: u64 = 5;

/// Libraries start a tick at a sequence number below this.
const FIRST_SEQUENCES: u64 = 3;

/// A sampled duplicate.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Suspect<W> {
    pub(crate) word: W,
    /// How often the id occurs.
    pub(crate) times: u64,
    /// The id's position among the sorted distinct ids.
    rank: u64,
    /// The length of the run that contains this id.
    pub(crate) run: u64,
    /// Whether the run must be a copy, because a second generator would not have repeated it.
    pub(crate) is_copied: bool,
}

/// Measures the runs in one pass over the sorted duplicates, and samples the duplicates.
#[derive(Debug)]
pub(crate) struct Runs<W> {
    order: Order<W>,
    sample: Sampler<Suspect<W>>,
    last: Option<Repeated<W>>,
    /// The rank of the current run's first id.
    start: u64,
    coincidences: u64,
    /// The number of the run's ids in its previous tick, and in its current tick.
    counts: [u64; 2],
}

impl<W: Record> Runs<W> {
    pub(crate) fn new(order: Order<W>) -> Self {
        Self {
            order,
            sample: Sampler::new(),
            last: None,
            start: 0,
            coincidences: 0,
            counts: [0; 2],
        }
    }

    /// Records the next duplicated id. Ids must arrive in ascending order.
    pub(crate) fn see(&mut self, found: Repeated<W>) {
        let Repeated { word, times, rank, before } = found;
        let undressing = self.order.undressing;
        let place = |word| (undressing.tick(word), undressing.node(word));
        let (tick, node) = place(word);

        match self.last.filter(|last| last.rank + 1 == rank) {
            // The run continues within the same tick and node.
            Some(last) if last.times == times && place(last.word) == (tick, node) => {
                self.counts[1] += 1;
            }
            // The run continues into another tick or node.
            Some(last) if last.times == times => {
                let (last_tick, last_node) = place(last.word);
                let is_steady = tick.abs_diff(last_tick) == 1
                    && node == last_node
                    && self.counts[0] == self.counts[1];
                self.coincidences += u64::from(!is_steady);
                self.counts = [self.counts[1], 1];
            }
            // A unique id lies in between, or the number of copies has changed: a new run begins.
            neighbour => {
                self.end_run();

                // A second generator repeats the first ids of a tick, never only its later ones.
                let begins_in_tick = neighbour.is_none()
                    && before.map(place) == Some((tick, node))
                    && self.order.has_dense_sequence
                    && undressing.sequence(word) >= FIRST_SEQUENCES;
                self.coincidences = if begins_in_tick { COINCIDENCES } else { 0 };
                self.start = rank;
                self.counts = [0, 1];
            }
        }

        self.last = Some(found);
        self.sample.see(1, |_| Suspect { word, times, rank, run: 1, is_copied: false });
    }

    /// Returns a sample of the duplicates, in their order.
    pub(crate) fn end(mut self) -> Vec<Suspect<W>> {
        self.end_run();
        self.sample.kept
    }

    /// Stores the current run's length and verdict in those of its ids that were sampled.
    fn end_run(&mut self) {
        let Some(last) = self.last else { return };
        let newest_first = self.sample.kept.iter_mut().rev();
        for suspect in newest_first.take_while(|suspect| suspect.rank >= self.start) {
            suspect.run = last.rank - self.start + 1;
            suspect.is_copied = self.coincidences >= COINCIDENCES;
        }
    }
}
