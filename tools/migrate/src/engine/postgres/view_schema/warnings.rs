//! Describes the differences between views and tables that no refresh can remove.

use std::collections::BTreeSet;

use idgen_lease::shell::quoted;

use super::relations::{ColumnName, Relation, Snapshot};
use super::view::{View, carriers, unplanned_references};
use crate::check::{DEPENDENTS, VIEWS};
use crate::engine::viewing::{Hazard, Scope};
use crate::schema::Plan;

/// Finds each foreign key to old ids that was added after the plan was made.
pub(super) fn of_references(scope: &Scope, snapshot: &Snapshot) -> Vec<Hazard> {
    let describe = |(plan, ColumnName { schema, table, column }): (&Plan, &ColumnName)| {
        let subject = format!("{schema}.{table}.{column}");
        let what = format!(
            "{subject} refers to old ids and is not in the plan, so an app on the \
             views gets old ids or errors from it: run `idgen migrate adopt {}`, and then \
             `idgen migrate views`",
            quoted(&plan.name)
        );
        Hazard { check: DEPENDENTS, subject, what }
    };
    unplanned_references(scope, snapshot).map(describe).collect()
}

/// Lists how the view of this table would silently give an app other rows or values.
pub(super) fn hazards_of_view(scope: &Scope, table: &Relation) -> Vec<Hazard> {
    let views = &scope.schema;
    let Relation { schema, name, .. } = table;

    let mut hazards = Vec::new();
    for other in table.namesakes.iter().filter(|other| *other != views) {
        let what = format!(
            "{views}.{name} shows {schema}.{name}, and hides {other}.{name}: an app that means the \
             latter must name its schema"
        );
        hazards.push(Hazard { check: VIEWS, subject: format!("table {other}.{name}"), what });
    }

    for (running, carrier) in carriers(scope, table).filter(|(running, _)| running.is_shown) {
        let Some(old) = table.column(&carrier.column.name) else { continue };
        // A default of 0 for "no row" means the same with new ids.
        let default_stays = running.plan.keeps_zero_default(carrier) && !old.is_nullable;
        let is_reference = carrier != running.plan.key();
        if is_reference
            && !default_stays
            && let Some(default) = &old.default
        {
            let column = format!("{name}.{}", old.name);
            let what = format!(
                "until the last phase, an INSERT through the view that gives {column} no id or NULL \
                 stores the old default {default}: let the app always write an id"
            );
            hazards.push(Hazard { check: VIEWS, subject: format!("default of {column}"), what });
        }
    }
    hazards
}

/// Lists what else differs on the view of this table.
pub(super) fn of_view(scope: &Scope, table: &Relation, view: &View) -> Vec<String> {
    let views = &scope.schema;
    let name = &table.name;
    let mut warnings = of_old_columns(scope, table);

    let readers = Vec::from_iter(view.partial_readers());
    if table.has_row_security && !readers.is_empty() {
        warnings.push(format!(
            "{name} has row security, so its view refuses a role that may read only some columns: \
             keep {} on the tables until the migration has ended, or grant SELECT on all columns",
            readers.join(", ")
        ));
    }

    let shown = table.columns.iter().map(|column| &column.name);
    let in_order =
        shown.filter(|source| view.columns.iter().any(|column| column.source == **source));
    if !in_order.eq(view.columns.iter().map(|column| &column.source)) {
        warnings.push(format!(
            "{views}.{name} keeps its order of columns, which differs from the table's: before you \
             drop the views, make sure that the app names the columns in each INSERT and SELECT"
        ));
    }
    warnings
}

/// Warns of privileges that an old column has, but its new column lacks.
fn of_old_columns(scope: &Scope, table: &Relation) -> Vec<String> {
    let rights = |column: &String| -> BTreeSet<_> {
        let own = table.rights.iter().filter(|right| right.column.as_ref() == Some(column));
        own.map(|right| (&right.role, &right.privilege)).collect()
    };

    let mut warnings = Vec::new();
    for (_, carrier) in carriers(scope, table).filter(|(running, _)| running.is_shown) {
        let Some(old) = table.column(&carrier.column.name) else { continue };
        let name = format!("{}.{}", table.name, old.name);

        if rights(&old.name) != rights(&carrier.new) {
            warnings.push(format!(
                "{name} and {new} have different rights, and the view has those of {new}: grant and \
                 revoke on both columns",
                new = carrier.new
            ));
        }
    }
    warnings
}
