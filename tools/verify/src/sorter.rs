//! Sorts more ids than fit in memory, by splitting them into pieces. Other threads sort the pieces
//! while the caller reads. Pieces that do not fit the memory are written to disk.

use std::io::{BufWriter, Seek, SeekFrom, Write};
use std::mem;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, Sender, channel};

use crate::error::Error;
use crate::merge::{Merge, Run, Spill};
use crate::options::Options;
use crate::order::{Order, Record};

/// Smallest memory to work with, in bytes.
const MIN_MEMORY: usize = 1 << 12;

/// Greatest size of a piece in bytes. It is a compromise: smaller pieces sort faster because they
/// fit the cache, but there are more of them to merge.
const MAX_PIECE: usize = 1 << 26;

/// When this many pieces are on disk, they are merged into one. Each piece is an open file, so
/// merging keeps the process below its limit on open files.
const FAN_IN: usize = 64;

/// At the end of a file, the current piece is closed only if it has at least this many ids.
const MIN_FILE_PIECE: usize = 1 << 12;

/// Collects ids and sorts them.
#[derive(Debug)]
pub(crate) struct Sorter<W> {
    order: Order<W>,
    folder: PathBuf,
    uses_threads: bool,
    /// The number of ids in a piece.
    piece: usize,
    /// The number of pieces that fit in memory.
    room: usize,
    memory: usize,
    current: Vec<W>,
    sorted: Vec<Vec<W>>,
    /// Number of pieces that are being sorted.
    sorting: usize,
    finished: (Sender<Vec<W>>, Receiver<Vec<W>>),
    /// Pieces on disk, grouped by level. When a level has `FAN_IN` pieces, they are merged into one
    /// piece of the next level.
    levels: Vec<Vec<Spill>>,
    /// The number of ids in all completed pieces. `spilled` counts those of them that are on disk.
    pub(crate) words: u64,
    pub(crate) spilled: u64,
}

impl<W: Record> Sorter<W> {
    pub(crate) fn new(order: Order<W>, options: &Options) -> Self {
        let memory = options.memory_bytes.max(MIN_MEMORY);
        let piece_bytes = (memory / 16).min(MAX_PIECE);

        // Sorting needs extra memory: half a piece on each thread.
        let threads = if options.uses_threads { rayon_core::current_num_threads() } else { 1 };
        let in_use = threads.min(4).div_ceil(2);
        let room = (memory / piece_bytes).saturating_sub(1 + in_use).max(2);

        Self {
            order,
            folder: options.folder.clone(),
            uses_threads: options.uses_threads,
            piece: piece_bytes / size_of::<W>(),
            room,
            memory,
            current: Vec::new(),
            sorted: Vec::new(),
            sorting: 0,
            finished: channel(),
            levels: Vec::new(),
            words: 0,
            spilled: 0,
        }
    }

    pub(crate) fn extend(&mut self, mut words: &[W]) -> Result<(), Error> {
        while !words.is_empty() {
            let fit = words.len().min(self.piece - self.current.len());
            let (now, later) = words.split_at(fit);
            self.current.extend_from_slice(now);
            if self.current.len() == self.piece {
                self.sort_piece()?;
                self.current.reserve_exact(self.piece);
            }
            words = later;
        }
        Ok(())
    }

    /// Starts a new piece at the end of an input file, so that the ids of different files are not
    /// mixed. Most files are already in order, and a piece from a single file then needs no
    /// sorting.
    ///
    /// Does nothing if the current piece is small, or if there are many pieces already, since each
    /// piece adds to the work of merging.
    pub(crate) fn end_file(&mut self) -> Result<(), Error> {
        if self.current.len() < MIN_FILE_PIECE || self.sorting + self.sorted.len() >= FAN_IN {
            return Ok(());
        }

        let words = self.current.len();
        self.current.shrink_to_fit();
        self.sort_piece()?;
        // The next file probably has a similar size. Reserving that size now avoids copying the
        // piece as it grows.
        self.current.reserve_exact(words);
        Ok(())
    }

