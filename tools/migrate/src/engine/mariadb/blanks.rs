//! Lets an INSERT omit a NOT NULL column of ids, so that a trigger can fill it in.
//!
//! MariaDB has a problem with an `INSERT … SELECT` that omits a NOT NULL column without a
//! default. It refuses the statement before any trigger can fill the column. With `INSERT IGNORE`,
//! it writes 0 to the column instead.
//!
//! So while triggers fill such a column, we give it a placeholder default, called a *blank*. A
//! trigger that sees the blank knows that the column was left out. It replaces the blank with NULL
//! before it does anything else.
//!
//! **Invariant:** a column has its blank only while the table has triggers that recognize the
//! blank.

use super::alter::{INSTANT, brief_step};
use super::lookup::has_column;
use super::{Dialect, MariaDb, is_unsigned};
use crate::engine::Step;
use crate::engine::conditions::Stage;
use crate::engine::numbers::Numbers;
use crate::schema::{Carrier, Column, Kind, Plan, ROOT};

/// The default that marks a new id as left out. No scheme generates this value.
pub(super) fn for_new_id(plan: &Plan) -> String {
    if plan.target.is_uuid() { format!("x'{}'", "00".repeat(16)) } else { "-1".into() }
}

/// Returns the blank for an old id column: the default that means "left out". Returns `None` if the
/// column needs no blank. We never use 0 as the blank, because some schemas have a real row with
/// id 0.
fn for_old_id(column: &Column) -> Option<String> {
    if column.nullable || column.default.is_some() {
        return None;
    }

    let greatest = MariaDb.greatest(column);

    // Choose a value that is unlikely to be an id, such as the far end of an integer's range.
    Some(match column.kind {
        Kind::Integer if is_unsigned(&column.sql_type) => greatest.to_string(),
        Kind::Integer => (-greatest - 1).to_string(),
        Kind::Uuid => "'ffffffff-ffff-ffff-ffff-ffffffffffff'".into(),
        Kind::Bytes => format!("x'{}'", "7f".repeat(16)),
        Kind::Text => "''".into(),
        Kind::Time | Kind::Other => return None,
    })
}

/// Whether `column`, the old or the new column of a carrier, has a blank as its default, rather
/// than a default that the app or the operator has set.
pub(super) fn is_default_of(plan: &Plan, carrier: &Carrier, column: &Column) -> bool {
    if column.name == carrier.new {
        // This property holds the clauses that the operator has added to the column.
        let added =
            plan.mariadb.tables[carrier.table].columns[&carrier.new].added_clauses.as_deref();
        return !added.is_some_and(|added| added.starts_with(" DEFAULT "));
    }

    let blank = for_old_id(&Column { nullable: false, ..carrier.column.clone() });
    // The catalog does not show the exact bytes of a binary default.
    blank.is_some_and(|blank| column.kind == Kind::Bytes || column.default.as_ref() == Some(&blank))
}

/// Returns the first statements of a table's insert trigger. They replace blanks (the defaults that
/// mean "left out") with NULL.
///
/// An existing row might have the blank as its real old id, for example the empty string. An INSERT
/// must still be able to refer to that row. So the SQL looks for the row before it treats an old id
/// as left out.
pub(super) fn replace_with_null(plan: &Plan, table: usize, stage: Stage) -> String {
    let mut sql = String::new();
    for carrier in plan.carriers_of(table).filter(|carrier| !carrier.column.nullable) {
        let old = MariaDb.quote(&carrier.column.name);
        let new = MariaDb.quote(&carrier.new);
        sql +=
            &format!("IF NEW.{new} = {} THEN SET NEW.{new} = NULL;\nEND IF;\n", for_new_id(plan));

        let Some(blank) = for_old_id(&carrier.column) else { continue };
        let is_left_out = if carrier != plan.key() {
            let root = MariaDb.table(plan, ROOT);
            let key = MariaDb.quote(&plan.key().column.name);
            format!(
                "NEW.{new} IS NOT NULL OR NOT EXISTS (SELECT 1 FROM {root} r WHERE r.{key} = NEW.{old})"
            )
        } else if stage == Stage::Swapped {
            format!(
                "NOT EXISTS (SELECT 1 FROM {} r WHERE r.{old} = NEW.{old} AND r.{new} = coalesce(NEW.{new}, r.{new}))",
                MariaDb.table(plan, ROOT)
            )
        } else {
            // Before the swap, the old key has no blank.
            continue;
        };
        sql += &format!(
            "IF NEW.{old} = {blank} THEN IF {is_left_out} THEN SET NEW.{old} = NULL;\nEND IF;\nEND IF;\n"
        );
    }
    sql
}

/// Returns the steps that give each old column its blank (the default that means "left out").
pub(super) fn set_on_old_columns(plan: &Plan, carriers: &[Carrier]) -> Vec<Step> {
    let step = |carrier: &Carrier| {
        Some(set(plan, carrier.table, &carrier.column.name, &for_old_id(&carrier.column)?))
    };
    carriers.iter().filter_map(step).collect()
}

/// Returns the steps that give each NOT NULL new column its blank.
pub(super) fn set_on_new_columns(plan: &Plan) -> Vec<Step> {
    let carriers = plan.carriers.iter().filter(|carrier| !carrier.column.nullable);
    carriers.map(|carrier| set(plan, carrier.table, &carrier.new, &for_new_id(plan))).collect()
}

fn set(plan: &Plan, table: usize, column: &str, blank: &str) -> Step {
    let name = &plan.tables[table].name;
    let change = [format!("ALTER {} SET DEFAULT {blank}", MariaDb.quote(column)), INSTANT.into()];
    let title = format!("let INSERT leave out {name}.{column}");
    let done = format!("{} AND column_default IS NOT NULL", has_column(name, column));
    brief_step(plan, table, title, &change).unless(done)
}

/// Removes the defaults that mean "left out" from old columns. A default of the app stays.
pub(super) fn drop_from_old_columns(plan: &Plan, carriers: &[Carrier]) -> Vec<Step> {
    carriers.iter().filter_map(|carrier| drop_blank(plan, carrier)).collect()
}

fn drop_blank(plan: &Plan, Carrier { table, column, .. }: &Carrier) -> Option<Step> {
    let blank = for_old_id(column)?;
    let table_name = &plan.tables[*table].name;
    let change = [format!("ALTER {} DROP DEFAULT", MariaDb.quote(&column.name)), INSTANT.into()];
    let title = format!("require {table_name}.{} in INSERT again", column.name);
    let step = brief_step(plan, *table, title, &change);

    // The catalog does not show the exact bytes of a binary default, so it cannot be compared.
    if column.kind == Kind::Bytes {
        return Some(step);
    }

    // MariaDB shows a default as SQL, and MySQL as its value.
    let as_sql = MariaDb.literal(&blank);
    let as_value = MariaDb.literal(blank.trim_matches('\''));
    let exists = has_column(table_name, &column.name);
    Some(step.only_if(&format!("{exists} AND column_default IN ({as_sql}, {as_value})")))
}
