//! Errors that stop a check.

use std::io;

/// A file that cannot be read, or a temporary file that cannot be written.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The ids cannot be read.
    #[error("cannot read {name}: {source}")]
    Read {
        /// The name of the file, as it was given.
        name: String,
        /// The reason.
        source: io::Error,
    },
    /// Sorted ids cannot be written to disk or read back.
    #[error(
        "cannot sort in the temporary folder {folder}: {source}; allow more memory, or choose a \
         folder with more free space"
    )]
    Temporary {
        /// The folder.
        folder: String,
        /// The reason.
        source: io::Error,
    },
    /// There are too many files to number them with 32 bits.
    #[error("cannot check more than {max} files at once; check them in batches")]
    Files {
        /// The greatest number of files.
        max: u32,
    },
    /// The file is not text, or it is unclear where its ids are.
    #[error("cannot read {name}: {source}")]
    Input {
        /// The name of the file, as it was given.
        name: String,
        /// The reason.
        source: idgen_input::Error,
    },
}

impl Error {
    pub(crate) fn of_reader(name: String, error: idgen_input::Error) -> Self {
        match error {
            idgen_input::Error::Io(source) => Self::Read { name, source },
            source => Self::Input { name, source },
        }
    }
}
