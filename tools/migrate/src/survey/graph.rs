//! Finds the columns that hold migrated ids: the key, and every column that refers to it directly
//! or indirectly. Also finds the indexes and constraints on these columns.
//!
//! Other migrations may have twins of the same indexes. Those *variants* are left out here.

use super::Wish;
use super::addition::Addition;
use super::losses::{
    compares_differently, obstacles, short_key_finding, uncopyable_index_finding, without_twin,
};
use super::sharing::without_variants;
use crate::Error;
use crate::check::OUTSIDE;
use crate::engine::{Twin, dialect};
use crate::schema::{
    Carrier, Catalog, Column, Extent, Finding, Fingerprint, FoundIndex, FoundReference,
    LONGEST_SUFFIX, Plan, PlannedIndex, Question, ROOT, Table, TableId, outside_partitioned,
    suffixed,
};
use crate::session::Engine;
use crate::store::MigrationState;

/// Builds the part of the plan that follows from the schema, without reading any rows.
pub(super) fn graph(
    catalog: &Catalog,
    others: &[MigrationState],
    (root, key): (TableId, &Column),
    declared: Vec<(TableId, String)>,
    engine: Engine,
    wish: &Wish,
) -> Result<Plan, Error> {
    let graph = Graph::new(catalog, others, vec![(root, key.name.clone())], declared);
    let catalog = &graph.catalog;

    let tables = graph.tables(0);
    let name = wish.name.clone().unwrap_or_else(|| tables[ROOT].name.clone());
    let mut plan = Plan {
        fingerprint: Fingerprint::new(catalog, &tables),
        tables,
        keep_key: wish.keep_key,
        ..Plan::new(name, engine, wish.target.clone(), wish.suffix.clone())
    };
    plan.details.are_complete = true;

    graph.add_carriers(&mut plan, 0)?;
    for key in &catalog.references {
        if graph.links_ids(key) {
            plan.references.extend(plan.reference_from(catalog, key));
        }
    }
    for definition in &catalog.definitions {
        plan.definitions.extend(plan.definition_from(catalog, definition));
    }

    plan.findings.extend(keyless_findings(&plan));
    plan.findings.extend(graph.obstacles(&plan));
    for question in graph.losses(&plan) {
        plan.ask(question);
    }
    for index in &catalog.indexes {
        graph.add_index(&mut plan, index);
    }

    for what in outside_partitioned(&plan, catalog) {
        plan.findings.push(Finding::stop(OUTSIDE, what));
    }
    plan.findings.extend(short_key_finding(&plan));
    plan.findings.extend(table_copy_findings(&plan));
    Ok(plan)
}

/// Appends to the plan of a running migration the `additions` and the `declared` columns, with all
/// that refers to them. Returns the catalog without the twins of other migrations.
pub(super) fn extend(
    catalog: &Catalog,
    others: &[MigrationState],
    additions: &[Addition],
    declared: Vec<(TableId, String)>,
    plan: &mut Plan,
) -> Result<Catalog, Error> {
    // Search again, starting from the columns that the plan has already.
    let graph = Graph::new(catalog, others, planned_columns(catalog, plan)?, declared);

    let extension =
        Extension { graph: &graph, additions, earlier_plan: plan.clone(), before: plan.extent() };
    extension.add_tables_and_carriers(plan)?;
    extension.add_references(plan);
    extension.add_obstacles(plan);
    extension.add_losses(plan);
    extension.add_indexes(plan);
    Ok(graph.catalog)
}

