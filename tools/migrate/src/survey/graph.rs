//! Finds the columns that hold migrated ids: the key, and every column that refers to it directly
//! or indirectly. Also finds the indexes and constraints on these columns.
//!
//! A *finding* is a message in the plan: `Finding::care` warns, and `Finding::stop` blocks the
//! migration.
//!
//! Other migrations may have twins of the same indexes. Those *variants* are left out here.

use std::collections::BTreeSet;

use super::Wish;
use super::addition::Addition;
use super::losses::{compares_differently, uncopyable_index_finding, without_twin};
use super::sharing::without_variants;
use crate::Error;
use crate::check::{LOST, OUTSIDE};
use crate::engine::{Twin, dialect};
use crate::schema::keys::{SHAPE, WHOLE_DEFINITIONS};
use crate::schema::{
    Carrier, Catalog, Column, Finding, Fingerprint, FoundIndex, FoundReference, Index,
    LONGEST_SUFFIX, Order, Plan, PlannedIndex, Table, TableId, outside_partitioned, suffixed,
};
use crate::session::Engine;
use crate::store::State;

/// Builds the part of the plan that follows from the schema, without reading any rows.
pub(super) fn graph(
    catalog: &Catalog,
    others: &[State],
    (root, key): (TableId, &Column),
    declared: Vec<(TableId, String)>,
    engine: Engine,
    wish: &Wish,
) -> Result<Plan, Error> {
    // Find the columns first, because they decide which indexes are variants. Then continue with a
    // catalog that lacks those variants.
    let graph = Graph::from(catalog, vec![(root, key.name.clone())], declared);
    let catalog =
        &without_variants(catalog, others, |table, columns| graph.holds_ids(table, columns));
    let graph = Graph { catalog, ..graph };

    let mut findings = Vec::new();
    let tables: Vec<_> =
        graph.tables.iter().map(|table| table_with_backfill_key(catalog, *table)).collect();
    // Some engines can split a table without a key by the physical locations of its rows.
    if dialect(engine).row_locations().is_none() {
        findings.extend(tables.iter().filter(|table| table.key.is_empty()).map(keyless));
    }

    let holds = |table: TableId, columns: &[String]| graph.holds_ids(table, columns);
    let mut plan = Plan {
        name: wish.name.clone().unwrap_or_else(|| tables[0].name.clone()),
        engine,
        target: wish.target.clone(),
        suffix: wish.suffix.clone(),
        // A placeholder: the caller chooses the order once it has read the rows.
        order: Order::Key { millis: 0 },
        fingerprint: Fingerprint::new(catalog, &tables),
        tables,
        carriers: Vec::new(),
        indexes: Vec::new(),
        references: Vec::new(),
        findings,
        fence: None,
        keep_key: wish.keep_key,
        definitions: Vec::new(),
    };
    plan.carriers = graph.carriers(&plan, 0)?;
    plan.references =
        graph.references().filter_map(|key| plan.reference_from(catalog, key)).collect();
    plan.definitions =
        catalog.definitions.iter().filter_map(|made| plan.definition_from(catalog, made)).collect();

    plan.set(WHOLE_DEFINITIONS, true);
    plan.read_settings(catalog, 0);
    plan.findings.extend(without_twin(catalog, &holds, &plan));
    graph.add_indexes(&mut plan, |_| true);

    let outside = outside_partitioned(&plan, catalog);
    plan.findings.extend(outside.into_iter().map(|what| Finding::stop(OUTSIDE, what)));
    let room = super::losses::short_key_finding(&plan);
    plan.findings.extend(room);
    let rewritten: Vec<_> = table_copy_findings(&plan).collect();
    plan.findings.extend(rewritten);
    Ok(plan)
}

