//! Settings of a check, and its progress.

use std::env;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use idgen_support::memory::FreeMemory;

use crate::notation::Notation;

/// The memory that a check needs in addition to [`Options::memory_bytes`].
const BUFFER_BYTES: usize = 10 << 20;

/// The smallest limit that [`Options::fit_memory`] derives from the available memory.
const MIN_FITTED_BYTES: usize = 1 << 20;

/// Settings of a check.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Options {
    /// Bytes of memory for sorting ids. The default is 1 GiB, and the minimum is 4 KiB.
    pub memory_bytes: usize,
    /// The folder for sorted ids that do not fit the memory, and for copies of piped input. The
    /// default is the system's temporary folder. The files have no names, and the system removes
    /// them when the process ends.
    pub folder: PathBuf,
    /// How many examples the report lists of each fault: duplicates, bad records, and ids out of
    /// order. The default is 10.
    pub listed: usize,
    /// Bytes of memory for those examples, including the caller's work to print them. If they need
    /// more, the lists are shortened. By default there is no limit.
    pub list_bytes: usize,
    /// How text is read. By default each line is read on its own. With
    /// [`idgen_input::Options::ids`], tables and JSON documents are recognised too.
    pub input: idgen_input::Options,
    /// Whether the report gets a [`Profile`](crate::Profile). The default is false.
    pub profile: bool,
    /// Whether other threads sort while the calling thread reads. The default is true.
    pub uses_threads: bool,
    /// How ids are written in text files, if not in a text form. By default there is none.
    pub notation: Option<Arc<dyn Notation>>,
    /// Whether equal invalid strings count as duplicates too. That takes another pass. Their
    /// [`word`](crate::Duplicate::word) is a hash.
    pub compares_invalid: bool,
}

impl Options {
    /// Sets the memory for sorting to `wanted` bytes, or else to half of the free memory. On Linux,
    /// it stays within half of what `ulimit` and the process's control groups still allow. Also sets
    /// [`list_bytes`](Self::list_bytes).
    pub fn fit_memory(&mut self, wanted: Option<usize>) {
        let FreeMemory { machine, group, addresses } = FreeMemory::below(Path::new("/"));
        let half = |room: usize| (room.saturating_sub(BUFFER_BYTES) / 2).max(MIN_FITTED_BYTES);
        let wanted = wanted.or(machine.map(half)).unwrap_or(self.memory_bytes);
        self.memory_bytes =
            [group, addresses].into_iter().flatten().map(half).fold(wanted, usize::min);

        // The lists are made after the sort, so they can use its memory.
        let room = [machine, group, addresses].into_iter().flatten().min();
        self.list_bytes = room.map_or(self.list_bytes, |room| 2 * half(room));

        // The allocator reserves up to 128 MB of address space per thread, however little it uses.
        self.uses_threads &= addresses.is_none();
    }
}

impl Default for Options {
    fn default() -> Self {
        Self {
            memory_bytes: 1 << 30,
            folder: env::temp_dir(),
            listed: 10,
            list_bytes: usize::MAX,
            input: idgen_input::Options::ids().line_by_line(),
            profile: false,
            uses_threads: true,
            notation: None,
            compares_invalid: false,
        }
    }
}

/// The progress of a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Progress {
    /// This many bytes of the current file have been read.
    Read(u64),
    /// This many ids have been merged.
    Merged {
        /// Number of merged ids.
        words: u64,
        /// Number of all ids.
        of: u64,
    },
    /// This many bytes have been read again, to find the places of duplicates.
    Located(u64),
}
