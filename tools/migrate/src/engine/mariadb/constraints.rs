//! Adds NOT NULL and foreign keys to the new columns. The server adds a foreign key without reading
//! the rows, so a separate step checks the rows.

use super::alter::{ONLINE, alter, on_mariadb, on_mysql_unless, quick};
use super::lookup::{has_column, has_reference};
use super::{Dialect, MariaDb, untouched};
use crate::engine::step::none_of;
use crate::engine::{Step, Work};
use crate::schema::{Carrier, Plan, Property, Reference};

/// Returns the MODIFY clause that makes a new column NULL or NOT NULL.
///
/// MODIFY replaces the column's whole definition. So if the column is hidden, the clause has to say
/// INVISIBLE again, or the column would become visible.
pub(super) fn modify(plan: &Plan, carrier: &Carrier, null: &str) -> String {
    let kind = MariaDb.new_column(&plan.target, "").sql_type;
    let is_visible = plan.has(Property::Visible(carrier.table, &carrier.new));
    let hidden = if is_visible { "" } else { " INVISIBLE" };
    format!("MODIFY {} {kind} {null}{hidden}", MariaDb.quote(&carrier.new))
}

pub(super) fn nullable(plan: &Plan, table: usize, column: &str, yes_or_no: &str) -> String {
    format!("{} AND is_nullable = '{yes_or_no}'", has_column(&plan.tables[table].name, column))
}

/// Returns a step that adds a foreign key to the new columns, without copying the table. The server
/// does not check the existing rows; `check_reference` does that.
pub(super) fn add_reference(plan: &Plan, twin: &Reference) -> Step {
    let add = alter(plan, twin.table, &[add_clause(plan, twin), ONLINE.into()]);
    let step = Step::beside(format!("add {}", twin.name), vec![add]).on(twin.tables());
    unchecked(step).unless(has_reference(&plan.tables[twin.table].name, &twin.name))
}

pub(super) fn add_clause(plan: &Plan, reference: &Reference) -> String {
    let (name, key) = (MariaDb.quote(&reference.name), MariaDb.foreign_key(plan, reference));
    format!("ADD CONSTRAINT {name} {key}{}", reference.clauses)
}

/// Lets a step add a foreign key without reading the rows.
pub(super) fn unchecked(step: Step) -> Step {
    step.framed("SET foreign_key_checks = 0", "SET foreign_key_checks = 1")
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
        let (old, new) = (MariaDb.quote(&carrier.column.name), MariaDb.quote(&carrier.new));
        let untouched = untouched("c", &plan.tables[reference.table].touched);
        format!(
            "UPDATE {child} c SET c.{new} = NULL{untouched} WHERE c.{old} IS NULL AND c.{new} IS NOT NULL"
        )
    });
    let twin = plan.twin_reference(reference);
    let step = Step::beside(format!("check the rows of {}", twin.name), follow.collect());
    Step { none: Some(MariaDb.dangling(plan, &twin)), ..step.on([twin.table]).doing(Work::Read) }
}

pub(super) fn drop_reference(plan: &Plan, reference: &Reference, name: &str) -> Step {
    let (table, if_exists) = (reference.table, on_mariadb(plan, "IF EXISTS "));
    let change = [format!("DROP FOREIGN KEY {if_exists}{}", MariaDb.quote(name)), ONLINE.into()];
    let step = quick(plan, table, format!("drop {name}"), &change);
    on_mysql_unless(plan, step, none_of(&has_reference(&plan.tables[table].name, name)))
}
