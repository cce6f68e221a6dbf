//! Adds and drops foreign keys. They are added without reading the rows, and validated later without
//! blocking other clients.
//!
//! Before version 18, a partitioned table cannot have a foreign key that is not validated. So each
//! partition gets its own. Once these are valid, the foreign key of the whole table adopts them.

use super::constraints::{constraint_exists, validate};
use super::locks::lock_both;
use super::names::{do_block, execute_for_each};
use super::partitions::{leaves, tree_of};
use super::template::fill;
use super::{Dialect, Postgres};
use crate::Error;
use crate::engine::{Side, Step, Work};
use crate::schema::{Plan, Reference, suffixed};
use crate::session::Session;

/// Whether the server enforces a foreign key. A NOT ENFORCED foreign key cannot be validated.
pub(super) fn is_enforced(reference: &Reference) -> bool {
    !reference.clauses.contains("NOT ENFORCED")
}

/// Records which foreign keys the app has left NOT VALID. Once the migration has begun, a NOT VALID
/// key may instead be one that our own steps have added and not validated yet. So from then on,
/// `NOT_VALID` is only ever cleared.
pub(super) async fn refresh(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    let query = "SELECT convalidated FROM pg_constraint \
        WHERE conrelid = to_regclass(?::text) AND conname::text = ?::text";
    for Reference { table, name, .. } in plan.references.clone().into_iter().filter(is_enforced) {
        let values = [Postgres.table(plan, table).into(), name.as_str().into()];
        let Some(row) = session.row(query, &values).await? else { continue };

        let is_valid = row.integer(0)? == 1;
        let has_begun = plan.fence.is_some();
        if is_valid || !has_begun {
            plan.details.tables[table].foreign_keys[&name].is_not_valid = !is_valid;
        }
    }
    Ok(())
}

/// Whether the migration must validate a foreign key after adding it. One that is NOT ENFORCED, or
/// that the app itself has left NOT VALID, stays unvalidated.
fn needs_validation(plan: &Plan, reference: &Reference) -> bool {
    is_enforced(reference) && !plan.is_not_valid(reference)
}

/// The name of a foreign key on the old side, or of its twin on the new side.
pub(super) fn name_on(plan: &Plan, reference: &Reference, side: Side) -> String {
    match side {
        Side::Old => reference.name.clone(),
        Side::New => plan.twin_name(&reference.name),
    }
}

/// Returns the clause of ALTER TABLE that adds a foreign key or its twin.
fn add_clause(plan: &Plan, reference: &Reference, side: Side) -> String {
    let reference = if side == Side::New { &plan.twin_reference(reference) } else { reference };

    // An action may clear only some of the columns, which it then lists.
    let mut clauses = reference.clauses.clone();
    let cleared = Postgres.quote_all(&reference.cleared);
    if !cleared.is_empty() {
        for action in ["ON DELETE SET NULL", "ON DELETE SET DEFAULT"] {
            clauses = clauses.replace(action, &format!("{action} ({cleared})"));
        }
    }

    let name = Postgres.quote(&reference.name);
    let key = Postgres.foreign_key(plan, reference);
    format!("ADD CONSTRAINT {name} {key}{clauses}")
}

/// Returns SQL that adds a foreign key to a whole partitioned table, with its comment.
fn add_to_partitioned_table(plan: &Plan, reference: &Reference, side: Side) -> String {
    let on = Postgres.table(plan, reference.table);
    let comment =
        plan.details.tables[reference.table].foreign_keys[&reference.name].comment.as_deref();
    format!(
        "ALTER TABLE {on} {add}{not_valid}; COMMENT ON CONSTRAINT {name} ON {on} IS {comment}",
        add = add_clause(plan, reference, side),
        not_valid = if plan.is_not_valid(reference) { " NOT VALID" } else { "" },
        name = Postgres.quote(&name_on(plan, reference, side)),
        comment = comment.map_or("NULL".into(), |comment| Postgres.literal(comment))
    )
}

/// Returns a query that yields the foreign key of the partition `leaf`.
fn key_of_partition(name: &str) -> String {
    let name = Postgres.literal(name);
    format!(
        "SELECT FROM pg_constraint WHERE conrelid = leaf AND conname = {name} AND conparentid = 0"
    )
}

/// Returns SQL that adds a foreign key. The steps from `validation_steps` must follow.
pub(super) fn add_reference(plan: &Plan, reference: &Reference, side: Side) -> String {
    let clause = format!("{} NOT VALID", add_clause(plan, reference, side));
    if !plan.is_partitioned(reference.table) {
        return format!("ALTER TABLE {} {clause}", Postgres.table(plan, reference.table));
    }

    let whole = add_to_partitioned_table(plan, reference, side);
    let leaves = leaves(plan, reference.table);
    if !needs_validation(plan, reference) {
        return whole;
    }
    do_block(&fill(
        include_str!("sql/add_reference_to_partitions.sql"),
        &[
            ("leaves", &leaves),
            ("key_of_partition", &key_of_partition(&name_on(plan, reference, side))),
            ("clause_literal", &Postgres.literal(&clause)),
            ("add_to_whole", &whole),
        ],
    ))
}

