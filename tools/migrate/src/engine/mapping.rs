//! The table that keeps each pair of an old and a new id after the old ids are dropped.

use super::dialect;
use crate::fnv;
use crate::schema::Plan;

/// The title of the step that fills the table.
pub(super) const TITLE: &str = "keep the mapping from old to new ids";

/// Returns the table's quoted name. The name contains the fence, so a later migration with the same
/// name gets another table.
pub(crate) fn table(plan: &Plan) -> String {
    let plain =
        plan.name.chars().filter(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || *c == '_');
    let mut name: String = plain.take(16).collect();
    if name != plan.name {
        name += &format!("_{:08x}", fnv::hash(plan.name.bytes()) >> 32);
    }
    dialect(plan.engine).own_name(&format!("mapping_{name}_{}", plan.fence.unwrap_or(0)))
}

/// Returns SQL that selects the table's rows from the migrated table. `cast` follows the old id.
pub(super) fn select(plan: &Plan, cast: &str) -> String {
    let sql = dialect(plan.engine);
    let (old, new) = (sql.quote(&plan.key().column.name), sql.quote(&plan.key().new));
    format!(
        "SELECT {old}{cast} AS old_id, {new} AS new_id FROM {} WHERE {old} IS NOT NULL",
        sql.table(plan, 0)
    )
}

/// Returns SQL that reads all pairs as text.
pub(crate) fn pairs(plan: &Plan) -> String {
    let sql = dialect(plan.engine);
    let old = sql.read("old_id", plan.key().column.kind);
    let new = sql.read("new_id", sql.new_column(&plan.target, "").kind);
    format!("SELECT {old}, {new} FROM {}", table(plan))
}
