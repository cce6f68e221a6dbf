//! Builds the steps that keep the old and the new columns alike when the app changes its schema
//! during a migration.
//!
//! For example, if the app drops an index, a repair drops its twin.

use super::constraints::{allow_null, constraint_exists, set_not_null, validate};
use super::indexes::{index_exists, shaped_index};
use super::locks::{lock_all, lock_both};
use super::partition_indexes::full_name;
use super::references::{add_reference, drop_named, validation_steps};
use super::{Dialect, Postgres, firing_order, rights};
use crate::engine::{Side, Step, original_shape};
use crate::schema::{Carrier, Plan, Repair};

pub(super) fn steps(plan: &Plan, repair: &Repair) -> Vec<Step> {
    match *repair {
        Repair::RenameIndex { table, ref from, ref to } => {
            let old_name = full_name(plan, table, from);
            let sql = format!("ALTER INDEX {old_name} RENAME TO {}", Postgres.quote(to));

            let [has_from, has_to] = [from, to].map(|name| index_exists(plan, table, name));
            let step = Step::exclusive(format!("rename index {from} to {to}"), vec![sql]);
            vec![step.on([table]).only_if(&only_first(&has_from, &has_to))]
        }
        Repair::DropIndex { table, ref name } => drop_index(plan, table, name),
        Repair::CreateIndex { table, ref name } => {
            let Some(index) = plan.index_named(table, name) else { return Vec::new() };
            shaped_index(plan, index, original_shape(plan, index).as_deref())
        }
        Repair::RenameForeignKey { table, ref from, ref to } => {
            let [quoted_from, quoted_to] = [from, to].map(|name| Postgres.quote(name));
            let on = Postgres.table(plan, table);
            let sql = format!("ALTER TABLE {on} RENAME CONSTRAINT {quoted_from} TO {quoted_to}");

            let [has_from, has_to] =
                [from, to].map(|name| constraint_exists(plan, table, name, ""));
            let step = Step::exclusive(format!("rename {from} to {to}"), vec![sql]).on([table]);
            vec![step.only_if(&only_first(&has_from, &has_to))]
        }
        Repair::DropForeignKey { table, ref name } => {
            // The plan may no longer say which table the foreign key refers to.
            let mut sql = lock_all(plan);
            sql.push(drop_named(plan, table, name));
            let step = Step::exclusive(format!("drop {name}"), sql).on(0..plan.tables.len());
            vec![step.only_if(&constraint_exists(plan, table, name, ""))]
        }
        Repair::CreateForeignKey { table, ref name } => {
            let Some(reference) = plan.foreign_key_named(table, name) else { return Vec::new() };
            let mut sql = lock_both(plan, reference);
            sql.push(add_reference(plan, reference, Side::Old));
            sql.push(firing_order::fire_twin_last(plan, reference));

            let add = Step::exclusive(format!("add {name}, not validated yet"), sql)
                .on(reference.tables());
            let add = add.unless(constraint_exists(plan, table, name, ""));
            [add].into_iter().chain(validation_steps(plan, reference, Side::Old, None)).collect()
        }
        Repair::ValidateForeignKey { table, ref name } => vec![validate(plan, table, name)],
        Repair::SetNullable { carrier, ref column } => {
            // `allow_null` and `set_not_null` alter a carrier's new column, but `column` may be the
            // old one. So pass a copy of the carrier that names `column` as its new column.
            let carrier = Carrier { new: column.clone(), ..plan.carriers[carrier].clone() };
            match carrier.column.nullable {
                true => vec![allow_null(plan, &carrier)],
                false => set_not_null(plan, &carrier).into(),
            }
        }
        Repair::CopySetting { carrier, ref setting, ref value } => {
            vec![rights::set(plan, &plan.carriers[carrier], setting, value.as_deref())]
        }
    }
}

/// A query that yields a row if `first` does, and `second` does not.
fn only_first(first: &str, second: &str) -> String {
    format!("{first} AND NOT EXISTS ({second})")
}

/// Drops an index with its constraint, if it has one.
fn drop_index(plan: &Plan, table: usize, name: &str) -> Vec<Step> {
    let title = format!("drop index {name}");
    let index = full_name(plan, table, name);
    let on = Postgres.table(plan, table);
    let constraint = vec![format!("ALTER TABLE {on} DROP CONSTRAINT {}", Postgres.quote(name))];
    let is_constraint = constraint_exists(plan, table, name, "AND contype = 'u'");

    let plain = match plan.is_partitioned(table) {
        true => Step::exclusive(&title, vec![format!("DROP INDEX {index}")]),
        false => Step::online(&title, vec![format!("DROP INDEX CONCURRENTLY {index}")]),
    };
    vec![
        Step::exclusive(title, constraint).on([table]).only_if(&is_constraint),
        plain.on([table]).only_if(&index_exists(plan, table, name)),
    ]
}
