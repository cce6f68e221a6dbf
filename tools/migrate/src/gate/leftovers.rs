//! Finds the keys and indexes that the app has put on new columns, and on which a rollback would fail.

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
    if *phase == Phase::Constrained || *phase == Phase::Swapped && facts.swap_drops_index {
        for key in catalog.references.iter().filter(|it| has_new_ids(it.to, &it.to_columns)) {
            if !plan.references.iter().any(|it| plan.twin_name(&it.name) == key.name) {
                let subject = reference_fact(&key.name, &catalog.tables[key.table]);
                found.push((subject, move_foreign_key(&mirrored, catalog, key)));
            }
        }
    }
    for index in
        catalog.indexes.iter().map(|it| &it.index).filter(|it| has_new_ids(it.table, &it.columns))
    {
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

/// Returns `None` if the referring columns have no old ids.
fn move_foreign_key(mirrored: &Plan, catalog: &Catalog, key: &Reference) -> Option<String> {
    let sql = dialect(mirrored.engine);
    let [table, to] = [key.table, key.to].map(|it| mirrored.place(&catalog.tables[it]));
    let moved = mirrored.twin_reference(&Reference { table: table?, to: to?, ..key.clone() });
    let alter = format!("ALTER TABLE {}", sql.table(mirrored, moved.table));
    let name = sql.quote(&key.name);
    let can_move =
        moved.columns != key.columns && key.cleared.is_empty() && mirrored.definitions.is_empty();
    can_move.then(|| {
        format!(
            "{alter} DROP CONSTRAINT {name}; {alter} ADD CONSTRAINT {name} {}{}",
            sql.foreign_key(mirrored, &moved),
            key.clauses
        )
    })
}

/// Returns `None` for any other index.
fn move_primary_key(mirrored: &Plan, catalog: &Catalog, key: &Index) -> Option<String> {
    let adopting = mirrored.method().adopting().filter(|_| key.primary)?;
    let table = mirrored.place(&catalog.tables[key.table])?;
    let moved = Index { columns: mirrored.twin_columns(table, &key.columns), ..key.clone() };
    Some(format!(
        "ALTER TABLE {} {}, {}",
        dialect(mirrored.engine).table(mirrored, table),
        adopting.drop_primary_key(&key.name),
        adopting.add_primary_key(&moved)
    ))
}