/// The steps that validate a foreign key. On a partitioned table they end by adding it to the whole
/// table, and by running the statement `then`.
pub(super) fn validation_steps(
    plan: &Plan,
    reference: &Reference,
    side: Side,
    then: Option<String>,
) -> Vec<Step> {
    let table = reference.table;
    let name = name_on(plan, reference, side);
    if !needs_validation(plan, reference) {
        return Vec::new();
    }
    if !plan.is_partitioned(table) {
        return vec![validate(plan, table, &name)];
    }

    let query = format!(
        "SELECT format('ALTER TABLE %s VALIDATE CONSTRAINT %I', leaf, {name}) FROM {leaves} \
         WHERE EXISTS ({key} AND NOT convalidated) ORDER BY leaf",
        name = Postgres.literal(&name),
        leaves = leaves(plan, table),
        key = key_of_partition(&name)
    );

    let mut sql = lock_both(plan, reference);
    sql.push(add_to_partitioned_table(plan, reference, side));
    sql.extend(then);

    let steps = [
        Step::generated(format!("validate {name} on each partition"), &query)
            .on([table])
            .doing(Work::Read),
        Step::exclusive(format!("add {name} to the whole table"), sql).on(reference.tables()),
    ];
    steps.map(|step| step.unless(constraint_exists(plan, table, &name, ""))).into()
}

pub(super) fn drop_reference(plan: &Plan, reference: &Reference, side: Side) -> String {
    drop_named(plan, reference.table, &name_on(plan, reference, side))
}

/// Returns SQL that drops a foreign key, and those that the partitions have in its place.
pub(super) fn drop_named(plan: &Plan, table: usize, name: &str) -> String {
    let on = Postgres.table(plan, table);
    let quoted = Postgres.quote(name);
    let whole = format!("ALTER TABLE {on} DROP CONSTRAINT IF EXISTS {quoted}");
    if !plan.is_partitioned(table) {
        return whole;
    }

    let partitions_with_key = format!(
        "SELECT leaf FROM {leaves} WHERE EXISTS ({key})",
        leaves = leaves(plan, table),
        key = key_of_partition(name)
    );
    let drop =
        format!("format('ALTER TABLE %s DROP CONSTRAINT %I', it.leaf, {})", Postgres.literal(name));
    format!("{whole}; {}", execute_for_each(&partitions_with_key, &drop))
}

/// Returns a WITH clause for the table `family`. It lists a twin, and the constraints that the server
/// derives from it for each referring and each referenced partition.
pub(super) fn family(plan: &Plan, reference: &Reference) -> String {
    format!(
        "WITH RECURSIVE family (member) AS (SELECT oid FROM pg_constraint WHERE conrelid IN {tree} AND conname = {twin} \
         UNION SELECT oid FROM pg_constraint JOIN family ON conparentid = member)",
        tree = tree_of(plan, reference.table),
        twin = Postgres.literal(&plan.twin_name(&reference.name))
    )
}

/// Returns SQL that gives a twin the name of its dropped original. Errors and ORMs also name the
/// derived constraints, so those get the names that the server would give them.
pub(super) fn rename_twin(plan: &Plan, reference: &Reference) -> String {
    let old = &reference.name;
    let new = plan.twin_name(&reference.name);
    if !reference.tables().iter().any(|table| plan.is_partitioned(*table)) {
        let on = Postgres.table(plan, reference.table);
        let old = Postgres.quote(old);
        let new = Postgres.quote(&new);
        return format!("ALTER TABLE {on} RENAME CONSTRAINT {new} TO {old}");
    }

    // The server names a derived constraint with a stem and the first free number. Before version
    // 18, the stem is `table_columns_fkey`, and the number may be left out. Since then, it is the
    // parent's name with `_`, and the numbers begin at 1.
    let table = &plan.tables[reference.table].name;
    let usual = format!("{table}_{}_fkey", reference.columns.join("_"));

    // `suffixed` shortens a name so that it fits with the suffix. Adding four digits and taking
    // them off again thus leaves room for the number.
    let stem_literal = |name: &str| {
        Postgres.literal(suffixed(name, "_0000").strip_suffix("_0000").unwrap_or(name))
    };

    let members = format!(
        "{family} SELECT conrelid, conname, CASE WHEN conname = {new} THEN {original} \
         WHEN current_setting('server_version_num')::int < 180000 THEN {usual_stem} ELSE {original_stem} || '_' END AS stem, \
         (conname <> {new} AND current_setting('server_version_num')::int >= 180000)::int AS first \
         FROM pg_constraint JOIN family ON oid = member ORDER BY conname <> {new}, oid",
        family = family(plan, reference),
        original = Postgres.literal(old),
        usual_stem = stem_literal(&usual),
        original_stem = stem_literal(old),
        new = Postgres.literal(&new)
    );

    let rename = "(SELECT format('ALTER TABLE %s RENAME CONSTRAINT %I TO %I', it.conrelid::regclass, it.conname, free) \
        FROM generate_series(it.first, (SELECT count(*) FROM pg_constraint WHERE conrelid = it.conrelid)) AS n, \
        concat(it.stem, nullif(n, 0)) AS free \
        WHERE NOT EXISTS (SELECT FROM pg_constraint WHERE conrelid = it.conrelid AND conname = free) ORDER BY n LIMIT 1)";
    execute_for_each(&members, rename)
}
