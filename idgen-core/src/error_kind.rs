//! What a caller can do about an error.

/// The category of an error, which tells the caller how to react.
///
/// The CLI, the server and the language packages all use these categories.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorKind {
    /// An argument or setting is invalid, or the handle is closed. Fix the call.
    Invalid,
    /// The failure may be temporary, so a retry can help.
    Unavailable,
    /// The failure will persist until an operator fixes its cause.
    Refused,
}
