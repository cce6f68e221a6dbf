//! The table that keeps each pair of an old and a new id after the old ids are dropped.

use serde::Deserialize;

use super::dialect;
use crate::schema::{Plan, ROOT};
use crate::session::Session;
use crate::{Error, fnv};

/// The title of the step that fills the table.
pub(super) const TITLE: &str = "keep the mapping from old to new ids";

/// The title of the step that drops the table in a rollback.
#[cfg(any(feature = "postgres", feature = "mysql"))]
pub(super) const DISCARDING: &str = "drop the mapping of an unfinished last phase";

/// Returns the table's quoted name.
pub(crate) fn table(plan: &Plan) -> String {
    dialect(plan.engine).own_name(&name(plan))
}

/// Returns the table's name without the schema or prefix that `Dialect::own_name` adds. The name
/// contains the fence, so a later migration with the same name gets another table.
pub(super) fn name(plan: &Plan) -> String {
    let plain =
        plan.name.chars().filter(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || *c == '_');
    let mut name: String = plain.take(16).collect();

    // If the name was shortened or filtered, a hash keeps it distinct from similar names.
    if name != plan.name {
        name += &format!("_{:08x}", fnv::hash(plan.name.as_bytes()) >> 32);
    }
    format!("mapping_{name}_{}", plan.fence.unwrap_or(0))
}

/// Returns SQL that selects the table's rows from the migrated table.
pub(crate) fn select(plan: &Plan) -> String {
    let sql = dialect(plan.engine);
    let old = sql.quote(&plan.key().column.name);
    let new = sql.quote(&plan.key().new);
    format!(
        "SELECT {old_id} AS old_id, {new} AS new_id FROM {root} WHERE {old} IS NOT NULL",
        old_id = sql.without_domain(&old, &plan.key().column),
        root = sql.table(plan, ROOT)
    )
}

/// Calls `each` with the old and the new id of every pair, as text.
pub(crate) async fn pairs(
    session: &mut Session,
    plan: &Plan,
    each: &mut (dyn FnMut(String, String) -> Result<(), Error> + Send),
) -> Result<(), Error> {
    #[derive(Deserialize)]
    struct Pair {
        old_id: String,
        new_id: String,
    }

    let sql = dialect(plan.engine);
    let old = sql.read("old_id", plan.key().column.kind);
    let new = sql.read("new_id", sql.new_column(&plan.target, "").kind);
    let query = format!("SELECT {old} AS old_id, {new} AS new_id FROM {}", table(plan));
    session.stream_as(&query, &[], &mut |pair: Pair| each(pair.old_id, pair.new_id)).await
}
