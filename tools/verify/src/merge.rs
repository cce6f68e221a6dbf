//! Merges sorted lists of ids, called pieces, into one ascending stream.
//!
//! Each step picks the piece with the smallest next id. It emits ids from that piece until another
//! piece has a smaller one. If the pieces do not overlap, one step emits a whole piece.
//!
//! If the pieces interleave closely, each step would emit only a few ids, which is slow. In that
//! case, a step copies the next ids of all pieces into a buffer that fits the cache, and merges them
//! there.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use crate::error::Error;
use crate::order::{Key, Order, Record};
use crate::shares::Shares;

/// If a step would emit fewer ids than this, it is faster to take ids from all pieces at once.
const MIN_STEP: usize = 8;

/// The most ids that one piece contributes when ids from all pieces are taken at once.
const MAX_SHARE: usize = 1_024;

/// A sorted piece on the disk.
#[derive(Debug)]
pub(crate) struct Spill {
    pub(crate) file: File,
    /// The number of ids that have not been read back yet.
    pub(crate) words: u64,
}

/// A cursor over one sorted list of ids, in memory or on disk.
#[derive(Debug)]
pub(crate) struct Run<W> {
    /// The ids that are in memory. Those before index `at` have been consumed.
    words: Vec<W>,
    at: usize,
    /// For a piece on disk: its file, and the folder's name for error messages.
    rest: Option<(Spill, String)>,
}

impl<W: Record> Run<W> {
    pub(crate) fn in_memory(words: Vec<W>) -> Self {
        Self { words, at: 0, rest: None }
    }

    /// A piece on disk. `words` is the number of ids to read at a time.
    pub(crate) fn on_disk(spill: Spill, words: usize, folder: &Path) -> Result<Self, Error> {
        let rest = Some((spill, folder.display().to_string()));
        let mut run = Self { words: vec![W::zeroed(); words], at: 0, rest };
        run.refill()?;
        Ok(run)
    }

    fn refill(&mut self) -> Result<(), Error> {
        self.at = 0;
        let Some((spill, folder)) = &mut self.rest else {
            self.words = Vec::new();
            return Ok(());
        };

        let left = usize::try_from(spill.words).unwrap_or(usize::MAX);
        self.words.truncate(left);
        let failed = |source| Error::Temporary { folder: folder.clone(), source };
        let bytes = bytemuck::cast_slice_mut(&mut self.words);
        spill.file.read_exact(bytes).map_err(failed)?;
        spill.words -= self.words.len() as u64;
        Ok(())
    }

    fn left(&self) -> &[W] {
        &self.words[self.at..]
    }

    /// The piece's next ids, up to [`MAX_SHARE`], to be merged with those of other pieces.
    fn share(&self) -> &[W] {
        &self.left()[..self.left().len().min(MAX_SHARE)]
    }

    fn advance(&mut self, words: usize) -> Result<(), Error> {
        self.at += words;
        if self.at == self.words.len() { self.refill() } else { Ok(()) }
    }
}

/// Merges sorted lists of ids into one ascending stream.
#[derive(Debug)]
pub(crate) struct Merge<W> {
    order: Order<W>,
    runs: Vec<Run<W>>,
    /// A min-heap with one entry per piece: the key of the piece's next id, and the piece's index
    /// in `runs`.
    heap: Vec<(Key<W>, usize)>,
}

impl<W: Record> Merge<W> {
    pub(crate) fn new(order: Order<W>, runs: Vec<Run<W>>) -> Self {
        let firsts = runs.iter().enumerate();
        let firsts = firsts.filter_map(|(i, run)| Some((order.key(*run.left().first()?), i)));
        let mut heap: Vec<_> = firsts.collect();
        // A sorted list is a heap.
        heap.sort_unstable();
        Self { order, runs, heap }
    }

    /// Calls `see` with all ids, in ascending slices.
    pub(crate) fn each(
        mut self,
        mut see: impl FnMut(&[W]) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let mut shares = Shares::default();
        while let Some(&(_, least)) = self.heap.first() {
            let run = &mut self.runs[least];
            // The second smallest entry of a binary heap is one of the root's two children.
            let others = self.heap.get(1..3.min(self.heap.len())).unwrap_or(&[]);
            let words = match others.iter().min() {
                Some(&(bound, _)) => self.order.up_to(run.left(), bound),
                None => run.left().len(),
            };

            if words < MIN_STEP.min(run.left().len()) {
                self.take_from_all(&mut shares)?;
                see(shares.words())?;
                self = Self::new(self.order, self.runs);
                continue;
            }

            see(&run.left()[..words])?;
            run.advance(words)?;
            match run.left().first() {
                Some(&word) => self.heap[0].0 = self.order.key(word),
                None => {
                    self.heap.swap_remove(0);
                }
            }
            self.sift();
        }
        Ok(())
    }

    /// Replaces `shares` with the next ids of the merge. The heap is out of date afterwards.
    fn take_from_all(&mut self, shares: &mut Shares<W>) -> Result<(), Error> {
        shares.clear();
        // `share` returns only the next few ids of a piece, so not all of them are safe to emit
        // yet. Suppose that one piece's share ends at 50 and another's at 80. The first piece may
        // continue with 51, which must come before 80. So take ids only up to the smallest of these
        // ends.
        let ends = self.runs.iter().filter_map(|run| run.share().last());
        let Some(bound) = ends.map(|&word| self.order.key(word)).min() else { return Ok(()) };

        for &(_, index) in &self.heap {
            let run = &mut self.runs[index];
            let words = self.order.up_to(run.share(), bound);
            shares.push(&run.share()[..words]);
            run.advance(words)?;
        }
        self.order.merge(shares);
        Ok(())
    }

    /// Restores the heap order after the root has changed, by sifting it down.
    fn sift(&mut self) {
        let heap = &mut self.heap;
        let mut at = 0;
        loop {
            let (left, right) = (2 * at + 1, 2 * at + 2);
            let Some(left_key) = heap.get(left) else { return };
            let child =
                if heap.get(right).is_some_and(|key| key < left_key) { right } else { left };
            if heap[at] <= heap[child] {
                return;
            }
            heap.swap(at, child);
            at = child;
        }
    }
}
