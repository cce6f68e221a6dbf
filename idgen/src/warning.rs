//! Warnings for the operator.

/// Tells the operator of a risk. A program without a subscriber must not lose the warning.
pub(crate) fn warn(message: &str) {
    #[cfg(feature = "tracing")]
    if tracing::event_enabled!(target: "idgen", tracing::Level::WARN) {
        return tracing::warn!(target: "idgen", "{message}");
    }
    // Unlike `eprintln!`, this does not panic if standard error is closed.
    let line = format!("idgen: {message}\n");
    let _ = std::io::Write::write_all(&mut std::io::stderr(), line.as_bytes());
}
