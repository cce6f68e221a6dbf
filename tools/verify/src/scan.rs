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
    /// The tick, node and sequence number of the id that was scanned last.
    at: Option<Undressed>,
    /// How many sequence numbers are missing so far in the tick and node of `at`. `leave` adds this
    /// count to the node's total.
    left_out: u64,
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
            at: None,
            left_out: 0,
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
            let len = if self.order.sequence_ascends { self.order.run_of_tick(words) } else { 1 };
            let last = words[len - 1];
            self.before = if len > 1 { Some(words[len - 2]) } else { self.last };
            (self.last, self.times) = (Some(last), 1);
            self.distinct += len as u64;
            if self.order.has_ticks {
                self.tick(word);
                self.skip_to(last, len as u64 - 1);
            }
            words = &words[len..];
        }
    }

    /// Counts the missing sequence numbers among the next `count` ids, which all have the current
    /// tick and node. Only `last`, the last of these ids, is decoded. For example, if 4 ids take
    /// the sequence number from 10 to 17, then 3 numbers are missing.
    #[inline]
    fn skip_to(&mut self, last: W, count: u64) {
        if let Some(at) = self.at.as_mut().filter(|_| count > 0 && self.order.has_dense_sequence) {
            let sequence = self.order.undressing.sequence(last);
            self.left_out += sequence - at.sequence - count;
            at.sequence = sequence;
        }
    }

    #[inline]
    fn tick(&mut self, word: W) {
        let now = Undressed::from_word(&self.order, word);
        match &mut self.at {
            // Both ids have the same tick and node, so their sequence numbers ascend. If the
            // numbers are equal, the ids differ only in their random bits.
            Some(at) if (at.tick, at.node) == (now.tick, now.node) => {
                self.left_out += now.sequence.saturating_sub(at.sequence).saturating_sub(1);
                at.sequence = now.sequence;
            }
            _ => self.enter(now),
        }
    }

    /// Starts a new tick or node.
    fn enter(&mut self, now: Undressed) {
        self.leave();
        self.ticks.see(now.tick);
        if let Some(node) = self.nodes.get(now.node) {
            node.zeros += u64::from(now.sequence == 0);
            if node.ticks.see(now.tick) {
                // This node already had ids in this tick, and ids of other nodes were sorted in
                // between. Count the sequence numbers that are missing since the node's previous id.
                node.left_out += now.sequence.saturating_sub(node.sequence).saturating_sub(1);
            }
        }
        self.at = Some(now);
    }

    /// Adds the missing sequence numbers to the node.
    fn leave(&mut self) {
        let Some(at) = self.at.take() else { return };
        if let Some(node) = self.nodes.get(at.node) {
            node.left_out += self.left_out;
            node.sequence = at.sequence;
        }
        self.left_out = 0;
    }

    #[cold]
    fn repeat(&mut self) {
        self.repeated += 1;
        self.further += self.times - 1;
        let Some(word) = self.last else { return };
        let (times, rank, before) = (self.times, self.distinct, self.before);
        (self.on_duplicate)(Repeated { word, times, rank, before });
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
        self.leave();
    }
}

/// The parts of an id that the scan uses.
#[derive(Debug)]
struct Undressed {
    tick: u64,
    node: u64,
    sequence: u64,
}

impl Undressed {
    #[inline]
    fn from_word<W: Record>(order: &Order<W>, word: W) -> Self {
        let undressing = &order.undressing;
        Self {
            tick: undressing.tick(word),
            node: undressing.node(word),
            sequence: if order.has_dense_sequence { undressing.sequence(word) } else { 0 },
        }
    }
}
