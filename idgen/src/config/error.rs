//! Errors in a configuration.

use std::fmt;

use idgen_input::{escaped, excerpt};
use serde::Serialize;

/// One error in a configuration, with an example of a correct line.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Fault {
    /// The full path of the key, such as `scheme.layout`. It is empty if the error concerns the
    /// whole file.
    pub path: String,
    /// A description of the error, including the invalid value and the allowed range.
    pub message: String,
    /// An example of valid configuration lines. It is empty if the key must be omitted.
    pub example: &'static str,
}

impl Fault {
    pub(super) fn new(path: &str, message: impl fmt::Display, example: &'static str) -> Self {
        Self { path: excerpt(path), message: shortened(&message.to_string()), example }
    }
}

/// Escapes the control characters in a message, and elides its middle if it is very long.
fn shortened(message: &str) -> String {
    const KEPT_CHARS: usize = 200;
    let mut offsets = message.char_indices().map(|(at, _)| at);
    match (offsets.nth(KEPT_CHARS), offsets.nth_back(KEPT_CHARS)) {
        (Some(from), Some(to)) => {
            format!("{}…{}", escaped(&message[..from]), escaped(&message[to..]))
        }
        _ => escaped(message).into_owned(),
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.path.is_empty() {
            write!(f, "{}: ", self.path)?;
        }

        // An error is one line, but an example may have several.
        let Self { message, example, .. } = self;
        if example.is_empty() {
            f.write_str(message)
        } else if example.contains('\n') {
            write!(
                f,
                "{message} (for example, on separate lines: `{}`)",
                example.replace('\n', "`, `")
            )
        } else {
            write!(f, "{message} (for example: {example})")
        }
    }
}

/// All errors in a configuration. They are displayed one per line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigError {
    faults: Vec<Fault>,
}

impl ConfigError {
    pub(super) fn new(faults: Vec<Fault>) -> Self {
        Self { faults }
    }

    /// Returns the errors. There is always at least one.
    ///
    /// Errors in single values come first, then missing keys, then values that contradict each
    /// other.
    #[must_use]
    pub fn faults(&self) -> &[Fault] {
        &self.faults
    }
}

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (i, fault) in self.faults.iter().enumerate() {
            if i > 0 {
                f.write_str("\n")?;
            }
            write!(f, "{fault}")?;
        }
        Ok(())
    }
}

impl std::error::Error for ConfigError {}
