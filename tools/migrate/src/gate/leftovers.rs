//! Finds the keys and indexes that the app has put on new columns, and on which a rollback would fail.
//!
//! A *twin* is the copy of an index or a constraint on the new columns. The *mirrored* plan has the
//! names of old and new columns exchanged, so its methods lead from new columns to old ones.

use crate::Phase;
use crate::engine::dialect;
use crate::schema::{Catalog, Index, Plan, Reference, index_fact, reference_fact};
use crate::store::State;

/// Names these objects, and says how to move them to the old columns.
pub(super) fn advice(State { plan, phase, .. }: &State, catalog: &Catalog) -> Option<String> {
    let facts = dialect(plan.engine).facts();
    let mirrored = plan.mirrored();
    let has_new_ids =
        |table: usize, columns: &[String]| mirrored.holds_old_ids(&catalog.tables[table], columns);
    let mut found = Vec::new();

    // These rollbacks drop the index that a foreign key to new ids needs.
    let undoes_swap = *phase == Phase::Swapped && facts.swap_drops_index;
    if *phase == Phase::Constrained || undoes_swap {
        for key in catalog.references.iter().filter(|key| has_new_ids(key.to, &key.to_columns)) {
            let is_our_twin =
                plan.references.iter().any(|planned| plan.twin_name(&planned.name) == key.name);
            if !is_our_twin {
                let subject = reference_fact(&key.name, &catalog.tables[key.table]);
                found.push((subject, move_foreign_key(&mirrored, catalog, key)));
            }
        }
    }

    let indexes = catalog.indexes.iter().map(|found| &found.index);
    for index in indexes.filter(|index| has_new_ids(index.table, &index.columns)) {
        let is_obstacle = match phase {
            Phase::Constrained => index.primary,
            Phase::Expanded => !facts.drops_indexes_with_columns,
            _ => false,
        };
        if is_obstacle {
            let subject = index_fact(&index.name, &catalog.tables[index.table]);
            found.push((subject, move_primary_key(&mirrored, catalog, index)));
        }
    }

    let each = found.into_iter().map(|(subject, statements)| match statements {
        Some(sql) => format!(
            "{subject} needs the new ids: to move it to the old ids, run: {sql}; then try again"
        ),
        None => format!(
            "{subject} needs the new ids: drop it, and create it on the old columns if you need it"
        ),
    });
    each.reduce(|all, next| format!("{all}; {next}"))
}

/// Returns the SQL that moves a foreign key to the old ids, or `None` if it cannot simply be moved.
fn move_foreign_key(mirrored: &Plan, catalog: &Catalog, key: &Reference) -> Option<String> {
    let sql = dialect(mirrored.engine);
    let [table, to] = [key.table, key.to].map(|table| mirrored.place(&catalog.tables[table]));
    let moved = mirrored.twin_reference(&Reference { table: table?, to: to?, ..key.clone() });

    let has_old_columns = moved.columns != key.columns;
    // SQLite, whose plans hold the definitions of tables, cannot alter a constraint.
    let can_alter = mirrored.definitions.is_empty();
    if !has_old_columns || !key.cleared.is_empty() || !can_alter {
        return None;
    }

    let alter = format!("ALTER TABLE {}", sql.table(mirrored, moved.table));
    Some(format!(
        "{alter} DROP CONSTRAINT {name}; {alter} ADD CONSTRAINT {name} {definition}{clauses}",
        name = sql.quote(&key.name),
        definition = sql.foreign_key(mirrored, &moved),
        clauses = key.clauses
    ))
}

/// Returns the SQL that moves a primary key to the old ids, or `None` for any other index.
fn move_primary_key(mirrored: &Plan, catalog: &Catalog, key: &Index) -> Option<String> {
    if !key.primary {
        return None;
    }

    let adopting = mirrored.method().adopting()?;
    let table = mirrored.place(&catalog.tables[key.table])?;
    let moved = Index { columns: mirrored.twin_columns(table, &key.columns), ..key.clone() };

    Some(format!(
        "ALTER TABLE {table} {drop_key}, {add_key}",
        table = dialect(mirrored.engine).table(mirrored, table),
        drop_key = adopting.drop_primary_key(&key.name),
        add_key = adopting.add_primary_key(&moved)
    ))
}
