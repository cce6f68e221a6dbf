//! Warnings that the operator must see, even if the program has no log.

use std::io::Write;

/// Sends a warning to `tracing`, or to standard error if no subscriber takes it.
pub fn warn(message: &str) {
    #[cfg(feature = "tracing")]
    {
        tracing::warn!(target: "idgen_lease", "{message}");
        if tracing::event_enabled!(target: "idgen_lease", tracing::Level::WARN) {
            return;
        }
    }
    write_to_stderr(message);
}

/// Writes one line. Unlike `eprintln!`, this does not panic if standard error is closed.
pub(crate) fn write_to_stderr(message: &str) {
    let _ = std::io::stderr().write_all(format!("idgen: {message}\n").as_bytes());
}
