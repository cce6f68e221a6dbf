//! Finds the partitions of a table, and checks what a migration needs from them.
//!
//! The app may create, attach or drop a partition at any time. So no step names a partition: its
//! SQL lists them when it runs.

use super::names::{do_block, table_literal};
use super::template::fill;
use super::{Dialect, Postgres};
use crate::Error;
use crate::check::DEPENDENTS;
use crate::schema::{Finding, Goal, Plan, ROOT};
use crate::session::Session;

/// Returns a subquery that lists a table or an index, and its partitions of all levels. `name` is
/// quoted and has its schema.
pub(super) fn tree(name: &str) -> String {
    let root = format!("to_regclass({})", Postgres.literal(name));
    format!("(SELECT {root} UNION SELECT relid FROM pg_partition_tree({root}))")
}

/// Returns the `tree` of `plan.tables[table]`.
pub(super) fn tree_of(plan: &Plan, table: usize) -> String {
    tree(&Postgres.table(plan, table))
}

/// Returns a FROM item whose column `leaf` lists the partitions that hold rows.
pub(super) fn leaves(plan: &Plan, table: usize) -> String {
    let root = table_literal(plan, table);
    format!(
        "(SELECT relid AS leaf FROM pg_partition_tree(to_regclass({root})) WHERE isleaf) AS leaves"
    )
}

/// Records which tables are partitioned, the object ids of their current partitions, and the
/// comments of their foreign keys.
pub(super) async fn refresh(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    for table in 0..plan.tables.len() {
        let query = format!(
            "SELECT ARRAY(SELECT leaf::oid FROM {})::text FROM pg_partitioned_table \
             WHERE partrelid = to_regclass(?::text)",
            leaves(plan, table)
        );
        let leaf_oids = session.text(&query, &[Postgres.table(plan, table).into()]).await?;
        plan.details.tables[table].partitions = leaf_oids;
    }

    let comment = "SELECT obj_description(oid, 'pg_constraint') FROM pg_constraint \
        WHERE conrelid = to_regclass(?::text) AND conname::text IN (?::text, ?::text) ORDER BY 1";
    let mut references = plan.references.clone();
    references.retain(|reference| plan.is_partitioned(reference.table));
    for reference in references {
        let table = reference.table;
        let name = &reference.name;
        let values = [Postgres.table(plan, table), name.clone(), plan.twin_name(name)];
        // While a foreign key is being recreated, only the plan has its comment.
        if let Some(row) = session.row(comment, &values.map(Into::into)).await? {
            plan.details.tables[table].foreign_keys[name].comment = row.optional(0);
        }
    }
    Ok(())
}

/// Adds a finding if no index of a partitioned table begins with its migrated key.
pub(super) fn inspect(plan: &mut Plan) {
    let key = &plan.key().column.name;
    let is_indexed = plan.indexes.iter().any(|index| {
        let shape = plan.shape(ROOT, &index.name);
        let is_partial = shape.is_some_and(|shape| shape.contains(" WHERE "));
        index.table == ROOT && index.columns[0] == *key && !is_partial
    });

    if plan.is_partitioned(ROOT) && !is_indexed {
        let what = format!(
            "no index of {} begins with {key}, so the triggers would read the whole table for each \
             reference: create an index on {key} first",
            plan.root().name
        );
        plan.findings.push(Finding::stop(DEPENDENTS, what));
    }
}

/// Returns statements that fail if a partition has arrived since the plan's last refresh, and lacks
/// new ids. No trigger has seen the rows of an attached partition. The caller must hold all locks.
pub(super) fn check_latecomers(plan: &Plan) -> Vec<String> {
    let mut sql = Vec::new();
    for carrier in plan.carriers.iter().filter(|carrier| plan.has_old_ids(carrier.table)) {
        let Some(earlier_partitions) = plan.details.tables[carrier.table].partitions.as_deref()
        else {
            continue;
        };
        let old = Postgres.quote(&carrier.column.name);
        let new = Postgres.quote(&carrier.new);
        let lacks = match plan.goal() {
            Goal::NewIds => format!("{new} IS NULL AND {old} IS NOT NULL"),
            Goal::Widening => format!("{new} IS DISTINCT FROM {old}"),
        };

        let code = fill(
            include_str!("sql/check_latecomers.sql"),
            &[
                ("leaves", &leaves(plan, carrier.table)),
                ("known_oids", &Postgres.literal(earlier_partitions)),
                ("lacks_literal", &Postgres.literal(&lacks)),
            ],
        );
        sql.push(do_block(&code));
    }
    sql
}
