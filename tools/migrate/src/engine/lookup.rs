//! Creates the lookup view, in which an app can translate an old id to its new id. The view has a
//! predictable name, which stays the same when the old ids are dropped.
//!
//! The view reads the migrated table from `verified` on. The last phase points it to the mapping
//! table, before it drops the old ids.
//!
//! **Invariant:** the view never prevents dropping a column or a table, because other
//! programs would not know to drop the view first. PostgreSQL refuses to drop what a view
//! reads directly, so there the view reads a function of the same name.

use super::{Dialect, Step, dialect, mapping};
use crate::check::LOOKUP;
use crate::schema::{Finding, Plan, suffixed};
use crate::session::Session;

/// Returns the view's quoted name.
pub(crate) fn view(plan: &Plan) -> String {
    view_of(dialect(plan.engine), &plan.name)
}

/// Returns the quoted name of the view of the migration with this name.
pub(crate) fn view_of(sql: &dyn Dialect, migration: &str) -> String {
    // Leave room for the prefix that engines without schemas add.
    let prefix = "idgen_migrate_";
    sql.own_name(&suffixed(&format!("{prefix}lookup_{migration}"), "")[prefix.len()..])
}

/// Whether the migration has the view.
pub(crate) fn is_offered(plan: &Plan) -> bool {
    !plan.widens() && !plan.details.lacks_view_rights
}

/// Returns a warning if an earlier migration with this name has left its view.
pub(crate) async fn of_earlier(session: &mut Session, plan: &Plan) -> Option<Finding> {
    let view = view(plan);
    if !is_offered(plan) {
        return None;
    }

    // The query normally fails, because there is no such view. Any other failure costs only this
    // warning.
    session.run(&format!("SELECT 1 FROM {view} LIMIT 0")).await.ok()?;
    Some(Finding::stop(
        LOOKUP,
        format!(
            "an earlier migration has left the view {view}, which the phase verified replaces: if \
         an app still looks up ids there, give this migration another --name"
        ),
    ))
}

/// Returns the statements that let the view read the migrated table.
pub(super) fn point_at_table(plan: &Plan) -> Vec<String> {
    define(plan, &mapping::select(plan))
}

/// Returns the statements that let the view read the mapping.
pub(super) fn point_at_mapping(plan: &Plan) -> Vec<String> {
    define(plan, &format!("SELECT old_id, new_id FROM {}", mapping::table(plan)))
}

/// Returns the statements that create or replace the view, with the rows of `query`.
fn define(plan: &Plan, query: &str) -> Vec<String> {
    if !is_offered(plan) {
        return Vec::new();
    }

    let sql = dialect(plan.engine);
    let view = view(plan);
    match (sql.facts().replace_view, sql.pairs_function(plan, &view, query)) {
        (Some(replace), Some(function)) => {
            vec![function, format!("{replace} {view} AS SELECT old_id, new_id FROM {view}()")]
        }
        (Some(replace), None) => vec![format!("{replace} {view} AS {query}")],
        (None, _) => vec![drop(plan), format!("CREATE VIEW {view} AS {query}")],
    }
}

pub(crate) fn drop(plan: &Plan) -> String {
    let view = view(plan);

    // This only asks whether the engine uses such a function, so the query can be empty.
    match dialect(plan.engine).pairs_function(plan, &view, "") {
        Some(_) => format!("DROP VIEW IF EXISTS {view}; DROP FUNCTION IF EXISTS {view}()"),
        None => format!("DROP VIEW IF EXISTS {view}"),
    }
}

/// Returns the step that creates the view. It replaces that of an earlier migration with this name,
/// whose columns may have other types.
pub(super) fn creating(plan: &Plan) -> Option<Step> {
    let mut sql = [vec![drop(plan)], point_at_table(plan)].concat();
    // On SQLite, `point_at_table` begins with the same DROP.
    sql.dedup();
    step(plan, format!("create {}, which leads from old to new ids", view(plan)), sql)
}

pub(super) fn dropping(plan: &Plan) -> Option<Step> {
    step(plan, format!("drop {}", view(plan)), vec![drop(plan)])
}

fn step(plan: &Plan, title: String, sql: Vec<String>) -> Option<Step> {
    if !is_offered(plan) {
        return None;
    }
    let transaction = dialect(plan.engine).facts().ddl_in_transactions;
    Some(Step { transaction, ..Step::unlocked(title, sql) })
}
