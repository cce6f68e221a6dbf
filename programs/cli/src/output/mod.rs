//! Writes to standard output, to files and to the terminal.

pub(crate) mod file;
pub(crate) mod progress;
pub(crate) mod stdout;
#[cfg(any(feature = "migrate", feature = "stores"))]
pub(crate) mod terminal;
