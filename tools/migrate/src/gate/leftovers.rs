//! Finds the keys and indexes that the app has put on new columns, and on which a rollback would fail.

use crate::Phase;
use crate::engine::dialect;
use crate::schema::{
    Catalog, FoundIndex, FoundReference, Index, Plan, TableId, index_fact, reference_fact,
};
use crate::store::MigrationState;

/// Names these objects, and says how to move them to the old columns.
pub(super) fn advice(
    MigrationState { plan, phase, .. }: &MigrationState,
    catalog: &Catalog,
) -> Option<String> {
    let facts = dialect(plan.engine).facts();
    let has_new_ids =
        |table: TableId, columns: &[String]| plan.holds_new_ids(&catalog.tables[table], columns);
    let mut found = Vec::new();

    // These rollbacks drop the index that a foreign key to new ids needs.
    let undoes_swap = *phase == Phase::Swapped && facts.swap_drops_index;
    if *phase == Phase::Constrained || undoes_swap {
        for key in catalog.references.iter().filter(|key| has_new_ids(key.to, &key.to_columns)) {
            let is_our_twin =
                plan.references.iter().any(|planned| plan.twin_name(&planned.name) == key.name);
            if !is_our_twin {
                let subject = reference_fact(&key.name, &catalog.tables[key.table]);
                found.push((subject, move_foreign_key(plan, catalog, key)));
            }
        }
    }

    for index in catalog.indexes.iter().filter(|index| has_new_ids(index.table, &index.columns)) {
        let is_obstacle = match phase {
            // This rollback lets the new columns be NULL again, which a primary key forbids.
            Phase::Constrained => index.primary,
            // This rollback drops the new columns, and not every engine drops their indexes with
            // them.
            Phase::Expanded => !facts.drops_indexes_with_columns,
            _ => false,
        };
        if is_obstacle {
            let subject = index_fact(&index.name, &catalog.tables[index.table]);
            found.push((subject, move_primary_key(plan, catalog, index)));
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
fn move_foreign_key(plan: &Plan, catalog: &Catalog, key: &FoundReference) -> Option<String> {
    let sql = dialect(plan.engine);
    let moved = plan.reference_on_old_columns(&plan.reference_from(catalog, key)?);

    let has_old_columns = moved.columns != key.columns;
    // SQLite, whose plans hold the definitions of tables, cannot alter a constraint.
    let can_alter = plan.definitions.is_empty();
    // The statement below cannot express the column list of `ON DELETE SET NULL (a, b)`.
    let has_set_null_list = !key.cleared.is_empty();
    if !has_old_columns || has_set_null_list || !can_alter {
        return None;
    }

    let alter = format!("ALTER TABLE {}", sql.table(plan, moved.table));
    Some(format!(
        "{alter} DROP CONSTRAINT {name}; {alter} ADD CONSTRAINT {name} {definition}{clauses}",
        name = sql.quote(&key.name),
        definition = sql.foreign_key(plan, &moved),
        clauses = key.clauses
    ))
}

/// Returns the SQL that moves a primary key to the old ids, or `None` for any other index.
fn move_primary_key(plan: &Plan, catalog: &Catalog, key: &FoundIndex) -> Option<String> {
    if !key.primary {
        return None;
    }

    let adopting = plan.method().adoption_steps()?;
    let table = plan.number_of(catalog, key.table)?;
    let moved = Index { columns: plan.old_columns(table, &key.columns), ..key.in_plan(table) };

    Some(format!(
        "ALTER TABLE {table} {drop_key}, {add_key}",
        table = dialect(plan.engine).table(plan, table),
        drop_key = adopting.drop_primary_key(&key.name),
        add_key = adopting.add_primary_key(&moved)
    ))
}
