//! Advice on references that an app stores as text, such as Django's `object_id`. They stay outside
//! the migration, and the operator replaces their ids with `idgen migrate repair`.

use super::hint::is_carrier;
use super::sample::is_list;
use crate::check::UNLINKED;
use crate::schema::keys::{DISMISSED, SUBJECT};
use crate::schema::{Catalog, Column, Kind, Plan, Table, full_name};

pub(super) const GUIDE: &str = "docs/guides/migration/references.md#ids-stored-as-text";

pub(super) fn is_text(column: &Column) -> bool {
    // MariaDB's TEXT cannot be a key, so it has no kind of its own.
    column.kind == Kind::Text || (column.kind == Kind::Other && column.sql_type.contains("text "))
}

/// Says how to repair such a column, and what happens until then. It names the command without its
/// arguments, because the command for a polymorphic column needs a type that we may not know.
pub(super) fn advice() -> String {
    format!(
        "replace its ids as soon as the old version has stopped (`idgen migrate repair` prints the SQL \
         for a text column; see {GUIDE}); until then, the next version misses these rows or fails on \
         them, and its deletes leave orphans"
    )
}

/// Warns of each text column that the operator has excluded from the migration.
pub(crate) fn warnings(catalog: &Catalog, plan: &Plan) -> Vec<String> {
    let warning = |(table, column): (&Table, &Column)| {
        format!(
            "{table}.{column} is not migrated: if it refers to {root}, {advice}",
            table = table.name,
            column = column.name,
            root = plan.root().name,
            advice = advice()
        )
    };
    excluded_columns(catalog, plan).into_iter().map(warning).collect()
}

/// Lists the text columns that the operator has excluded from the migration.
pub(super) fn excluded_columns<'a>(
    catalog: &'a Catalog,
    plan: &Plan,
) -> Vec<(&'a Table, &'a Column)> {
    if plan.widens() {
        return Vec::new();
    }

    let excluded = catalog.all_columns().filter(|(table, column)| {
        let holds_one_string = is_text(column) && !is_list(column);
        holds_one_string && !is_carrier(plan, table, column) && is_excluded(plan, table, column)
    });
    excluded.collect()
}

/// Whether the operator has dismissed a column or one of its types, or has accepted it as unlinked.
fn is_excluded(plan: &Plan, table: &Table, column: &Column) -> bool {
    let names = [&table.name, &full_name(table)].map(|table| format!("{table}.{}", column.name));
    let dismissed = DISMISSED.names_in(plan);
    let accepted = SUBJECT.subjects_in(plan, UNLINKED);

    // With a type, the subject is `table.column:type_column=value`, and may be quoted for the shell.
    dismissed.chain(accepted).any(|subject| {
        let (subject, _) = subject.split_once(':').unwrap_or((subject, ""));
        names.iter().any(|name| name == subject.trim_start_matches(['\'', '"']))
    })
}
