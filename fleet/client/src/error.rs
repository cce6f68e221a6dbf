//! The errors of the client.

/// Why the client has no id or number. No error contains the token.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// An address or a setting cannot be used.
    #[error("{0}")]
    Setting(String),
    /// No server can serve the request, and a retry does not help until the operator changes
    /// something, such as the token. The fields describe the first server's refusal. Each of the
    /// other servers either refused too, or issues ids of a different scheme.
    #[error("{server} refused the request with status {status}: {message}")]
    #[non_exhaustive]
    Refused {
        /// The address of the first server.
        server: String,
        /// The HTTP status.
        status: u16,
        /// The server's name for the error; empty if the answer had none.
        code: String,
        /// The server's explanation, with control characters escaped.
        message: String,
    },
    /// The namespace and the program's scheme type differ in layout, epoch or tick length.
    #[error(
        "{server} issues ids with {served}, but the program expects {expected}; use the scheme \
         that belongs to the namespace"
    )]
    #[non_exhaustive]
    OtherScheme {
        /// The address of the first server.
        server: String,
        /// The name of the setting that differs and its value on the server, such as
        /// `tick_nanos 1000000`.
        served: String,
        /// The name of the same setting and the value that the program expects.
        expected: String,
    },
    /// A server has the same node id as the fallback generator, so both could issue the same ids.
    #[error("a server and the fallback both have node id {0}; give both the same store")]
    SharedNodeId(u64),
    /// The store granted no node id to the fallback.
    #[error("cannot lease a node id for the fallback: {0}")]
    Lease(String),
    /// No batch came within the wait limit. The text has the last failure of each server. A later
    /// call may succeed.
    #[error("no server delivered a batch: {0}")]
    Unavailable(String),
}

impl Error {
    /// Whether the servers were unavailable, so that a later call may succeed without any change.
    #[must_use]
    pub const fn is_temporary(&self) -> bool {
        matches!(self, Self::Unavailable(_))
    }
}

/// Shortens a text from a server and escapes its control characters, so that it is safe to write to
/// a log or a terminal.
pub(crate) fn printable(text: &str) -> String {
    let mut shown = String::new();
    for character in text.trim().chars().take(400) {
        match character {
            '"' | '\'' | '\\' => shown.push(character),
            _ => shown.extend(character.escape_debug()),
        }
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_from_a_server_cannot_control_a_terminal_or_fill_a_log() {
        assert_eq!(printable("no \"é\"\n\x1b[2J"), r#"no "é"\n\u{1b}[2J"#);
        assert_eq!(printable(&"x".repeat(9_000)).len(), 400);
    }
}
