//! Adds NOT NULL to the new columns, and keeps the comments of constraints. A constraint is added
//! without reading the rows, and validated later without blocking other clients.

use super::names::{do_block, execute_for_each, literals, table_literal};
use super::partitions::tree_of;
use super::template::fill;
use super::{Dialect, Postgres};
use crate::engine::{Side, Step, Work};
use crate::schema::{Carrier, Plan, suffixed};

/// A query that yields 1 if the table has this constraint. `and` is appended to its WHERE clause.
pub(super) fn constraint_exists(plan: &Plan, table: usize, name: &str, and: &str) -> String {
    format!(
        "SELECT 1 FROM pg_constraint WHERE conrelid = {table}::regclass AND conname = {name} {and}",
        table = table_literal(plan, table),
        name = Postgres.literal(name)
    )
}

/// A foreign key or a primary key that the swap creates again.
struct Replaced {
    /// A position in `plan.tables`.
    table: usize,
    /// The name before the swap.
    old: String,
    /// The name after it.
    twin: String,
}

/// Lists the constraints that the swap recreates. The foreign keys of partitioned tables are left
/// out, because the plan keeps their comments.
fn replaced_constraints(plan: &Plan) -> impl Iterator<Item = Replaced> {
    let references = plan.references.iter().filter(|key| !plan.is_partitioned(key.table));
    let references = references.map(|key| Replaced {
        table: key.table,
        old: key.name.clone(),
        twin: plan.twin_name(&key.name),
    });
    let primaries = plan.primaries().map(|key| Replaced {
        table: key.table,
        old: key.name.clone(),
        twin: key.name.clone(),
    });
    references.chain(primaries)
}

/// Returns statements that save the constraints' comments, which would be lost when the constraints
/// are recreated. Each comment is stored in a custom setting (`set_config`) that lasts until the
/// transaction ends.
pub(super) fn save_comments(plan: &Plan) -> Vec<String> {
    let numbered = replaced_constraints(plan).enumerate();

    // Both the original and its twin may exist. NULL sorts last, so the ORDER BY picks one that has
    // a comment.
    let statements = numbered.map(|(number, Replaced { table, old, twin })| {
        format!(
            "SELECT set_config('idgen_migrate.comment_{number}', coalesce((SELECT obj_description(oid, 'pg_constraint') \
             FROM pg_constraint WHERE conrelid = {table}::regclass AND conname IN ({old}, {twin}) \
             ORDER BY obj_description(oid, 'pg_constraint') LIMIT 1), ''), true)",
            table = table_literal(plan, table),
            old = Postgres.literal(&old),
            twin = Postgres.literal(&twin)
        )
    });
    statements.collect()
}

/// Returns statements that put the saved comments back on the constraints of this side.
pub(super) fn restore_comments(plan: &Plan, side: Side) -> Vec<String> {
    let numbered = replaced_constraints(plan).enumerate();
    let statements = numbered.map(|(number, Replaced { table, old, twin })| {
        let name = if side == Side::New { twin } else { old };
        do_block(&format!(
            "BEGIN IF current_setting('idgen_migrate.comment_{number}') <> '' THEN \
             EXECUTE format('COMMENT ON CONSTRAINT %I ON %s IS %L', {name}, {table}, current_setting('idgen_migrate.comment_{number}')); \
             END IF; END",
            name = Postgres.literal(&name),
            table = table_literal(plan, table)
        ))
    });
    statements.collect()
}

/// Returns the step that validates a constraint, unless it is valid or the app has dropped it.
pub(super) fn validate(plan: &Plan, table: usize, name: &str) -> Step {
    let sql = format!(
        "ALTER TABLE {} VALIDATE CONSTRAINT {}",
        Postgres.table(plan, table),
        Postgres.quote(name)
    );
    Step::online(format!("validate {name}"), vec![sql])
        .on([table])
        .doing(Work::Read)
        .only_if(&constraint_exists(plan, table, name, "AND NOT convalidated"))
}

/// The name of the temporary CHECK constraint that forbids NULL in a new column. The constraint is
/// dropped once the column itself is NOT NULL.
pub(super) fn check_name(carrier: &Carrier) -> String {
    suffixed(&format!("idgen_migrate_{}", carrier.new), "")
}

