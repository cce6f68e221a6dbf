//! Finds out whether two migrations would change the same columns.

use super::sharing::may_share;
use crate::schema::{Carrier, Catalog, Plan, TableId};
use crate::store::MigrationState;
use crate::{Error, Phase};

/// Checks that `plan` conflicts with none of the other migrations.
pub(crate) fn check(plan: &Plan, others: &[MigrationState]) -> Result<(), Error> {
    for other in others {
        if let Some(what) = contested_object(plan, other) {
            return Err(Error::Shared { what, name: other.plan.name.clone(), phase: other.phase });
        }
    }
    match over_copies(plan, others) {
        Some((_, error)) => Err(error),
        None => Ok(()),
    }
}

/// Checks that no other migration changes one of the declared columns. That migration already has the
/// name of the new column, so the plan would otherwise fail with a less useful error.
pub(super) fn check_declared(
    catalog: &Catalog,
    declared: &[(TableId, String)],
    others: &[MigrationState],
) -> Result<(), Error> {
    for other in others.iter().filter(|other| other.phase != Phase::Contracted) {
        for (table, column) in declared {
            let table = &catalog.tables[*table];
            if other.plan.holds_old_ids(table, std::slice::from_ref(column)) {
                let what = format!("{column} of {} is", table.name);
                return Err(Error::Shared {
                    what,
                    name: other.plan.name.clone(),
                    phase: other.phase,
                });
            }
        }
    }
    Ok(())
}

/// Finds a migration that cannot run beside `plan`, because one of the two copies whole tables.
///
/// A copy would lack the other migration's columns and triggers. If both copy tables, a foreign key
/// between them is enough, because each would miss the foreign keys of the other's copies.
pub(crate) fn over_copies<'a>(
    plan: &Plan,
    others: &'a [MigrationState],
) -> Option<(&'a MigrationState, Error)> {
    let mut others = others
        .iter()
        .filter(|other| other.phase != Phase::Contracted && other.plan.name != plan.name);
    others.find_map(|other| {
        let theirs = other.plan.table_copies();
        if plan.table_copies().is_none() && theirs.is_none() {
            return None;
        }

        let what = match plan.tables.iter().find(|table| other.plan.table_number(table).is_some()) {
            Some(table) => format!("the table {} is", table.name),
            None => {
                // They share no table. A foreign key between them matters only if both copy tables.
                let copies = plan.table_copies().and(theirs)?;
                let table = plan
                    .tables
                    .iter()
                    .find(|table| copies.is_linked_to(&other.plan, &table.name))?;
                format!("a foreign key of the table {} is", table.name)
            }
        };
        Some((other, Error::Shared { what, name: other.plan.name.clone(), phase: other.phase }))
    })
}

/// Checks whether `plan` conflicts with another migration that has not finished. If so, returns the
/// first words of the message of `Error::Shared`, which name the object that both migrations use.
///
/// Two migrations conflict if both change the same column or foreign key, or an index that they
/// cannot share. They also conflict if one of them rebuilds a table that the other uses.
fn contested_object(plan: &Plan, other: &MigrationState) -> Option<String> {
    let other_plan = &other.plan;
    if other.phase == Phase::Contracted || other_plan.name == plan.name {
        return None;
    }

    for (number, table) in plan.tables.iter().enumerate() {
        let Some(theirs) = other_plan.table_number(table) else { continue };
        if plan.is_rebuilt() || other_plan.is_rebuilt() {
            return Some(format!("the table {} is", table.name));
        }

        for mine in plan.carriers_of(number) {
            let same = |carrier: &Carrier| {
                carrier.column.name == mine.column.name || carrier.new == mine.new
            };
            if other_plan.carriers_of(theirs).any(same) {
                return Some(format!("{} of {} is", mine.column.name, table.name));
            }
        }

        let has_columns_of_both = |columns: &[String]| {
            plan.carriers_of(number).any(|carrier| columns.contains(&carrier.column.name))
                && other_plan
                    .carriers_of(theirs)
                    .any(|carrier| columns.contains(&carrier.column.name))
        };

        let shares = may_share(plan, number) && may_share(other_plan, theirs);
        let indexes = plan.indexes.iter().filter(|index| index.table == number && !shares);
        let references = plan.references.iter().filter(|reference| reference.table == number);
        let mut unshareable = indexes
            .map(|index| (&index.name, &index.columns))
            .chain(references.map(|reference| (&reference.name, &reference.columns)));
        if let Some((name, _)) = unshareable.find(|(_, columns)| has_columns_of_both(columns)) {
            return Some(format!("a column of {name} of {} is", table.name));
        }
    }
    None
}
