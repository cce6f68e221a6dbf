//! Finds the partitions of a table, and checks what a migration needs from them.
//!
//! The app may create, attach or drop a partition at any time. So no step names a partition: its
//! SQL lists them when it runs.

use super::names::{block, table_literal};
use super::{Dialect, Postgres};
use crate::Error;
use crate::check::DEPENDENTS;
use crate::schema::{Finding, Plan, Property};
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

/// Records which tables are partitioned, and the comments of their foreign keys.
pub(super) async fn refresh(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    for table in 0..plan.tables.len() {
        let query = format!(
            "SELECT ARRAY(SELECT leaf::oid FROM {})::text FROM pg_partitioned_table \
             WHERE partrelid = to_regclass(?::text)",
            leaves(plan, table)
        );
        let row = session.row(&query, &[Postgres.table(plan, table).into()]).await?;
        plan.set_text(Property::Partitioned(table), row.and_then(|row| row.optional(0)));
    }
    let comment = "SELECT obj_description(oid, 'pg_constraint') FROM pg_constraint \
        WHERE conrelid = to_regclass(?::text) AND conname::text IN (?::text, ?::text) ORDER BY 1";
    let mut references = plan.references.clone();
    references.retain(|reference| plan.is_partitioned(reference.table));
    for reference in references {
        let (table, name) = (reference.table, &reference.name);
        let values = [Postgres.table(plan, table), name.clone(), plan.twin_name(name)];
        // While a foreign key is being recreated, only the plan has its comment.
        if let Some(row) = session.row(comment, &values.map(Into::into)).await? {
            plan.set_text(Property::Comment(table, name), row.optional(0));
        }
    }
    Ok(())
}

/// Adds a finding if no index of a partitioned table begins with its migrated key.
pub(super) fn inspect(plan: &mut Plan) {
    let key = &plan.key().column.name;
    let is_indexed = plan.indexes.iter().any(|index| {
        let shape = plan.text_of(Property::Shape(0, &index.name));
        index.table == 0
            && index.columns[0] == *key
            && !shape.is_some_and(|it| it.contains(" WHERE "))
    });
    if plan.is_partitioned(0) && !is_indexed {
        let what = format!(
            "no index of {} begins with {key}, so the triggers would read the whole table for each \
             reference: create an index on {key} first",
            plan.root().name
        );
        plan.findings.push(Finding::stop(DEPENDENTS, what));
    }
}

/// Returns statements that fail if a partition has arrived since the last gate began, and lacks new
/// ids. No trigger has seen the rows of an attached partition. The caller must hold all locks.
pub(super) fn check_latecomers(plan: &Plan) -> Vec<String> {
    let each = plan.carriers.iter().filter(|it| plan.has_old_ids(it.table)).filter_map(|carrier| {
        let known = Postgres.literal(plan.text_of(Property::Partitioned(carrier.table))?);
        let (old, new) = (Postgres.quote(&carrier.column.name), Postgres.quote(&carrier.new));
        let lacks = match plan.widens() {
            true => format!("{new} IS DISTINCT FROM {old}"),
            false => format!("{new} IS NULL AND {old} IS NOT NULL"),
        };
        Some(block(&format!(
            "DECLARE
    late regclass; lacks boolean;
BEGIN
    FOR late IN SELECT leaf FROM {} WHERE leaf::oid <> ALL ({known}::oid[]) LOOP
        EXECUTE format('SELECT EXISTS (SELECT FROM %s WHERE %s)', late, {}) INTO lacks;
        IF lacks THEN
            RAISE EXCEPTION 'the partition % has just been attached, and lacks new ids: advance again', late;
        END IF;
    END LOOP;
END",
            leaves(plan, carrier.table),
            Postgres.literal(&lacks)
        )))
    });
    each.collect()
}
