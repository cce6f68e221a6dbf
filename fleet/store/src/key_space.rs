//! The key spaces in which a store keeps strings, in addition to its node ids.

/// A set of strings that the server stores by key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum KeySpace {
    Sequences,
    /// The fleet's record, and the traces of moves.
    Notes,
}

impl KeySpace {
    /// The name on the server. No namespace can have it, because their names contain no dot.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Sequences => "sequences.d",
            Self::Notes => "fleet.d",
        }
    }
}
