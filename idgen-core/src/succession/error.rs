//! The reasons why one layout cannot follow another.

use core::fmt;

use crate::{Name, UnixTime};

/// An error returned when one layout cannot succeed another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum SuccessionError {
    /// The scheme does not have 64-bit ids that begin with their time.
    Unordered {
        /// Name of the scheme.
        scheme: Name,
    },
    /// A number is not an id of the old scheme.
    Foreign {
        /// Name of the old scheme.
        scheme: Name,
        /// The number.
        id: u64,
    },
    /// The first old id has a timestamp at or after the end of the old ids.
    Late {
        /// The first id.
        id: u64,
        /// The end of the old ids.
        end: UnixTime,
    },
    /// The old ids leave no room for one tick of the successor.
    NoRoom,
    /// The successor has no tick at the change, or its ids from then on can equal old ids.
    Overlap {
        /// The time of the change.
        change: UnixTime,
    },
}

impl fmt::Display for SuccessionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unordered { scheme } => write!(
                f,
                "{scheme} ids are not 64-bit ids that begin with their time, which both a \
                 successor and its predecessor must be"
            ),
            Self::Foreign { scheme, id } => {
                write!(f, "{id} is not a {scheme} id; check the id and the layout")
            }
            Self::Late { id, end } => write!(
                f,
                "the first id {id} has a timestamp at or after {end}, when the old ids end; check \
                 the id and the epoch"
            ),
            Self::NoRoom => f.write_str(
                "the old ids leave no room for this layout; use fewer node or sequence bits, or \
                 migrate to wider ids",
            ),
            Self::Overlap { change } => write!(
                f,
                "the new layout has no tick at {change}, or its ids from then on can equal old \
                 ids; restore the planned layout, epoch and changeover time"
            ),
        }
    }
}

impl core::error::Error for SuccessionError {}
