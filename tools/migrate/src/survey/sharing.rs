//! Lets several migrations change different columns of one index, such as the key of a join table.
//!
//! Each version of an app needs the index on the columns that it uses. So there is a *variant* of the
//! index for each subset of the migrations, with the new columns of those and the old columns of the
//! others. For two migrations, these are `(a, b)`, `(a_new, b)`, `(a, b_new)` and `(a_new, b_new)`.
//!
//! A migration treats each variant with its own old column as an index of the app, and the variant
//! with its new column as the twin. Its usual steps then build, drop and rename all variants, in
//! whatever order the migrations move.
//!
//! **Invariant:** a variant's name depends only on its subset: it is the index's name, followed by the
//! *mark* of each migration in the subset. So when a migration ends and its twins take the names of
//! their originals, they have the names that the remaining migrations expect.
//!
//! **Invariant:** variants are never stored. They are derived from the catalog before each change.

use std::collections::BTreeSet;

use crate::engine::{Twin, dialect};
use crate::schema::{Carrier, Catalog, FoundIndex, Index, KEPT, Plan, Table, TableId, suffixed};
use crate::session::Session;
use crate::store::{self, MigrationState};
use crate::{Error, Phase};

/// Returns the unfinished migrations, apart from the one with this name.
pub(crate) async fn other_migrations(
    session: &mut Session,
    name: &str,
) -> Result<Vec<MigrationState>, Error> {
    let mut all = Vec::new();
    for (other, phase) in store::all(session).await? {
        if other != name && phase < Phase::Contracted {
            all.extend(store::find(session, &other).await?);
        }
    }
    Ok(all)
}

/// Runs [`update_shared_indexes`] with the present catalog and migrations.
pub(crate) async fn refresh_shared_indexes(
    session: &mut Session,
    plan: &mut Plan,
) -> Result<Vec<(String, Phase)>, Error> {
    // Only an index of several columns can be shared.
    if !plan.keeps_index_names() || plan.indexes.iter().all(|index| index.columns.len() < 2) {
        return Ok(Vec::new());
    }

    let catalog = session.sql().catalog(session).await?;
    let others = other_migrations(session, &plan.name).await?;
    Ok(update_shared_indexes(plan, &catalog, &others))
}

/// Whether a migration lets another one change other columns of its indexes on this table.
pub(super) fn may_share(plan: &Plan, table: usize) -> bool {
    plan.keeps_index_names() && !plan.keep_key && !plan.is_partitioned(table)
}

/// Another migration that has a certain index in its plan.
#[derive(Clone, Copy)]
struct Sharer<'a> {
    state: &'a MigrationState,
    /// The number of the index's table in that migration's plan.
    table: usize,
}

impl<'a> Sharer<'a> {
    /// Returns `None` unless the migration has this index in its plan, and may share it.
    fn of(state: &'a MigrationState, table: &Table, index: &str) -> Option<Self> {
        let plan = &state.plan;
        let table = plan.table_number(table).filter(|table| may_share(plan, *table))?;
        let has_index = plan.indexes.iter().any(|own| own.table == table && own.name == index);
        has_index.then_some(Self { state, table })
    }

    fn carriers(&self) -> impl Iterator<Item = &Carrier> {
        self.state.plan.carriers_of(self.table)
    }

    /// Whether the table has this migration's old and new columns.
    fn is_expanded(&self, catalog: &Catalog, table: TableId) -> bool {
        let exists = |name: &String| catalog.columns_of(table).any(|column| column.name == *name);
        self.carriers().any(|carrier| exists(&carrier.column.name) && exists(&carrier.new))
    }

    /// Whether the index is on this migration's new columns.
    fn has_moved(&self, index: &FoundIndex) -> bool {
        self.carriers().any(|carrier| index.columns.contains(&carrier.new))
    }

    fn mark(&self, index: &str) -> &str {
        self.state.plan.mark(self.table, index)
    }
}

/// The migrations among `others` that have this index in their plans, and may share it.
fn sharers<'a>(others: &'a [MigrationState], table: &Table, index: &str) -> Vec<Sharer<'a>> {
    others.iter().filter_map(|state| Sharer::of(state, table, index)).collect()
}

/// Whether another migration has this index in its plan too.
pub(super) fn is_shared(others: &[MigrationState], table: &Table, index: &str) -> bool {
    !sharers(others, table, index).is_empty()
}

