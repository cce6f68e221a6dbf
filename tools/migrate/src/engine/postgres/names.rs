//! Names a migration's triggers, functions and sequences, and writes the SQL that all trigger
//! functions share.

use super::template::fill;
use super::{Dialect, Postgres};
use crate::schema::{Carrier, Plan, suffixed};

/// The name prefix of our triggers that must fire last. A table's triggers fire in the order of
/// their names, so the app's triggers fire before these.
pub(super) const LAST: &str = "zz_idgen_";

/// The name prefix of our AFTER triggers that fill in a row's references. They must fire before the
/// server's own triggers check the foreign keys, so this prefix sorts first.
pub(super) const FIRST: &str = "00_idgen_";

/// Returns an SQL condition that is true if the trigger with the alias `g` belongs to a migration.
pub(super) fn is_migration_trigger() -> String {
    let ours = [LAST, FIRST].map(|prefix| {
        let length = prefix.len();
        format!("left(g.tgname, {length}) = '{prefix}'")
    });
    format!("({})", ours.join(" OR "))
}

/// The name of the trigger that handles `event` for a column of ids. It contains the migration's
/// name, so it differs from the trigger names of all other migrations.
pub(super) fn trigger_name(plan: &Plan, carrier: usize, event: &str) -> String {
    suffixed(&format!("{LAST}{}", plan.name), &format!("_{carrier:02}_{event}"))
}

/// The name of the AFTER trigger that fills in a reference's missing id, old or new, once the
/// referenced row exists.
pub(super) fn settling_trigger(plan: &Plan, carrier: usize) -> String {
    suffixed(&format!("{FIRST}{}", plan.name), &format!("_{carrier:02}"))
}

/// The name of the trigger function for a column of ids.
pub(super) fn function_name(plan: &Plan, carrier: usize) -> String {
    object_name(plan, &format!("_{carrier:02}"))
}

/// The name of the function that the `settling_trigger` calls.
pub(super) fn settling_function(plan: &Plan, carrier: usize) -> String {
    object_name(plan, &format!("_{carrier:02}_settle"))
}

/// The name of the function from which triggers get their next new id.
pub(super) fn next_function(plan: &Plan) -> String {
    object_name(plan, "_next")
}

/// The name of the function that records rows whose key or time of creation has changed.
pub(super) fn edited_function(plan: &Plan) -> String {
    object_name(plan, "_edited")
}

/// The name of the triggers' id counter. It stores the tick and sequence number of their last id as
/// one integer.
pub(super) fn positions(plan: &Plan) -> String {
    object_name(plan, "_position")
}

/// The name of the function that makes the new id of a row that is inserted through a view.
pub(super) fn view_function(plan: &Plan) -> String {
    object_name(plan, "_view_next")
}

/// Like `positions`, for the `view_function`.
pub(super) fn view_positions(plan: &Plan) -> String {
    object_name(plan, "_view_position")
}

/// The name of the sequence from which triggers generate old ids, if the key has no default.
pub(super) fn old_ids(plan: &Plan) -> String {
    object_name(plan, "_old")
}

/// Returns the qualified name of one of this migration's functions or sequences.
pub(super) fn object_name(plan: &Plan, suffix: &str) -> String {
    Postgres.own_name(&suffixed(&plan.name, suffix))
}

/// Returns SQL that creates a trigger function.
///
/// The function runs with the privileges of the role that runs the migration, so clients must not
/// be able to inject code. Its search path is therefore fixed: an unqualified call always resolves
/// to a built-in function.
pub(super) fn create_function(function: &str, declarations: &str, body: &str) -> String {
    let body = dollar_quoted(&format!("{declarations}BEGIN\n{body}    RETURN NEW;\nEND"));
    format!(
        "CREATE OR REPLACE FUNCTION {function}() RETURNS trigger LANGUAGE plpgsql \
         SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS {body}"
    )
}

/// Returns the quoted name of `plan.tables[table]` as a literal, which can be cast to `regclass`.
pub(super) fn table_literal(plan: &Plan, table: usize) -> String {
    Postgres.literal(&Postgres.table(plan, table))
}

/// Returns the names of a column's table, of the old column and of the new one, as literals.
pub(super) fn literals(plan: &Plan, Carrier { table, column, new }: &Carrier) -> [String; 3] {
    [table_literal(plan, *table), Postgres.literal(&column.name), Postgres.literal(new)]
}

/// Wraps PL/pgSQL code in a `DO` statement.
pub(super) fn do_block(code: &str) -> String {
    format!("DO {}", dollar_quoted(code))
}

/// Returns a `DO` statement from a template whose placeholders are the [`literals`] of a column.
pub(super) fn column_block(template: &str, plan: &Plan, carrier: &Carrier) -> String {
    let [table, old, new] = literals(plan, carrier);
    do_block(&fill(
        template,
        &[("table_literal", &table), ("old_literal", &old), ("new_literal", &new)],
    ))
}

/// Returns SQL that runs `statement`, an expression of text, for each row `it` of `query`.
pub(super) fn execute_for_each(query: &str, statement: &str) -> String {
    do_block(&format!(
        "DECLARE\n    it record;\nBEGIN\n    FOR it IN {query} LOOP\n        EXECUTE {statement};\n    END LOOP;\nEND"
    ))
}

/// Dollar-quotes the code, with a tag that does not occur in it.
pub(super) fn dollar_quoted(code: &str) -> String {
    let mut tag = "$idgen$".to_owned();
    while code.contains(&tag) {
        tag.insert(tag.len() - 1, '_');
    }
    format!("{tag}\n{code}\n{tag}")
}

/// Returns an SQL condition: an update changes a column.
pub(super) fn changed(column: &str) -> String {
    let column = Postgres.quote(column);
    format!("OLD.{column} IS DISTINCT FROM NEW.{column}")
}
