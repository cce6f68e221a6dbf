//! The places in which a store keeps texts, beside its node ids.

/// A set of texts that the server keeps by key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Shelf {
    Sequences,
    /// The fleet's record, and the traces of moves.
    Notes,
}

impl Shelf {
    /// The name on the server. No namespace can have it, because their names contain no dot.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Sequences => "sequences.d",
            Self::Notes => "fleet.d",
        }
    }
}