/// Lists all subsets, beginning with the empty one.
fn subsets<T: Copy>(all: &[T]) -> Vec<Vec<T>> {
    let mut subsets = vec![Vec::new()];
    for item in all {
        let with: Vec<_> = subsets.iter().map(|subset| [&subset[..], &[*item]].concat()).collect();
        subsets.extend(with);
    }
    subsets
}

/// The name of the variant for `subset`, and for the migration with the mark `own` if there is one.
fn variant_name(index: &str, is_primary: bool, subset: &[Sharer<'_>], own: Option<&str>) -> String {
    let mut marks: Vec<_> = subset.iter().map(|sharer| sharer.mark(index)).chain(own).collect();
    marks.sort_unstable();
    // The primary key takes its name along when it moves to new ids. So the variant with only old
    // columns is the index that keeps those unique.
    if marks.is_empty() && is_primary {
        return suffixed(index, KEPT);
    }
    marks.iter().fold(index.to_owned(), |name, mark| suffixed(&name, mark))
}

/// Replaces the new columns among `columns` with their old ones.
fn rename_to_old_columns<'a>(columns: &mut [String], carriers: impl Iterator<Item = &'a Carrier>) {
    for carrier in carriers {
        for column in columns.iter_mut().filter(|column| **column == carrier.new) {
            column.clone_from(&carrier.column.name);
        }
    }
}

/// Returns the catalog with each shared index as the app has defined it, and without the variants of
/// other migrations. `holds_old_ids` says whether columns of a table include one that we migrate.
pub(super) fn without_variants(
    catalog: &Catalog,
    others: &[MigrationState],
    holds_old_ids: impl Fn(TableId, &[String]) -> bool,
) -> Catalog {
    let mut plain = catalog.clone();
    let mut variants = Vec::new();
    for index in plain.indexes.iter_mut() {
        if !holds_old_ids(index.table, &index.columns) {
            continue;
        }
        let mut sharers = sharers(others, &catalog.tables[index.table], &index.name);
        sharers.retain(|sharer| sharer.is_expanded(catalog, index.table));
        if sharers.is_empty() {
            continue;
        }

        rename_to_old_columns(&mut index.columns, sharers.iter().flat_map(Sharer::carriers));
        let names = subsets(&sharers)
            .into_iter()
            .map(|subset| variant_name(&index.name, index.primary, &subset, None));
        variants.extend(names.filter(|name| *name != index.name).map(|name| (index.table, name)));
    }

    plain.indexes.retain(|found| !variants.contains(&(found.table, found.name.clone())));
    plain
}

/// Like `without_variants`, for the columns of a plan.
pub(crate) fn catalog_as_app_defined_it(
    catalog: &Catalog,
    plan: &Plan,
    others: &[MigrationState],
) -> Catalog {
    without_variants(catalog, others, |table, columns| {
        let Some(place) = plan.number_of(catalog, table) else { return false };
        may_share(plan, place)
            && plan.carriers_of(place).any(|carrier| columns.contains(&carrier.column.name))
    })
}

/// Gives the plan a mark that no other migration has, for each index from `first` on. The twin of
/// such an index must not exist yet.
pub(crate) fn choose_twin_suffixes(plan: &mut Plan, others: &[MigrationState], first: usize) {
    for Index { table, name, .. } in plan.indexes.clone().into_iter().skip(first) {
        let sharers = sharers(others, &plan.tables[table], &name);
        let is_taken = |mark: &str| sharers.iter().any(|sharer| sharer.mark(&name) == mark);
        if may_share(plan, table) && is_taken(plan.mark(table, &name)) {
            // Try `_new2`, `_new3` and so on. One sharer has our present mark, so the others cannot
            // have taken all of these.
            let mut marks = (2..sharers.len() + 2).map(|number| format!("_new{number}"));
            plan.details.tables[table].indexes[&name].mark = marks.find(|mark| !is_taken(mark));
        }
    }
}