    /// Sorts the current piece on another thread. If memory is too full for another piece, writes
    /// the sorted pieces to disk.
    pub(crate) fn sort_piece(&mut self) -> Result<(), Error> {
        let mut piece = mem::take(&mut self.current);
        if piece.is_empty() {
            return Ok(());
        }
        self.words += piece.len() as u64;

        let order = self.order;
        let sender = self.finished.0.clone();
        self.sorting += 1;
        let sort = move || {
            order.sort(&mut piece);
            // Sending fails only if the sorter was dropped, because verification was cancelled.
            let _ = sender.send(piece);
        };
        // If the caller is itself a thread of rayon's pool, sort here. A spawned job might never
        // run, because the pool may have no other free thread.
        if self.uses_threads && rayon_core::current_thread_index().is_none() {
            rayon_core::spawn(sort);
        } else {
            sort();
        }

        while let Ok(piece) = self.finished.1.try_recv() {
            self.add_sorted(piece);
        }
        let in_memory = self.words - self.spilled;
        if in_memory > ((self.room - 1) * self.piece) as u64 {
            self.spill()?;
        }
        Ok(())
    }

    fn add_sorted(&mut self, piece: Vec<W>) {
        self.sorting -= 1;
        self.sorted.push(piece);
    }

    /// Blocks until all pieces are sorted.
    fn wait(&mut self) {
        while self.sorting > 0 {
            match self.finished.1.recv() {
                Ok(piece) => self.add_sorted(piece),
                // This cannot happen, because `self` has a sender too.
                Err(_) => self.sorting = 0,
            }
        }
    }

    /// Merges the pieces in memory into one on disk.
    fn spill(&mut self) -> Result<(), Error> {
        self.wait();
        let runs = self.sorted.drain(..).map(Run::in_memory).collect();
        let merge = Merge::new(self.order, runs);
        let spill = write(merge, &self.folder)?;
        self.spilled += spill.words;
        self.keep(spill, 0)
    }

    /// Adds a piece on disk to a level. If that fills the level, merges it into the next one.
    fn keep(&mut self, spill: Spill, level: usize) -> Result<(), Error> {
        if self.levels.len() == level {
            self.levels.push(Vec::new());
        }
        self.levels[level].push(spill);
        if self.levels[level].len() < FAN_IN {
            return Ok(());
        }

        let spills = mem::take(&mut self.levels[level]);
        let merge = on_disk(self.order, spills, Vec::new(), self.memory, &self.folder)?;
        let spill = write(merge, &self.folder)?;
        self.keep(spill, level + 1)
    }

    /// Merges all ids.
    pub(crate) fn finish(mut self) -> Result<Merge<W>, Error> {
        self.sort_piece()?;
        self.wait();
        let spills: Vec<_> = self.levels.drain(..).flatten().collect();
        let sorted = mem::take(&mut self.sorted);

        // The memory that the sorted pieces do not occupy is used for reading from disk.
        let held = sorted.iter().map(Vec::len).sum::<usize>() * size_of::<W>();
        let memory = self.memory.saturating_sub(held);
        on_disk(self.order, spills, sorted, memory, &self.folder)
    }
}

/// Merges pieces on disk and in memory.
fn on_disk<W: Record>(
    order: Order<W>,
    spills: Vec<Spill>,
    sorted: Vec<Vec<W>>,
    memory: usize,
    folder: &Path,
) -> Result<Merge<W>, Error> {
    let each = (memory / size_of::<W>() / spills.len().max(1)).clamp(128, MAX_PIECE / 64);
    let mut runs: Vec<_> = sorted.into_iter().map(Run::in_memory).collect();
    for spill in spills {
        runs.push(Run::on_disk(spill, each, folder)?);
    }
    Ok(Merge::new(order, runs))
}

/// Writes a merge to disk.
fn write<W: Record>(merge: Merge<W>, folder: &Path) -> Result<Spill, Error> {
    let failed = |source| Error::Temporary { folder: folder.display().to_string(), source };
    let file = tempfile::tempfile_in(folder).map_err(failed)?;
    let mut out = BufWriter::with_capacity(1 << 16, file);

    let mut words = 0;
    merge.each(|run| {
        words += run.len() as u64;
        out.write_all(bytemuck::cast_slice(run)).map_err(failed)
    })?;

    let mut file = out.into_inner().map_err(|error| failed(error.into_error()))?;
    file.seek(SeekFrom::Start(0)).map_err(failed)?;
    Ok(Spill { file, words })
}
