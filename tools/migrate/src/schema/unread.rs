//! The stored properties of a plan that could not be read.

use std::collections::BTreeMap;

/// What a stored plan holds beyond the fields of [`Plan`](super::Plan).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Unread {
    /// The properties that are unknown or damaged. `store/format` writes them back unchanged.
    pub(crate) properties: BTreeMap<String, String>,
    pub(crate) damage: Vec<Damage>,
}

/// A property whose value cannot be parsed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Damage {
    pub(crate) part: Part,
    /// The message, which names the property.
    pub(crate) what: String,
}

/// What a property is needed for. An advance needs all parts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Part {
    /// Telling whether an adoption is unfinished.
    Adoption,
    /// Creating the triggers.
    Triggers,
    /// Finding the columns outside the migration that hold ids.
    Roles,
    /// Restoring the bounds of the key's sequence.
    Sequence,
    /// Building the copies of a widening.
    Copies,
    /// Nothing that a rollback does, or else each command reads the property from the database again.
    Other,
}
