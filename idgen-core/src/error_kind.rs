//! What a caller can do about an error.

/// Whether an error calls for a retry, for an operator, or for another call. The command, the server
/// and the packages for other languages all go by it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorKind {
    /// The call is wrong: an argument or a setting, or the handle is closed.
    Invalid,
    /// A retry may help.
    Unavailable,
    /// An operator must act.
    Refused,
}
