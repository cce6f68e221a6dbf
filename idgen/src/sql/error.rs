//! Errors from generating SQL scripts.

use idgen_core::Name;
use idgen_core::layout::RangeError;

/// An error from generating an SQL script.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SqlError {
    /// The node id is out of range.
    #[error(transparent)]
    Range(#[from] RangeError),
    /// The scheme has no timestamp.
    #[error("{scheme} ids have no timestamp; use a plain database sequence instead")]
    NoTime {
        /// The name of the scheme.
        scheme: Name,
    },
    /// The layout has fields other than tick, node and sequence, or more than 64 bits.
    #[error(
        "the {scheme} layout is not a 64-bit layout with only tick, node and sequence fields; \
         choose one that is, such as snowflake"
    )]
    NotPositional {
        /// The name of the scheme.
        scheme: Name,
    },
    /// The layout has no tick, or its tick or sequence is split across several fields.
    #[error(
        "the {scheme} layout must have one tick field and at most one sequence field; merge fields \
         of the same kind"
    )]
    Scattered {
        /// The name of the scheme.
        scheme: Name,
    },
    /// The node id or the layout would set the sign bit of an id, or the script's counter would not
    /// fit in a `BIGINT`.
    #[error(
        "{scheme} ids with this node id would be negative as BIGINT; choose a lower node id \
        that no other machine uses"
    )]
    Negative {
        /// The name of the scheme.
        scheme: Name,
    },
    /// The epoch or the tick is finer than a microsecond, which is PostgreSQL's resolution, or the
    /// epoch in microseconds does not fit in a `BIGINT`.
    #[error("the {scheme} scheme has an epoch or a tick finer than PostgreSQL's microseconds")]
    TooFine {
        /// The name of the scheme.
        scheme: Name,
    },
    /// PostgreSQL would reject or truncate a name.
    #[error("'{}' is not a valid SQL name; use 1 to 63 bytes without NUL", name.escape_debug())]
    Identifier {
        /// The name that is invalid.
        name: String,
    },
    /// The scheme does not support spreading.
    #[error(transparent)]
    Spread(idgen_core::generator::BuildError),
    /// The ids do not begin with a timestamp that the SQL time functions can read.
    #[error(
        "{scheme} ids do not begin with a time that SQL can read; choose a scheme such as \
         snowflake, uuid-v7 or ulid"
    )]
    Unsorted {
        /// The name of the scheme.
        scheme: Name,
    },
}
