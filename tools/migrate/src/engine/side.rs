//! Selects the old or the new id column, for code that treats both alike.

use crate::schema::Carrier;

/// One of the two ids of a row or a reference.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Side {
    Old,
    New,
}

impl Side {
    pub(crate) fn other(self) -> Self {
        match self {
            Self::Old => Self::New,
            Self::New => Self::Old,
        }
    }

    /// The name of a carrier's column on this side.
    pub(crate) fn column(self, carrier: &Carrier) -> &str {
        match self {
            Self::Old => &carrier.column.name,
            Self::New => &carrier.new,
        }
    }
}