/// Returns the steps that make a new column NOT NULL. SET NOT NULL would read all rows under its
/// lock, unless a valid check already proves that none is NULL. So such a check comes first.
pub(super) fn set_not_null(plan: &Plan, carrier: &Carrier) -> [Step; 3] {
    let table = Postgres.table(plan, carrier.table);
    let new = Postgres.quote(&carrier.new);
    let name = check_name(carrier);
    let quoted = Postgres.quote(&name);
    let [on, _, column] = literals(plan, carrier);

    let is_set = format!(
        "SELECT 1 WHERE EXISTS (SELECT FROM pg_attribute WHERE attrelid = {on}::regclass AND attname = {column} AND attnotnull)"
    );
    let exists = |and| constraint_exists(plan, carrier.table, &name, and);
    let column = format!("{}.{}", plan.tables[carrier.table].name, carrier.new);

    let add =
        format!("ALTER TABLE {table} ADD CONSTRAINT {quoted} CHECK ({new} IS NOT NULL) NOT VALID");
    let validate = format!("ALTER TABLE {table} VALIDATE CONSTRAINT {quoted}");
    let set = vec![
        format!("ALTER TABLE {table} ALTER COLUMN {new} SET NOT NULL"),
        format!("ALTER TABLE {table} DROP CONSTRAINT IF EXISTS {quoted}"),
    ];

    let steps = [
        Step::exclusive(format!("refuse NULL in {column} from now on"), vec![add])
            .unless(format!("{is_set} OR EXISTS ({})", exists(""))),
        Step::online(format!("check that no row has NULL in {column}"), vec![validate])
            .doing(Work::Read)
            .unless(format!("{is_set} OR EXISTS ({})", exists("AND convalidated"))),
        Step::exclusive(format!("make {column} NOT NULL"), set)
            .unless(format!("{is_set} AND NOT EXISTS ({})", exists(""))),
    ];
    steps.map(|step| step.on([carrier.table]))
}

/// Returns SQL that allows NULL in a column. In PostgreSQL 18, a partition can have a NOT NULL
/// constraint of its own, which outlasts that of the whole table.
fn drop_not_null(plan: &Plan, table: usize, column: &str) -> String {
    let on = Postgres.table(plan, table);
    let clause = format!("ALTER COLUMN {} DROP NOT NULL", Postgres.quote(column));
    if !plan.is_partitioned(table) {
        return format!("ALTER TABLE {on} {clause}");
    }

    let parts =
        format!("SELECT relid FROM pg_partition_tree({}) ORDER BY level", Postgres.literal(&on));
    execute_for_each(
        &parts,
        &format!("format('ALTER TABLE %s %s', it.relid, {})", Postgres.literal(&clause)),
    )
}

/// Undoes `set_not_null`, however far it got.
pub(super) fn allow_null(plan: &Plan, carrier: &Carrier) -> Step {
    let on = Postgres.table(plan, carrier.table);
    let check = Postgres.quote(&check_name(carrier));
    let sql = vec![
        drop_not_null(plan, carrier.table, &carrier.new),
        format!("ALTER TABLE {on} DROP CONSTRAINT IF EXISTS {check}"),
    ];
    let title = format!("allow NULL in {}.{} again", plan.tables[carrier.table].name, carrier.new);
    Step::exclusive(title, sql).on([carrier.table])
}

/// Returns SQL for the name of the NOT NULL constraint of a column. It is NULL before PostgreSQL 18,
/// which has introduced these names.
fn not_null_name(plan: &Plan, carrier: &Carrier, side: Side) -> String {
    format!(
        "(SELECT conname::text FROM pg_constraint JOIN pg_attribute ON attrelid = conrelid AND attnum = conkey[1] \
         WHERE contype = 'n' AND conrelid = {table}::regclass AND attname = {column})",
        table = table_literal(plan, carrier.table),
        column = Postgres.literal(side.column(carrier))
    )
}

/// Returns SQL that saves the name of the NOT NULL constraint of `plan.carriers[number]`'s old column,
/// until the transaction ends. It also copies the constraint's comment to the new column's constraint.
pub(super) fn keep_not_null_name(plan: &Plan, number: usize) -> String {
    let carrier = &plan.carriers[number];
    do_block(&fill(
        include_str!("sql/keep_not_null_name.sql"),
        &[
            ("old_constraint", &not_null_name(plan, carrier, Side::Old)),
            ("new_constraint", &not_null_name(plan, carrier, Side::New)),
            ("table_literal", &table_literal(plan, carrier.table)),
            ("number", &number.to_string()),
        ],
    ))
}

/// Returns SQL that names the NOT NULL constraint of a new column, which now has the name of `side`.
///
/// The constraint gets the name that `keep_not_null_name` has saved. Without one, a name that the server
/// has derived from the new column is derived from the old one instead. The server can rename the
/// constraint only if every partition uses the same name.
pub(super) fn rename_not_null(plan: &Plan, number: usize, side: Side) -> String {
    let carrier = &plan.carriers[number];
    let table = &plan.tables[carrier.table].name;
    let derived_from = |column: &str| Postgres.literal(&format!("{table}_{column}_not_null"));

    do_block(&fill(
        include_str!("sql/rename_not_null.sql"),
        &[
            ("present_name", &not_null_name(plan, carrier, side)),
            ("derived_from_old", &derived_from(&carrier.column.name)),
            ("derived_from_new", &derived_from(&carrier.new)),
            ("table_literal", &table_literal(plan, carrier.table)),
            ("tree", &tree_of(plan, carrier.table)),
            ("number", &number.to_string()),
        ],
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::example;

    #[test]
    fn two_columns_with_long_names_have_two_checks() {
        let mut carrier = example().carriers[0].clone();
        let mut names = Vec::new();
        for end in ["one", "two"] {
            carrier.new = suffixed(&format!("{}{end}", "a".repeat(60)), "_new");
            names.push(check_name(&carrier));
        }
        // The server would truncate longer names, which would make these two names equal.
        assert!(names.iter().all(|name| name.len() <= 63), "{names:?}");
        assert_ne!(names[0], names[1]);
    }
}
