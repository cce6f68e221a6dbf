//! Finds foreign keys whose cascades could fail during the migration.

use super::catalog;
use crate::Error;
use crate::check::CASCADES;
use crate::engine::cascade_order;
use crate::schema::{Finding, Plan, Reference};
use crate::session::Session;

/// Findings about foreign keys of several columns with ON UPDATE CASCADE.
///
/// Take a foreign key on `(customer_id, number)`. During the migration it has a copy on
/// `(customer_id_new, number)`, so both foreign keys include `number`. InnoDB runs one cascade at a
/// time. If `number` changes in the parent, the first foreign key cascades the change to the child.
/// The second foreign key then refuses the child's change, because it does not see the parent's new
/// value yet.
pub(super) fn findings(plan: &Plan) -> Vec<Finding> {
    let mut findings = Vec::new();
    for reference in &plan.references {
        if !reference.clauses.contains("ON UPDATE CASCADE") || has_only_ids(plan, reference) {
            continue;
        }

        let name = &reference.name;
        let table = &plan.tables[reference.table].name;
        let what = format!(
            "{name} of {table} is a composite foreign key with ON UPDATE CASCADE, and the server \
             cannot cascade through both it and its copy on the new ids: from the phase \
             constrained on, the server refuses updates of the key's columns that hold no ids \
             (error 1452); do not update those columns until the migration ends"
        );
        findings.push(Finding::stop(CASCADES, what).about(&format!("{name} of {table}")));
    }
    findings
}

/// Whether all columns of a foreign key hold ids, so that it shares none with its twin.
fn has_only_ids(plan: &Plan, reference: &Reference) -> bool {
    let mut columns = reference.columns.iter();
    columns
        .all(|name| plan.carriers_of(reference.table).any(|carrier| carrier.column.name == *name))
}

/// Findings about cascades whose twins act in another order.
///
/// InnoDB runs the foreign keys to a table in the order of their names. A suffix changes that order
/// if one name begins with another one. A DELETE may rely on the first cascade to remove the rows that
/// would block the second foreign key.
pub(super) fn reordered(plan: &Plan) -> Vec<Finding> {
    if plan.keep_key {
        return Vec::new();
    }

    let mut findings = Vec::new();
    for first in plan.references.iter().filter(|key| key.clauses.contains("ON DELETE")) {
        for second in &plan.references {
            let is_reordered = first.to == second.to
                && first.table != second.table
                && first.name < second.name
                && plan.twin_name(&first.name) > plan.twin_name(&second.name);
            if is_reordered {
                findings.push(reordering_warning(plan, first, second));
            }
        }
    }
    findings
}

fn reordering_warning(plan: &Plan, first: &Reference, second: &Reference) -> Finding {
    let [first, second] =
        [first, second].map(|key| format!("{} of {}", key.name, plan.tables[key.table].name));
    Finding::care(format!(
        "{first} acts before {second}, but their twins act in the other order until the rename: if \
         a DELETE relies on the order, give them names that differ before the end of the shorter one"
    ))
}

/// On MySQL, adds a finding for each pair of cascades on whose order a DELETE can depend. The names
/// do not decide that order in MySQL 9.6, and altering a table can change it.
pub(super) async fn find_order_dependent(
    session: &mut Session,
    plan: &mut Plan,
) -> Result<(), Error> {
    if !session.is_mysql() {
        return Ok(());
    }

    let catalog = catalog::read(session).await?;

    // The catalog omits RESTRICT and NO ACTION, so a foreign key without an ON DELETE clause is one
    // that refuses the DELETE.
    let found = cascade_order::findings(plan, &catalog, |key| !key.clauses.contains("ON DELETE"));
    plan.findings.extend(found);
    Ok(())
}
