//! The stored properties of a plan that could not be read.
//!
//! A damaged property must not count as absent. Without its declaration, for example, a polymorphic
//! column would get new ids for the rows of other tables. But the plan still opens, so that apps can
//! follow its phase, and the operator can look at it and roll it back.

use std::collections::BTreeMap;

use super::Plan;
use crate::{Error, Phase};

/// What a stored plan holds beyond the fields of [`Plan`].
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

impl Plan {
    /// Fails if any property is damaged.
    pub(crate) fn check_intact(&self) -> Result<(), Error> {
        self.check_parts(|_| true)
    }

    /// Fails if a property of this part is damaged.
    pub(crate) fn check_part(&self, needed: Part) -> Result<(), Error> {
        self.check_parts(|part| part == needed)
    }

    /// Fails if the rollback from this phase needs a damaged property.
    pub(crate) fn check_intact_for_rollback(&self, from: Phase) -> Result<(), Error> {
        self.check_parts(|part| match part {
            Part::Adoption => true,
            Part::Triggers => matches!(from, Phase::Constrained | Phase::Swapped),
            Part::Roles | Part::Sequence => from == Phase::Expanded,
            // The steps that need the copies' definitions check them.
            Part::Copies | Part::Other => false,
        })
    }

    fn check_parts(&self, is_needed: impl Fn(Part) -> bool) -> Result<(), Error> {
        match self.unread.damage.iter().find(|damage| is_needed(damage.part)) {
            Some(damage) => Err(Error::Kept(damage.what.clone())),
            None => Ok(()),
        }
    }
}
