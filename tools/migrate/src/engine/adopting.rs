//! The steps that add a reference or an index to a running migration, which is called *adopting*
//! it.
//!
//! The app may add one after the plan was made. The `Backlog` lists these additions.

use super::step::Step;
use crate::schema::{Backlog, Index, Plan};
use crate::target::Lanes;
use crate::{Error, Phase};

/// The steps that bring a [`Backlog`] to the phase of the rest of its plan. The backfill runs between
/// `expand` and `add_index`.
pub(crate) trait Adopting: Sync {
    /// Whether an index keeps its name through all phases, and its twin takes that name in the last
    /// one. Only then can two migrations change different columns of one index.
    fn keeps_index_names(&self) -> bool;

    /// Returns the steps that add the new columns, with the triggers of `phase`.
    fn expand(
        &self,
        plan: &Plan,
        lanes: &Lanes,
        backlog: &Backlog,
        phase: Phase,
    ) -> Result<Vec<Step>, Error>;

    /// Returns the steps that build one of [`Plan::added_indexes`].
    fn add_index(&self, plan: &Plan, index: &Index) -> Vec<Step>;

    /// Returns the clause of ALTER TABLE that drops the primary key with this name.
    fn drop_primary_key(&self, name: &str) -> String;

    /// Returns the clause of ALTER TABLE that adds this primary key.
    fn add_primary_key(&self, key: &Index) -> String;

    /// Returns the steps that add NOT NULL and the foreign keys. From `swapped` on, they also move
    /// the primary keys.
    fn constrain(
        &self,
        plan: &Plan,
        lanes: &Lanes,
        backlog: &Backlog,
        phase: Phase,
    ) -> Result<Vec<Step>, Error>;
}

impl Plan {
    /// Whether the migration can identify its indexes by name: see [`Adopting::keeps_index_names`].
    pub(crate) fn keeps_index_names(&self) -> bool {
        self.method().adoption_steps().is_some_and(Adopting::keeps_index_names)
    }
}
