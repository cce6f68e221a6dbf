//! Adds NOT NULL and foreign keys to the new columns. The server adds a foreign key without reading
//! the rows, so a separate step checks the rows.

use super::alter::{ONLINE, alter, moment, none_of, on_mariadb, on_mysql_unless};
use super::{Dialect, MariaDb, untouched};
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
    format!("{} AND is_nullable = '{yes_or_no}'", has_column(plan, table, column))
}

/// A query that yields 1 if a table has this column.
pub(super) fn has_column(plan: &Plan, table: usize, column: &str) -> String {
    format!(
        "SELECT 1 FROM information_schema.columns WHERE table_schema = DATABASE() AND table_name = {} \
         AND column_name = {}",
        MariaDb.literal(&plan.tables[table].name),
        MariaDb.literal(column)
    )
}

/// Returns a step that adds a foreign key to the new columns, without copying the table. The server
/// does not check the existing rows; `check_reference` does that.
pub(super) fn add_reference(plan: &Plan, reference: &Reference) -> Step {
    let name = plan.twin_name(&reference.name);
    let add = format!(
        "ADD CONSTRAINT {} FOREIGN KEY ({}) REFERENCES {} ({}){}",
        MariaDb.quote(&name),
        MariaDb.quote_all(&plan.twins(reference.table, &reference.columns)),
        MariaDb.table(plan, reference.to),
        MariaDb.quote_all(&plan.twins(reference.to, &reference.to_columns)),
        reference.clauses
    );
    let add = alter(plan, reference.table, &[add, ONLINE.into()]);
    let mut step = Step::beside(format!("add {name}"), vec![add])
        .on(reference.tables())
        .unless(reference_exists(plan, reference.table, &name));
    step.frame = Some(("SET foreign_key_checks = 0".into(), "SET foreign_key_checks = 1".into()));
    step
}

/// Returns a step that validates the existing rows against a new foreign key. The server itself
/// checks only the writes that come after the foreign key was added.
///
/// The step first repairs stale new ids. If a cascade on the old foreign key sets a row's old id to
/// NULL, the new id stays, because cascades do not fire triggers. So the step sets the new id to
/// NULL wherever the old id is NULL.
pub(super) fn check_reference(plan: &Plan, reference: &Reference) -> Step {
    let (child, parent) = (MariaDb.table(plan, reference.table), MariaDb.table(plan, reference.to));
    let carriers = plan.carriers_in(reference).filter(|carrier| carrier.column.nullable);
    let follow = carriers.map(|carrier| {
        let (old, new) = (MariaDb.quote(&carrier.column.name), MariaDb.quote(&carrier.new));
        let untouched = untouched("c", &plan.tables[reference.table].touched);
        format!(
            "UPDATE {child} c SET c.{new} = NULL{untouched} WHERE c.{old} IS NULL AND c.{new} IS NOT NULL"
        )
    });
    let columns = plan.twins(reference.table, &reference.columns);
    let to_columns = plan.twins(reference.to, &reference.to_columns);
    let same: Vec<_> = columns
        .iter()
        .zip(&to_columns)
        .map(|(column, to)| format!("p.{} = c.{}", MariaDb.quote(to), MariaDb.quote(column)))
        .collect();
    let not_null: Vec<_> =
        columns.iter().map(|column| format!("c.{} IS NOT NULL", MariaDb.quote(column))).collect();
    let name = plan.twin_name(&reference.name);
    let mut step = Step::beside(format!("check the rows of {name}"), follow.collect())
        .on([reference.table])
        .doing(Work::Read);
    step.none = Some(format!(
        "SELECT count(*) FROM {child} c WHERE {} AND NOT EXISTS (SELECT 1 FROM {parent} p WHERE {})",
        not_null.join(" AND "),
        same.join(" AND ")
    ));
    step
}

pub(super) fn drop_reference(plan: &Plan, reference: &Reference, name: &str) -> Step {
    let (table, if_exists) = (reference.table, on_mariadb(plan, "IF EXISTS "));
    let change = [format!("DROP FOREIGN KEY {if_exists}{}", MariaDb.quote(name)), ONLINE.into()];
    let step = moment(table, format!("drop {name}"), vec![alter(plan, table, &change)]);
    on_mysql_unless(plan, step, none_of(&reference_exists(plan, table, name)))
}

pub(super) fn reference_exists(plan: &Plan, table: usize, name: &str) -> String {
    format!(
        "SELECT 1 FROM information_schema.referential_constraints WHERE constraint_schema = DATABASE() \
         AND table_name = {} AND constraint_name = {}",
        MariaDb.literal(&plan.tables[table].name),
        MariaDb.literal(name)
    )
}
