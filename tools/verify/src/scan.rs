//! Finds duplicates and gaps in one pass over the sorted ids. Because the ids are sorted, equal ids
//! are adjacent, and the ticks of each node ascend.

use crate::nodes::{Nodes, Ticks};
use crate::order::{Order, Record};

/// An id that occurs more than once.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Repeated<W> {
    pub(crate) word: W,
    pub(crate) times: u64,
    /// Its position among the distinct ids, from 1 on.
    pub(crate) rank: u64,
    /// The distinct id before it.
    pub(crate) before: Option<W>,
}

/// The results of a scan so far.
pub(crate) struct Scan<'a, W> {
    order: Order<W>,
    nodes: &'a mut Nodes<W>,
    listed: usize,
    /// Called once for each id that occurs more than once.
    on_duplicate: &'a mut dyn FnMut(Repeated<W>),
    last: Option<W>,
    /// The greatest id below `last`.
    before: Option<W>,
    /// Number of times that the last id occurred.
    times: u64,
    pub(crate) words: u64,
    pub(crate) distinct: u64,
    /// `repeated` counts the ids that occurred more than once. `further` counts their extra copies.
    pub(crate) repeated: u64,
    pub(crate) further: u64,
    /// The first repeated ids, each with its count.
    pub(crate) first: Vec<(W, u64)>,
    pub(crate) ticks: Ticks,
}

impl<'a, W: Record> Scan<'a, W> {
    pub(crate) fn new(
        order: Order<W>,
        nodes: &'a mut Nodes<W>,
        listed: usize,
        on_duplicate: &'a mut dyn FnMut(Repeated<W>),
    ) -> Self {
        Self {
            order,
            nodes,
            listed,
            on_duplicate,
            last: None,
            before: None,
            times: 0,
            words: 0,
            distinct: 0,
            repeated: 0,
            further: 0,
            first: Vec::new(),
            ticks: Ticks::default(),
        }
    }

    /// Scans the next ids.
    #[inline]
    pub(crate) fn see(&mut self, mut words: &[W]) {
        self.words += words.len() as u64;
        while let [word, ref rest @ ..] = *words {
            if self.last == Some(word) {
                self.times += 1;
                words = rest;
                continue;
            }
            if self.times > 1 {
                self.repeat();
            }

            let len = match self.see_firsts_of_ticks(words) {
                0 => self.see_run(words),
                len => len,
            };
            self.before = if len > 1 { Some(words[len - 2]) } else { self.last };
            self.last = Some(words[len - 1]);
            self.times = 1;
            self.distinct += len as u64;
            words = &words[len..];
        }
    }

    /// The fast path for the common case of one id per tick and node. Records ids for as long as
    /// each is the first id of a known node in its tick, and returns how many it recorded. Such an
    /// id cannot be a duplicate of an earlier one.
    #[inline(never)]
    fn see_firsts_of_ticks(&mut self, words: &[W]) -> usize {
        let Some(fields) = self.order.plain_fields else { return 0 };
        let mut ticks = self.ticks;
        let (places, known) = self.nodes.table();
        // An unknown node gets an index past the end of `known`.
        let index_of = |word: W| {
            let node = usize::try_from(fields.node.read(word)).unwrap_or(usize::MAX);
            places.get(node).map_or(0, |&place| place as usize).wrapping_sub(1)
        };

        let mut len = 0;
        let mut index = index_of(words[0]);
        for pair in words.windows(2) {
            let Some(node) = known.get_mut(index) else { break };
            // Look the next node up before writing to this one. Some CPUs delay each load until
            // they know the addresses of all earlier stores.
            index = index_of(pair[1]);
            let word = pair[0];
            let tick = fields.tick.read(word);
            if !node.ticks.see_if_ordinary(tick) {
                break;
            }
            node.zeros += u64::from(word & fields.sequence_mask == W::default());
            node.scanned = word;
            ticks.see_further(tick);
            len += 1;
        }

        self.ticks = ticks;
        len
    }

    /// Records the distinct ids of one tick and node at the start of the slice, and returns how many
    /// they are.
    ///
    /// Only the first and the last are decoded. For example, if 4 further ids take the sequence number
    /// from 10 to 17, then 3 numbers are missing.
    #[inline]
    fn see_run(&mut self, words: &[W]) -> usize {
        let order = &self.order;
        let len = if order.sequence_ascends { order.run_of_tick(words) } else { 1 };
        if !order.has_ticks {
            return len;
        }

        let tick = order.undressing.tick(words[0]);
        self.ticks.see(tick);

        let Some(node) = self.nodes.get(order.undressing.node(words[0])) else { return len };
        let continues_tick = node.ticks.see(tick);
        if order.has_dense_sequence {
            let (from, further) =
                if continues_tick { (node.scanned, len) } else { (words[0], len - 1) };
            let from = order.undressing.sequence(from);
            let to = order.undressing.sequence(words[len - 1]);
            node.zeros += u64::from(!continues_tick && from == 0);
            node.left_out += to.saturating_sub(from).saturating_sub(further as u64);
        }
        node.scanned = words[len - 1];
        len
    }

    /// Records that the last id occurred more than once.
    #[cold]
    fn repeat(&mut self) {
        self.repeated += 1;
        self.further += self.times - 1;
        let Some(word) = self.last else { return };
        (self.on_duplicate)(Repeated {
            word,
            times: self.times,
            rank: self.distinct,
            before: self.before,
        });
        if self.first.len() < self.listed {
            self.first.push((word, self.times));
        }
    }

    /// Ends the scan.
    pub(crate) fn end(&mut self) {
        if self.times > 1 {
            self.repeat();
        }
        self.times = 0;
    }
}
