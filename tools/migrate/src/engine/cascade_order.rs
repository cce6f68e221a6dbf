//! Warns if a DELETE succeeds only because foreign keys act in a certain order. On MariaDB, MySQL
//! and SQLite, a migration may change that order.
//!
//! Suppose that orders and invoices both refer to customers with ON DELETE CASCADE, and that
//! invoices also refer to orders, without a cascade. A customer can then be deleted only if the
//! invoices go first.

use crate::schema::{Catalog, Finding, FoundReference, Plan, TableId};

/// Returns a finding for each cascade that must remove rows before another foreign key checks them.
/// `refuses_at_once` says whether a foreign key refuses a DELETE before the statement ends.
pub(super) fn findings(
    plan: &Plan,
    catalog: &Catalog,
    refuses_at_once: fn(&FoundReference) -> bool,
) -> Vec<Finding> {
    let planned =
        catalog.references.iter().filter(|key| plan.number_of(catalog, key.table).is_some());

    let mut findings = Vec::new();
    for first in planned.clone().filter(|key| deletes_rows(key)) {
        let siblings = planned.clone().filter(|key| key.to == first.to && key.table != first.table);
        for second in siblings {
            let emptied_by_first = emptied_tables(catalog, first.table);
            let emptied_by_second = emptied_tables(catalog, second.table);

            // Look for a foreign key that would refuse `second`, because of rows that `first` deletes.
            let blocks = |key: &&FoundReference| {
                let loses_parents = deletes_rows(second) && emptied_by_second.contains(&key.to);
                let is_checked = *key == second || loses_parents;
                is_checked && refuses_at_once(key) && emptied_by_first.contains(&key.table)
            };
            let Some(blocking) = catalog.references.iter().find(blocks) else { continue };

            let [first, second, blocking] = [first, second, blocking]
                .map(|key| format!("{} of {}", key.name, catalog.tables[key.table].name));
            findings.push(Finding::care(format!(
                "{blocking} can refuse a DELETE unless {first} acts before {second}, and the migration \
                 may change their order for good: give it another ON DELETE action, or delete its rows first"
            )));
        }
    }
    findings
}

fn deletes_rows(reference: &FoundReference) -> bool {
    reference.clauses.contains("ON DELETE CASCADE")
}

/// Lists `table`, and the tables from which a DELETE in it removes rows through cascades.
fn emptied_tables(catalog: &Catalog, table: TableId) -> Vec<TableId> {
    let mut tables = vec![table];
    let leads_on = |key: &FoundReference, tables: &[TableId]| {
        deletes_rows(key) && tables.contains(&key.to) && !tables.contains(&key.table)
    };
    while let Some(next) = catalog.references.iter().find(|key| leads_on(key, &tables)) {
        tables.push(next.table);
    }
    tables
}
