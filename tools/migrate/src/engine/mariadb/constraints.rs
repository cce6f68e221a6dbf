//! Adds NOT NULL and foreign keys to the new columns. The server adds a foreign key without reading
//! the rows, so a separate step checks the rows.

use super::alter::{ONLINE, alter, brief_step, copying_step, on_mariadb, skip_on_mysql_if};
use super::lookup::{has_column, has_reference};
use super::{Dialect, MariaDb, blanks, keep_timestamps};
use crate::engine::step::yields_no_row;
use crate::engine::{Step, Work};
use crate::schema::{Carrier, Plan, Reference};

/// Returns the step that makes `column` nullable or NOT NULL, according to
/// `carrier.column.nullable`. `column` names the carrier's old or new column.
///
/// MODIFY replaces the column's whole definition. So the clause has to repeat the default, the comment
/// and INVISIBLE.
pub(super) fn set_nullable(plan: &Plan, carrier: &Carrier, column: &str) -> Step {
    let Carrier { table, column: old, new } = carrier;
    let (null, is_nullable) = if old.nullable { ("NULL", "YES") } else { ("NOT NULL", "NO") };

    let definition = if column == new {
        let kind = MariaDb.new_column(&plan.target, "").sql_type;
        let blank = if old.nullable {
            String::new()
        } else {
            format!(" DEFAULT {}", blanks::for_new_id(plan))
        };
        let hidden =
            if plan.mariadb.tables[*table].columns[new].is_visible { "" } else { " INVISIBLE" };
        format!("{kind} {null}{blank}{hidden}")
    } else {
        let default = old.constant_default().map(|default| format!(" DEFAULT {default}"));
        format!("{} {null}{}", old.sql_type, default.unwrap_or_default())
    };
    let comment =
        plan.mariadb.tables[*table].columns[column].comment.as_deref().unwrap_or_default();
    let change = [format!("MODIFY {} {definition}{comment}", MariaDb.quote(column)), ONLINE.into()];

    let name = &plan.tables[*table].name;
    let title = match old.nullable {
        true => format!("allow NULL in {name}.{column} again"),
        false => format!("make {name}.{column} NOT NULL"),
    };
    copying_step(plan, *table, title, &change).unless(has_nullability(
        plan,
        *table,
        column,
        is_nullable,
    ))
}

/// A query that yields 1 if the column exists, and the catalog's `is_nullable` is `yes_or_no`.
pub(super) fn has_nullability(plan: &Plan, table: usize, column: &str, yes_or_no: &str) -> String {
    format!("{} AND is_nullable = '{yes_or_no}'", has_column(&plan.tables[table].name, column))
}

/// Returns a step that adds a foreign key, without copying the table. The server
/// does not check the existing rows; `check_reference` does that.
pub(super) fn add_reference(plan: &Plan, reference: &Reference) -> Step {
    let Reference { table, name, .. } = reference;
    let add = alter(plan, *table, &[add_clause(plan, reference), ONLINE.into()]);
    let step = Step::online(format!("add {name}"), vec![add]).on(reference.tables());
    unchecked(step).unless(has_reference(&plan.tables[*table].name, name))
}

/// Returns the step that renames the foreign key `from`. The server cannot rename a foreign key, so
/// one statement drops it and adds `to`. The rows need no new check. The caller must skip the step
/// if that foreign key does not exist.
pub(super) fn rename_reference(plan: &Plan, from: &str, to: &Reference) -> Step {
    let changes =
        [format!("DROP FOREIGN KEY {}", MariaDb.quote(from)), add_clause(plan, to), ONLINE.into()];
    unchecked(brief_step(plan, to.table, format!("rename {from} to {}", to.name), &changes))
}

fn add_clause(plan: &Plan, reference: &Reference) -> String {
    let name = MariaDb.quote(&reference.name);
    let key = MariaDb.foreign_key(plan, reference);
    format!("ADD CONSTRAINT {name} {key}{}", reference.clauses)
}

/// Lets a step add a foreign key without reading the rows.
fn unchecked(step: Step) -> Step {
    step.with_session_setup("SET foreign_key_checks = 0", "SET foreign_key_checks = 1")
}

/// Returns a step that validates the existing rows against a new foreign key. The server itself
/// checks only the writes that come after the foreign key was added.
///
/// The step first repairs stale new ids. If a cascade on the old foreign key sets a row's old id to
/// NULL, the new id stays, because cascades do not fire triggers. So the step sets the new id to
/// NULL wherever the old id is NULL.
pub(super) fn check_reference(plan: &Plan, reference: &Reference) -> Step {
    let child = MariaDb.table(plan, reference.table);
    let carriers = plan.carriers_in(reference).filter(|carrier| carrier.column.nullable);
    let follow = carriers.map(|carrier| {
        let old = MariaDb.quote(&carrier.column.name);
        let new = MariaDb.quote(&carrier.new);
        let keep_timestamps = keep_timestamps("c", &plan.tables[reference.table].touched);
        format!(
            "UPDATE {child} c SET c.{new} = NULL{keep_timestamps} WHERE c.{old} IS NULL AND c.{new} IS NOT NULL"
        )
    });

    let twin = plan.twin_reference(reference);
    let step = Step::online(format!("check the rows of {}", twin.name), follow.collect());
    Step { none: Some(MariaDb.dangling(plan, &twin)), ..step.on([twin.table]).doing(Work::Read) }
}

pub(super) fn drop_reference(plan: &Plan, table: usize, name: &str) -> Step {
    let if_exists = on_mariadb(plan, "IF EXISTS ");
    let change = [format!("DROP FOREIGN KEY {if_exists}{}", MariaDb.quote(name)), ONLINE.into()];
    let step = brief_step(plan, table, format!("drop {name}"), &change);
    skip_on_mysql_if(plan, step, yields_no_row(&has_reference(&plan.tables[table].name, name)))
}
