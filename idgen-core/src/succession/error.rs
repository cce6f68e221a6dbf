//! The reasons why one layout cannot follow another.

use core::fmt;

use crate::{Name, UnixTime};

/// An error returned when one scheme cannot be the successor of another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum SuccessionError {
    /// The scheme's ids are not 64-bit integers that sort by time. Or the tick has to be resized,
    /// but it is split across fields or has a constant field other than unused bits above it.
    Unordered {
        /// The name of the scheme.
        scheme: Name,
    },
    /// An integer is not a valid id of the old scheme.
    Foreign {
        /// The name of the old scheme.
        scheme: Name,
        /// The integer that was rejected.
        id: u64,
    },
    /// The timestamp of the first old id is not before the time at which the old scheme ends.
    Late {
        /// The first id of the old scheme.
        id: u64,
        /// The time at which the old scheme stops issuing ids.
        end: UnixTime,
    },
    /// The old ids leave too little of the 64-bit range for the successor, or the successor's
    /// adjusted epoch would be out of range.
    NoRoom,
    /// The changeover time is outside the successor's time range, or the successor's ids from then
    /// on could collide with old ids.
    Overlap {
        /// The requested changeover time.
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
