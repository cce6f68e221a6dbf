//! Describes the triggers that a migration relies on, so that it can detect when one has been
//! dropped or disabled.
//!
//! **Invariant:** a trigger is expected in the mode in which a step has created it, until another
//! step drops it.

#[cfg(any(feature = "mysql", feature = "sqlite"))]
use crate::schema::Plan;

/// Triggers of one table that must exist and fire.
pub(crate) struct Expected {
    /// A position in `plan.tables`.
    pub(crate) table: usize,
    /// The positions in `plan.carriers` of the columns that need these triggers.
    pub(crate) carriers: Vec<usize>,
    /// A query whose column `name` lists the table's triggers, except those that are disabled.
    pub(super) working: String,
    /// One entry per trigger, listing the names that it may have. There can be several, because a
    /// step may replace a trigger with one of another name.
    pub(crate) triggers: Vec<Vec<String>>,
}

impl Expected {
    /// Creates the entry for triggers that handle all of a table's carriers.
    #[cfg(any(feature = "mysql", feature = "sqlite"))]
    pub(super) fn of_table(
        plan: &Plan,
        table: usize,
        working: String,
        triggers: Vec<Vec<String>>,
    ) -> Self {
        let carriers = (0..plan.carriers.len()).filter(|i| plan.carriers[*i].table == table);
        Self { table, carriers: carriers.collect(), working, triggers }
    }
}
