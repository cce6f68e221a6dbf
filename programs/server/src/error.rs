//! Why the server cannot start.

/// Why the server cannot start. The message names the cause and the way out.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub struct Error {
    message: String,
    is_usage: bool,
}

impl Error {
    /// Returns true if the error is caused by a wrong command-line flag, and false if it is caused
    /// by a file, an address or the store.
    #[must_use]
    pub const fn is_usage(&self) -> bool {
        self.is_usage
    }

    pub(crate) fn usage(message: impl ToString) -> Self {
        Self { message: message.to_string(), is_usage: true }
    }

    pub(crate) fn data(message: impl ToString) -> Self {
        Self { message: message.to_string(), is_usage: false }
    }
}