/// Appends to the plan of a running migration the `additions` and the `declared` columns, with all
/// that refers to them. Returns the catalog without the twins of other migrations.
pub(super) fn extend(
    catalog: &Catalog,
    others: &[State],
    additions: &[Addition],
    declared: Vec<(TableId, String)>,
    plan: &mut Plan,
) -> Result<Catalog, Error> {
    let earlier_plan = &plan.clone();
    let before = plan.extent();

    // Search again, starting from the columns that the plan has already.
    let mut found = Vec::new();
    for Carrier { table, column, .. } in &plan.carriers {
        let table = &plan.tables[*table];
        let id = catalog.tables.id_of(table);
        let gone =
            || Error::Schema(format!("{} was dropped; create it again as it was", table.name));
        found.push((id.ok_or_else(gone)?, column.name.clone()));
    }

    let graph = Graph::from(catalog, found, declared);
    let app_catalog =
        without_variants(catalog, others, |table, columns| graph.holds_ids(table, columns));
    let graph = Graph { catalog: &app_catalog, ..graph };

    plan.tables.extend(
        graph.tables[before.tables..]
            .iter()
            .map(|table| table_with_backfill_key(&app_catalog, *table)),
    );
    let added_carriers = graph.carriers(plan, before.carriers)?;
    plan.carriers.extend(added_carriers);
    plan.read_settings(&app_catalog, before.carriers);
    let has_added_column = |table: TableId, columns: &[String]| {
        graph.id_columns[before.carriers..]
            .iter()
            .any(|(id, name)| *id == table && columns.contains(name))
    };

    for found in graph.references() {
        let Some(reference) = plan.reference_from(&app_catalog, found) else { continue };
        let addition = Addition::foreign_key(&plan.tables[reference.table], &reference.name);
        let is_added =
            additions.contains(&addition) || has_added_column(found.table, &found.columns);
        if is_added && earlier_plan.foreign_key_named(reference.table, &reference.name).is_none() {
            plan.references.push(reference);
        }
    }
    graph.add_new_losses(earlier_plan, plan);

    let is_added = |index: &FoundIndex| {
        let addition = Addition::index(&app_catalog.tables[index.table], &index.name);
        let table = earlier_plan.number_of(&app_catalog, index.table);
        let is_same = |other: Index| Some(other.table) == table && other.name == index.name;
        let is_known =
            earlier_plan.indexes.iter().cloned().chain(earlier_plan.added_indexes()).any(is_same);
        !is_known
            && (has_added_column(index.table, &index.columns) || additions.contains(&addition))
    };
    graph.add_indexes(plan, is_added);
    for found in app_catalog.indexes.iter().filter(|found| is_added(found)) {
        plan.note_index(&app_catalog, found);
    }
    Ok(app_catalog)
}

/// Returns what the plan records of an index of `plan.tables[table]`, if the index can be copied to
/// the new columns. Returns a finding if it cannot, or if its copy means something else.
pub(super) fn copy_of_index(
    plan: &Plan,
    table: usize,
    found: &FoundIndex,
) -> (Option<PlannedIndex>, Option<Finding>) {
    let index = found.in_plan(table);
    let twin =
        found.shape.as_ref().map(|shape| Twin::rewrite(dialect(plan.engine), plan, table, shape));
    match (twin, found.odd) {
        (Some(Twin { shape, is_exact: true }), _) => {
            (Some(PlannedIndex { index, shape: Some(shape) }), None)
        }
        // `odd` says what is unusual about an index. If whole tables are copied, they keep such
        // indexes.
        (_, Some(_)) if plan.table_copies().is_some() => (None, None),
        (twin, Some(odd)) => (None, Some(uncopyable_index_finding(plan, &index, odd, twin))),
        // An ordinary index that could not be copied exactly. For example, its old column may have an
        // operator class or a collation, which would not suit the type of the new ids. Create the new
        // index from a plain list of columns.
        (twin, None) => {
            let is_weaker = twin.is_some() && index.unique && !plan.keep_key;
            let finding = if is_weaker { Some(compares_differently(plan, &index)) } else { None };
            (Some(PlannedIndex { index, shape: None }), finding)
        }
    }
}

/// The tables and columns that hold ids.
struct Graph<'a> {
    catalog: &'a Catalog,
    /// Each column of ids, as its table and its name. The key is first, and each column
    /// comes before the columns that refer to it.
    id_columns: Vec<(TableId, String)>,
    /// The tables that hold ids, in the plan's order.
    tables: Vec<TableId>,
}

impl<'a> Graph<'a> {
    /// Collects every column that refers to one of the columns `found`, directly or through other
    /// foreign keys. The `declared` columns refer to the key without a foreign key.
    fn from(
        catalog: &'a Catalog,
        mut found: Vec<(TableId, String)>,
        declared: Vec<(TableId, String)>,
    ) -> Self {
        for column in declared {
            if !found.contains(&column) {
                found.push(column);
            }
        }
        // A partition key cannot be replaced, so its foreign key stays outside the migration.
        let found = catalog.with_referring(found, &catalog.partition_keys);

        let mut order = Vec::new();
        for (table, _) in &found {
            if !order.contains(table) {
                order.push(*table);
            }
        }
        Self { catalog, id_columns: found, tables: order }
    }

    /// Whether one of these columns holds ids.
    fn holds_ids(&self, table: TableId, columns: &[String]) -> bool {
        columns
            .iter()
            .any(|column| self.id_columns.iter().any(|(id, name)| *id == table && name == column))
    }

    /// The columns that hold ids from `first` on, each with the name of its new column.
    fn carriers(&self, plan: &Plan, first: usize) -> Result<Vec<Carrier>, Error> {
        let suffix = &plan.suffix;
        if suffix.len() > LONGEST_SUFFIX {
            return Err(Error::Schema(format!(
                "the suffix has {} bytes, and the database would truncate names that end in it; \
                 use at most {LONGEST_SUFFIX}",
                suffix.len()
            )));
        }

        let mut carriers = Vec::new();
        for (table, name) in &self.id_columns[first..] {
            let named =
                |name: &str| self.catalog.columns_of(*table).find(|column| column.name == name);
            let column = named(name).ok_or_else(|| Error::Schema(format!("no column {name}")))?;
            let new = suffixed(name, suffix);
            if named(&new).is_some() {
                return Err(Error::Schema(format!(
                    "{} already has a column {new}; choose a suffix other than {suffix}",
                    self.catalog.tables[*table].name
                )));
            }
            let column = column.clone();
            carriers.extend(plan.number_of(self.catalog, *table).map(|table| Carrier {
                table,
                column,
                new,
            }));
        }
        Ok(carriers)
    }