/// Finds the plan's columns of ids in the catalog. Fails if one of their tables is gone.
fn planned_columns(catalog: &Catalog, plan: &Plan) -> Result<Vec<(TableId, String)>, Error> {
    let mut columns = Vec::new();
    for carrier in &plan.carriers {
        let table = &plan.tables[carrier.table];
        let Some(id) = catalog.tables.id_of(table) else {
            let name = &table.name;
            return Err(Error::Schema(format!("{name} was dropped; create it again as it was")));
        };
        columns.push((id, carrier.column.name.clone()));
    }
    Ok(columns)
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
struct Graph {
    /// The catalog without the variants of other migrations.
    catalog: Catalog,
    /// Each column of ids, as its table and its name. The key is first, and each column comes
    /// before the columns that refer to it.
    id_columns: Vec<(TableId, String)>,
}

impl Graph {
    /// Collects every column that refers to one of the columns `found`, directly or through other
    /// foreign keys. The `declared` columns refer to the key without a foreign key.
    fn new(
        catalog: &Catalog,
        others: &[MigrationState],
        mut found: Vec<(TableId, String)>,
        declared: Vec<(TableId, String)>,
    ) -> Self {
        for column in declared {
            if !found.contains(&column) {
                found.push(column);
            }
        }
        // A partition key cannot be replaced, so its foreign key stays outside the migration.
        let id_columns = catalog.with_referring(found, &catalog.partition_keys);

        // The columns decide which indexes are variants.
        let catalog = without_variants(catalog, others, |table, columns| {
            includes_any(&id_columns, table, columns)
        });
        Self { catalog, id_columns }
    }

    /// Whether one of these columns holds ids.
    fn holds_ids(&self, table: TableId, columns: &[String]) -> bool {
        includes_any(&self.id_columns, table, columns)
    }

    /// Whether a foreign key has a column of ids at both ends.
    fn links_ids(&self, key: &FoundReference) -> bool {
        self.holds_ids(key.table, &key.columns) && self.holds_ids(key.to, &key.to_columns)
    }

    /// Returns the tables that hold ids in the plan's order, from `first` on.
    fn tables(&self, first: usize) -> Vec<Table> {
        let mut ids = Vec::new();
        for (table, _) in &self.id_columns {
            if !ids.contains(table) {
                ids.push(*table);
            }
        }

        let mut tables = Vec::new();
        for &id in &ids[first..] {
            let key = backfill_key(&self.catalog, id);
            tables.push(Table { key, ..self.catalog.tables[id].clone() });
        }
        tables
    }

    /// Adds the columns that hold ids from `first` on, each with the name of its new column. The
    /// plan must have their tables already.
    fn add_carriers(&self, plan: &mut Plan, first: usize) -> Result<(), Error> {
        let suffix = &plan.suffix;
        if suffix.len() > LONGEST_SUFFIX {
            return Err(Error::Schema(format!(
                "the suffix has {} bytes, and the database would truncate names that end in it; \
                 use at most {LONGEST_SUFFIX}",
                suffix.len()
            )));
        }

        for (id, name) in &self.id_columns[first..] {
            let table = &self.catalog.tables[*id];
            let Some(column) = self.catalog.column(table, name) else {
                return Err(Error::Schema(format!("no column {name}")));
            };

            let new = suffixed(name, suffix);
            if self.catalog.column(table, &new).is_some() {
                return Err(Error::Schema(format!(
                    "{} already has a column {new}; choose a suffix other than {suffix}",
                    table.name
                )));
            }

            if let Some(table) = plan.table_number(table) {
                plan.carriers.push(Carrier { table, column: column.clone(), new });
            }
        }

        plan.read_settings(&self.catalog, first);
        Ok(())
    }

    /// Adds an index to the plan, if it includes a column of ids. Adds a finding instead if it
    /// cannot be copied to the new columns.
    fn add_index(&self, plan: &mut Plan, found: &FoundIndex) {
        if !self.holds_ids(found.table, &found.columns) {
            return;
        }
        let Some(table) = plan.number_of(&self.catalog, found.table) else { return };

        let (copy, finding) = copy_of_index(plan, table, found);
        plan.findings.extend(finding);
        if let Some(PlannedIndex { index, shape }) = copy {
            plan.details.tables[table].indexes[&index.name].shape = shape;
            plan.indexes.push(index);
        }
    }

    /// Returns a finding for each feature or default of these columns that a migration cannot handle.
    fn obstacles(&self, plan: &Plan) -> Vec<Finding> {
        obstacles(&self.catalog, &|table, columns| self.holds_ids(table, columns), plan)
    }

    /// Returns a question for each index or foreign key on these columns that can get no twin.
    fn losses(&self, plan: &Plan) -> Vec<Question> {
        without_twin(&self.catalog, &|table, columns| self.holds_ids(table, columns), plan)
    }
}

/// Appends to the plan of a running migration what a newer graph has in addition.
struct Extension<'a> {
    graph: &'a Graph,
    /// The indexes and foreign keys that the app has added.
    additions: &'a [Addition],
    /// The plan before anything was appended.
    earlier_plan: Plan,
    /// The lengths of that plan's lists.
    before: Extent,
}

