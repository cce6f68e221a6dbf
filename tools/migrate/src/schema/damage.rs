//! Decides which commands a damaged property of a stored plan stops.
//!
//! A damaged property must not count as absent. Without its declaration, for example, a polymorphic
//! column would get new ids for the rows of other tables. But the plan still opens, so that apps can
//! follow its phase, and the operator can look at it and roll it back.

use super::{Part, Plan};
use crate::{Error, Phase};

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