    /// Adds a finding for each object that can get no twin, unless `earlier_plan` had that
    /// problem too.
    fn add_new_losses(&self, earlier_plan: &Plan, plan: &mut Plan) {
        let catalog = self.catalog;
        let had_ids = |table: TableId, columns: &[String]| {
            earlier_plan.holds_old_ids(&catalog.tables[table], columns)
        };
        let mut earlier = without_twin(catalog, &had_ids, earlier_plan);

        // `earlier` comes from today's catalog, so it would also hide a loss that the app has just
        // added to a planned column. So take the losses out of it: the caller removes those that
        // the plan already has, by their text. Plans of earlier releases, which lack this property,
        // use other words, and would get each loss twice.
        if earlier_plan.has(WHOLE_DEFINITIONS) {
            earlier.retain(|finding| finding.name != LOST);
        }

        let all = without_twin(catalog, &|table, columns| self.holds_ids(table, columns), plan);
        plan.findings.extend(all.into_iter().filter(|finding| !earlier.contains(finding)));
    }

    /// Adds to the plan each wanted index that can be copied to the new columns. Adds a finding for
    /// each that cannot.
    fn add_indexes(&self, plan: &mut Plan, is_wanted: impl Fn(&FoundIndex) -> bool) {
        for index in &self.catalog.indexes {
            let Some(table) = plan.number_of(self.catalog, index.table) else { continue };
            if !self.holds_ids(index.table, &index.columns) || !is_wanted(index) {
                continue;
            }

            let (copy, finding) = copy_of_index(plan, table, index);
            plan.findings.extend(finding);
            if let Some(PlannedIndex { index, shape }) = copy {
                plan.set_text(SHAPE.of(table, &index.name), shape);
                plan.indexes.push(index);
            }
        }
    }

    /// The foreign keys between columns that hold ids.
    fn references(&self) -> impl Iterator<Item = &FoundReference> {
        let holds = |key: &&FoundReference| {
            self.holds_ids(key.table, &key.columns) && self.holds_ids(key.to, &key.to_columns)
        };
        self.catalog.references.iter().filter(holds)
    }
}

/// Findings for tables that the server copies when columns are added or dropped.
fn table_copy_findings(plan: &Plan) -> impl Iterator<Item = Finding> {
    plan.tables.iter().filter(|table| table.rewritten).map(|table| {
        let what = "is copied online when columns are added or dropped: its row format or a server \
            setting rules out an instant change";
        Finding::care(format!("{} {what}", table.name))
    })
}

/// Returns a copy of the table with `key` filled in. The backfill identifies rows by these columns,
/// which are taken from the table's most suitable unique index.
fn table_with_backfill_key(catalog: &Catalog, table: TableId) -> Table {
    let mut found = catalog.tables[table].clone();

    let of_table = catalog.indexes.iter().filter(|found| found.table == table);
    let keys = of_table.filter_map(|found| {
        let columns = found.columns.get(..found.unique_by)?;
        if columns.is_empty() { None } else { Some((found, columns)) }
    });

    let nullable: BTreeSet<_> = catalog
        .columns_of(table)
        .filter(|column| column.nullable)
        .map(|column| column.name.as_str())
        .collect();
    let has_no_nulls = |(found, columns): &(&FoundIndex, &[String])| {
        found.primary || !columns.iter().any(|column| nullable.contains(column.as_str()))
    };

    // Primary keys are best, then indexes on plain columns.
    let best = |(found, _): &(&FoundIndex, &[String])| (found.primary, found.odd.is_none());
    if let Some((_, key)) = keys.filter(has_no_nulls).max_by_key(best) {
        let named =
            |name: &String| catalog.columns_of(table).find(|column| column.name == *name).cloned();
        found.key = key.iter().filter_map(named).collect();
    }
    found
}

/// Chooses another key for the backfill of a table, if a column of its key was dropped or renamed.
pub(super) fn renew_key(catalog: &Catalog, table: &mut Table) {
    if table.key.iter().any(|column| catalog.column(table, &column.name).is_none())
        && let Some(id) = catalog.tables.id_of(table)
    {
        table.key = table_with_backfill_key(catalog, id).key;
    }
}

fn keyless(table: &Table) -> Finding {
    let what = "has no key: the backfill fills the whole table in one long transaction";
    Finding::care(format!("{} {what}", table.name))
}
