//! The tables and columns that the app has dropped or renamed during a widening.
//!
//! A rollback must leave them out of its statements. LOCK TABLES would fail on a missing table, and
//! a trigger that names a missing column would fail every write of the app.

use super::copy;
use crate::schema::Plan;
use crate::schema::mariadb::Drift;

impl Drift {
    /// Whether triggers can still find the copy of each row of this table.
    pub(super) fn can_have_triggers(&self, plan: &Plan, table: usize) -> bool {
        let is_lost = |name: &String| self.lost_columns.contains(&(table, name.clone()));
        !self.gone.contains(&plan.tables[table].name)
            && !self.gone.contains(&copy(plan, table))
            && !plan.tables[table].key.iter().any(|column| is_lost(&column.name))
    }
}