impl Extension<'_> {
    fn add_tables_and_carriers(&self, plan: &mut Plan) -> Result<(), Error> {
        plan.tables.extend(self.graph.tables(self.before.tables));
        self.graph.add_carriers(plan, self.before.carriers)
    }

    fn add_references(&self, plan: &mut Plan) {
        let catalog = &self.graph.catalog;
        for key in &catalog.references {
            if self.graph.links_ids(key) && self.is_new_reference(key) {
                plan.references.extend(plan.reference_from(catalog, key));
            }
        }
    }

    /// Adds a finding for each obstacle that only the added columns have.
    fn add_obstacles(&self, plan: &mut Plan) {
        let held_ids = |table, columns: &[String]| self.held_ids_before(table, columns);
        let earlier = obstacles(&self.graph.catalog, &held_ids, &self.earlier_plan);

        let mut found = self.graph.obstacles(plan);
        found.retain(|finding| !earlier.contains(finding));
        plan.findings.extend(found);
    }

    /// Asks about each object that can get no twin, unless the operator has accepted its loss.
    fn add_losses(&self, plan: &mut Plan) {
        // A plan without all details does not tell which losses it began with. So only those on the
        // added columns count as new.
        let held_ids = |table, columns: &[String]| self.held_ids_before(table, columns);
        let assumed = match plan.details.are_complete {
            true => Vec::new(),
            false => without_twin(&self.graph.catalog, &held_ids, &self.earlier_plan),
        };

        for question in self.graph.losses(plan) {
            let is_assumed = assumed.iter().any(|loss| loss.object == question.object);
            if !is_assumed && !plan.is_answered(&question) {
                plan.ask(question);
            }
        }
    }

    fn add_indexes(&self, plan: &mut Plan) {
        let catalog = &self.graph.catalog;
        for index in &catalog.indexes {
            if self.is_new_index(index) {
                self.graph.add_index(plan, index);
                plan.note_index(catalog, index);
            }
        }
    }

    /// Whether the earlier plan lacks a foreign key that the app has added, or that has an added
    /// column.
    fn is_new_reference(&self, key: &FoundReference) -> bool {
        let table = &self.graph.catalog.tables[key.table];
        if let Some(number) = self.earlier_plan.table_number(table)
            && self.earlier_plan.foreign_key_named(number, &key.name).is_some()
        {
            return false;
        }

        self.additions.contains(&Addition::foreign_key(table, &key.name))
            || self.has_added_column(key.table, &key.columns)
    }

    /// Like `is_new_reference`, for an index.
    fn is_new_index(&self, index: &FoundIndex) -> bool {
        let table = &self.graph.catalog.tables[index.table];
        if self.knew_index(table, &index.name) {
            return false;
        }

        self.additions.contains(&Addition::index(table, &index.name))
            || self.has_added_column(index.table, &index.columns)
    }

    /// Whether the earlier plan has this index, as one of the app's or as one that it creates.
    fn knew_index(&self, table: &Table, name: &str) -> bool {
        let plan = &self.earlier_plan;
        let Some(number) = plan.table_number(table) else { return false };

        plan.index_named(number, name).is_some()
            || plan.added_indexes().any(|ours| ours.table == number && ours.name == name)
    }

    /// Whether one of these columns holds ids, and is not in the earlier plan.
    fn has_added_column(&self, table: TableId, columns: &[String]) -> bool {
        includes_any(&self.graph.id_columns[self.before.carriers..], table, columns)
    }

    /// Whether one of these columns is in the earlier plan.
    fn held_ids_before(&self, table: TableId, columns: &[String]) -> bool {
        self.earlier_plan.holds_old_ids(&self.graph.catalog.tables[table], columns)
    }
}

/// Whether `id_columns` includes one of these `columns` of a table.
fn includes_any(id_columns: &[(TableId, String)], table: TableId, columns: &[String]) -> bool {
    id_columns.iter().any(|(id, name)| *id == table && columns.contains(name))
}

/// Chooses another key for the backfill of a table, if a column of its key was dropped or renamed.
pub(super) fn renew_key(catalog: &Catalog, table: &mut Table) {
    if table.key.iter().any(|column| catalog.column(table, &column.name).is_none())
        && let Some(id) = catalog.tables.id_of(table)
    {
        table.key = backfill_key(catalog, id);
    }
}

/// Returns the columns by which the backfill identifies a table's rows. They are taken from its most
/// suitable unique index, and are empty if it has none.
fn backfill_key(catalog: &Catalog, id: TableId) -> Vec<Column> {
    let table = &catalog.tables[id];

    let mut candidates = Vec::new();
    for index in catalog.indexes_of(table) {
        let names = index.columns.get(..index.unique_by).unwrap_or_default();
        let mut columns = Vec::new();
        for name in names {
            columns.extend(catalog.column(table, name).cloned());
        }

        let allows_null = !index.primary && columns.iter().any(|column| column.nullable);
        if !names.is_empty() && !allows_null {
            candidates.push((index, columns));
        }
    }

    // Primary keys are best, then indexes on plain columns.
    let best = candidates.into_iter().max_by_key(|(index, _)| (index.primary, index.odd.is_none()));
    best.map(|(_, columns)| columns).unwrap_or_default()
}

/// Findings for tables that the backfill cannot split into chunks.
fn keyless_findings(plan: &Plan) -> Vec<Finding> {
    // Some engines can split a table without a key by the physical locations of its rows.
    if dialect(plan.engine).row_locations().is_some() {
        return Vec::new();
    }

    let mut findings = Vec::new();
    for table in &plan.tables {
        if table.key.is_empty() {
            let what = "has no key: the backfill fills the whole table in one long transaction";
            findings.push(Finding::care(format!("{} {what}", table.name)));
        }
    }
    findings
}

/// Findings for tables that the server copies when columns are added or dropped.
fn table_copy_findings(plan: &Plan) -> Vec<Finding> {
    let mut findings = Vec::new();
    for table in &plan.tables {
        if table.rewritten {
            let what = "is copied online when columns are added or dropped: its row format or a \
                server setting rules out an instant change";
            findings.push(Finding::care(format!("{} {what}", table.name)));
        }
    }
    findings
}
