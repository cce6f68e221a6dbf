//! Finds the foreign keys on whose order a DELETE can depend, for engines that cannot keep that order.

use crate::schema::{Catalog, Finding, Plan, Reference};

/// Returns a finding for each cascade that must remove rows before another foreign key meets them.
/// `refuses_at_once` says whether a foreign key refuses a DELETE before the statement ends.
pub(super) fn findings(
    plan: &Plan,
    catalog: &Catalog,
    refuses_at_once: fn(&Reference) -> bool,
) -> Vec<Finding> {
    let planned =
        catalog.references.iter().filter(|it| plan.place(&catalog.tables[it.table]).is_some());
    let mut findings = Vec::new();
    for first in planned.clone().filter(|it| deletes_rows(it)) {
        for second in planned.clone().filter(|it| it.to == first.to && it.table != first.table) {
            let [from, to] = [first, second].map(|it| emptied_tables(catalog, it.table));
            let blocks = |it: &&Reference| {
                let is_reached = *it == second || deletes_rows(second) && to.contains(&it.to);
                is_reached && refuses_at_once(it) && from.contains(&it.table)
            };
            let Some(blocking) = catalog.references.iter().find(blocks) else { continue };
            let [first, second, blocking] = [first, second, blocking]
                .map(|it| format!("{} of {}", it.name, catalog.tables[it.table].name));
            findings.push(Finding::care(format!(
                "{blocking} can refuse a DELETE unless {first} acts before {second}, and the migration \
                 may change their order for good: give it another ON DELETE action, or delete its rows first"
)));
        }
    }
    findings
}

fn deletes_rows(reference: &Reference) -> bool {
    reference.clauses.contains("ON DELETE CASCADE")
}

/// Lists `table`, and the tables from which a DELETE in it removes rows through cascades.
fn emptied_tables(catalog: &Catalog, table: usize) -> Vec<usize> {
    let mut tables = vec![table];
    let leads_on = |it: &Reference, tables: &[usize]| {
        deletes_rows(it) && tables.contains(&it.to) && !tables.contains(&it.table)
    };
    while let Some(next) = catalog.references.iter().find(|it| leads_on(it, &tables)) {
        tables.push(next.table);
    }
    tables
}
