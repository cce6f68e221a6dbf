//! Warnings for the operator.

/// Logs a warning through `tracing`, or writes it to standard error if no subscriber would receive
/// it.
pub(crate) fn warn(message: &str) {
    #[cfg(feature = "tracing")]
    if tracing::event_enabled!(target: "idgen", tracing::Level::WARN) {
        return tracing::warn!(target: "idgen", "{message}");
    }
    // Unlike `eprintln!`, this does not panic if standard error is closed.
    let line = format!("idgen: {message}\n");
    let _ = std::io::Write::write_all(&mut std::io::stderr(), line.as_bytes());
}
