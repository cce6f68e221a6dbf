//! Checks of the schema that need no comparison of twins: before the first step, for objects that
//! are missing, and for foreign keys that the migration cannot move.

use super::fingerprint::{column_fact, full_name, index_fact, reference_fact};
use super::{Catalog, Fingerprint, FoundIndex, FoundReference, Goal, Plan, Reference, Table};
use crate::Phase;
use crate::check::OUTSIDE;

impl Plan {
    /// Records which tables have lost their old ids in an interrupted last phase.
    pub(crate) fn record_dropped_old_ids(&mut self, catalog: &Catalog) {
        for table in 0..self.tables.len() {
            let has_old_ids = catalog.columns.iter().any(|(id, column)| {
                catalog.tables[*id].is_same(&self.tables[table])
                    && self.carriers_of(table).any(|carrier| carrier.column.name == column.name)
            });
            self.details.tables[table].has_lost_old_ids = !has_old_ids;
        }
    }

    /// Records that the plan knows this index, even if the index gets no twin.
    pub(crate) fn note_index(&mut self, catalog: &Catalog, index: &FoundIndex) {
        let fact = index_fact(&index.name, &catalog.tables[index.table]);
        let now = Fingerprint::new(catalog, &self.tables);
        self.fingerprint.copy(&fact, &now);
    }

    pub(crate) fn has_old_ids(&self, table: usize) -> bool {
        !self.details.tables[table].has_lost_old_ids
    }

    pub(crate) fn tables_with_old_ids(&self) -> impl DoubleEndedIterator<Item = usize> {
        (0..self.tables.len()).filter(|table| self.has_old_ids(*table))
    }
}

/// Lists the schema changes since the plan was made. Ignores the columns and the index that the
/// migration itself adds in the phase `expanded`, and all that the `others` add.
/// `normalized` brings the expressions in a definition into one form.
pub(crate) fn changes<'a>(
    plan: &Plan,
    catalog: &Catalog,
    others: impl Iterator<Item = &'a Plan>,
    normalized: impl Fn(&str) -> String,
) -> Vec<String> {
    let mut planned = plan.fingerprint.clone();
    let mut now = Fingerprint::new(catalog, &plan.tables);

    for carrier in &plan.carriers {
        now.remove(&column_fact(&carrier.new, &plan.tables[carrier.table]));
    }
    if let Some((name, _)) = plan.order_index() {
        now.remove(&index_fact(&name, plan.root()));
    }
    for fact in others.flat_map(own_objects) {
        planned.remove(&fact);
        now.remove(&fact);
    }

    // `until` lists the differences between two fingerprints.
    planned.rewritten(&normalized).until(&now.rewritten(&normalized))
}

/// The facts about the columns and indexes that a migration adds, and the foreign keys that it replaces.
fn own_objects(plan: &Plan) -> Vec<String> {
    let columns =
        plan.carriers.iter().map(|carrier| column_fact(&carrier.new, &plan.tables[carrier.table]));
    let indexes = plan.added_indexes().chain(plan.backfill_index());
    let indexes = indexes.map(|index| index_fact(&index.name, &plan.tables[index.table]));
    let references = plan.references.iter().flat_map(|key| {
        [&key.name, &plan.twin_name(&key.name)]
            .map(|name| reference_fact(name, &plan.tables[key.table]))
    });
    columns.chain(indexes).chain(references).collect()
}

/// The foreign keys that point to old ids, but are not in the plan.
fn unplanned_foreign_keys<'a>(
    plan: &Plan,
    catalog: &'a Catalog,
) -> impl Iterator<Item = &'a FoundReference> {
    catalog.references.iter().filter(|reference| {
        let from = plan.number_of(catalog, catalog.top_level_table(reference.table));
        let mut planned = plan.references.iter().filter(|planned| Some(planned.table) == from);
        plan.holds_old_ids(&catalog.tables[reference.to], &reference.to_columns)
            && !planned.any(|planned| planned.columns == reference.columns)
    })
}

/// Describes the foreign keys of partitioned tables that point to old ids, but are not in the plan.
pub(crate) fn outside_partitioned(plan: &Plan, catalog: &Catalog) -> Vec<String> {
    let found =
        unplanned_foreign_keys(plan, catalog).filter(|key| catalog.is_partitioned(key.table));
    let describe = |FoundReference { table, name, columns, .. }: &FoundReference| {
        let mut keys = catalog.partition_keys.iter();
        let why = match keys.find(|(whole, key)| whole == table && columns.contains(key)) {
            Some((_, key)) => format!("the partition key {key} cannot be replaced"),
            None => "is not in the plan".into(),
        };
        format!(
            "{name} of the partitioned table {table} refers to old ids, but {why}: drop this foreign key \
             before the phase {phase}",
            table = full_name(&catalog.tables[*table]),
            phase = match plan.goal() {
                Goal::NewIds => Phase::Swapped,
                Goal::Widening => Phase::Contracted,
            }
        )
    };
    found.map(describe).collect()
}

/// Describes the foreign keys that point to old ids from tables that the migration cannot change.
pub(crate) fn outside(plan: &Plan, catalog: &Catalog) -> Vec<String> {
    let found = catalog.unsupported.iter().filter(|odd| {
        odd.name == OUTSIDE && plan.holds_old_ids(&catalog.tables[odd.table], &odd.columns)
    });
    found.map(|odd| odd.what.clone()).chain(outside_partitioned(plan, catalog)).collect()
}

/// Lists the plan's tables that have been dropped, and those of these `columns`. Each column is
/// given with the number of its table in the plan.
pub(crate) fn gone(plan: &Plan, catalog: &Catalog, columns: &[(usize, String)]) -> Vec<String> {
    let exists = |table: &Table| catalog.tables.contains(table);
    let tables = plan.tables.iter().filter(|table| !exists(table));
    let tables = tables.map(|table| format!("table {}", full_name(table)));

    let columns = columns.iter().map(|(table, name)| (&plan.tables[*table], name));
    let columns =
        columns.filter(|(table, name)| exists(table) && catalog.column(table, name).is_none());
    let columns = columns.map(|(table, name)| column_fact(name, table));

    tables.chain(columns).map(|fact| format!("{fact} was removed")).collect()
}

/// Lists the plan's foreign keys that exist neither on the old nor on the new columns.
pub(crate) fn gone_foreign_keys(plan: &Plan, catalog: &Catalog) -> Vec<String> {
    let exists = |planned: &Reference| {
        let twins = plan.twins(planned.table, &planned.columns);
        catalog.references.iter().any(|found| {
            catalog.tables[catalog.top_level_table(found.table)]
                .is_same(&plan.tables[planned.table])
                && catalog.tables[found.to].is_same(&plan.tables[planned.to])
                && (found.columns == planned.columns || found.columns == twins)
        })
    };

    let gone = plan.references.iter().filter(|reference| !exists(reference));
    gone.map(|key| format!("{} was removed", reference_fact(&key.name, &plan.tables[key.table])))
        .collect()
}
