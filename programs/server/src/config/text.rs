//! Reads the small files that an operator writes.

use std::fmt::Display;
use std::fs::File;
use std::path::Path;

use idgen::config::MAX_CONFIG_BYTES;

use crate::error::Error;

/// Reads a text file in any common encoding.
pub(crate) fn read(path: &Path) -> Result<String, Error> {
    read_unnamed(path).map_err(|error| fault(path, error))
}

/// Like `read`, but an error omits the path, in case the operator has passed the secret itself.
pub(crate) fn read_unnamed(path: &Path) -> Result<String, String> {
    let file = File::open(path).map_err(|error| error.to_string())?;
    idgen::input::read_text(file, MAX_CONFIG_BYTES).map_err(|error| error.to_string())
}

/// An error that names the file.
pub(crate) fn fault(path: &Path, error: impl Display) -> Error {
    Error::data(format!("{}: {error}", path.display()))
}
