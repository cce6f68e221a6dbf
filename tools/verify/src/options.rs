//! Settings of a check, and its progress.

use std::env;
use std::path::PathBuf;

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
    /// How text is read. By default each line is read on its own. With
    /// [`idgen_input::Options::ids`], tables and JSON documents are recognised too.
    pub input: idgen_input::Options,
    /// Whether the report gets a [`Profile`](crate::Profile). The default is false.
    pub profile: bool,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            memory_bytes: 1 << 30,
            folder: env::temp_dir(),
            listed: 10,
            input: idgen_input::Options::ids().line_by_line(),
            profile: false,
        }
    }
}

/// The progress of a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Progress {
    /// This many bytes of the present file have been read.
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
