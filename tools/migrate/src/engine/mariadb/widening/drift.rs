//! The tables and columns that the app has dropped or renamed during a widening.
//!
//! A rollback must leave them out of its statements. LOCK TABLES would fail on a missing table, and
//! a trigger that names a missing column would fail every write of the app.

use serde::{Deserialize, Serialize};

use super::copy;
use crate::schema::Plan;
use crate::schema::property::{Json, Key, Whole};

/// What the app has left of the tables that a widening copies.
pub(super) const REMAINS: Key<Whole, Json<Drift>> = Key::transient("remains");

/// How the tables differ from the plan. The default stands for no difference.
#[derive(Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Drift {
    /// The names of the tables and copies that no longer exist.
    pub(super) gone: Vec<String>,
    /// If a table is gone, the names of all tables that have our triggers. It may have been
    /// renamed.
    pub(super) watched: Vec<String>,
    /// The columns that a table or its copy no longer has, each with its position in `plan.tables`.
    pub(super) lost_columns: Vec<(usize, String)>,
}

impl Drift {
    pub(super) fn of(plan: &Plan) -> Self {
        // `refresh` sets the property, unless nothing is missing.
        plan.json_of(REMAINS).unwrap_or_default()
    }

    /// Whether triggers can still find the copy of each row of this table.
    pub(super) fn can_have_triggers(&self, plan: &Plan, table: usize) -> bool {
        let is_lost = |name: &String| self.lost_columns.contains(&(table, name.clone()));
        !self.gone.contains(&plan.tables[table].name)
            && !self.gone.contains(&copy(plan, table))
            && !plan.tables[table].key.iter().any(|column| is_lost(&column.name))
    }
}