/// Brings the plan's indexes and their variants up to date. Returns the other migrations that share
/// an index, with their phases.
pub(super) fn update_shared_indexes(
    plan: &mut Plan,
    catalog: &Catalog,
    others: &[MigrationState],
) -> Vec<(String, Phase)> {
    plan.forget_variants();
    let mut sharing = Vec::new();
    for number in 0..plan.indexes.len() {
        let Index { table, name, .. } = plan.indexes[number].clone();
        if !may_share(plan, table) {
            continue;
        }
        let Some(found) = catalog.index(&plan.tables[table], &name) else { continue };

        let mut sharers = sharers(others, &plan.tables[table], &name);
        sharing.extend(
            sharers.iter().map(|sharer| (sharer.state.plan.name.clone(), sharer.state.phase)),
        );
        sharers.retain(|sharer| sharer.is_expanded(catalog, found.table));

        // Take over changed columns only if another migration may have changed them. A change by
        // the app must remain visible to the comparison with the plan.
        if !sharers.is_empty() || twin_agrees(plan, table, found, catalog) {
            follow_columns(plan, number, found, &sharers);
        }
        if !sharers.is_empty() || plan.details.tables[table].indexes[&name].mark.is_some() {
            add_variants(plan, number, catalog, found, &sharers);
        }
    }

    sharing.sort();
    sharing.dedup();
    sharing
}

/// Whether the twin of an index has the columns that the index has now. Another migration changes the
/// columns of both, but the app may have changed only one of them. A primary key that has moved to the
/// new ids is its own twin.
fn twin_agrees(plan: &Plan, table: usize, found: &FoundIndex, catalog: &Catalog) -> bool {
    let twin = catalog.index(&plan.tables[table], &plan.twin_name(&found.name));
    let columns = BTreeSet::from_iter(plan.twin_columns(table, &found.columns));
    match twin {
        Some(twin) => BTreeSet::from_iter(twin.columns.clone()) == columns,
        None => found.primary,
    }
}

/// Gives a planned index the columns that it has now. The last phase and the rename of another
/// migration both change them.
fn follow_columns(plan: &mut Plan, number: usize, found: &FoundIndex, sharers: &[Sharer<'_>]) {
    let Index { table, name, columns: planned, .. } = plan.indexes[number].clone();
    let mut columns = found.columns.clone();
    rename_to_old_columns(
        &mut columns,
        sharers.iter().flat_map(Sharer::carriers).chain(plan.carriers_of(table)),
    );
    let holds_old_ids =
        plan.carriers_of(table).any(|carrier| columns.contains(&carrier.column.name));
    if columns == planned || !holds_old_ids {
        return;
    }

    plan.indexes[number].columns = columns;
    if let Some(shape) = &found.shape
        && plan.shape(table, &name).is_some()
    {
        let twin = Twin::rewrite(dialect(plan.engine), plan, table, shape);
        plan.details.tables[table].indexes[&name].shape = Some(twin.shape);
    }
}

/// Adds the variants of `plan.indexes[number]` that exist. `present` is that index in the catalog.
fn add_variants(
    plan: &mut Plan,
    number: usize,
    catalog: &Catalog,
    present: &FoundIndex,
    sharers: &[Sharer<'_>],
) {
    let original = plan.indexes[number].clone();
    let table = original.table;
    let mark = plan.mark(table, &original.name).to_owned();
    let moved = sharers.iter().filter(|sharer| sharer.has_moved(present)).count();

    for subset in subsets(sharers) {
        let name = variant_name(&original.name, original.primary, &subset, None);
        let twin = variant_name(&original.name, original.primary, &subset, Some(&mark));
        let mut columns = original.columns.clone();
        let mut shape = plan.shape(table, &original.name).map(String::from);
        for Sharer { state: MigrationState { plan: other, .. }, table } in &subset {
            columns = other.twin_columns(*table, &columns);
            shape = shape
                .map(|shape| Twin::rewrite(dialect(other.engine), other, *table, &shape).shape);
        }

        // One variant goes by the index's own name. At first, that is the variant with only old
        // columns. Once other migrations have moved a primary key to their new ids, it is the
        // variant for exactly those migrations.
        let is_index_itself =
            subset.len() == moved && subset.iter().all(|sharer| sharer.has_moved(present));
        let exists = |name: &str| catalog.index(&plan.tables[table], name).is_some();
        if is_index_itself {
            plan.indexes[number].columns = columns;
            plan.derived.twin_names.insert(original.name.clone(), twin);
            if original.primary {
                plan.derived.kept_names.insert(original.name.clone(), name);
            }
        } else if exists(&name) || exists(&twin) {
            plan.derived.variants.insert((table, name.clone()));
            plan.derived.twin_names.insert(name.clone(), twin);
            plan.details.tables[table].indexes[&name].shape = shape;
            let unique = original.unique;
            let variant = Index { table, name, columns, unique, primary: false, constraint: false };
            plan.indexes.push(variant);
        }
    }
}
