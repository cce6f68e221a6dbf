//! Compares the primary keys that include a column of ids, and the indexes that help to move them.
//!
//! A key is *damaged* if the app may have dropped one of its new columns.

use super::outcome::Found;
use super::{Comparison, Difference, Presence, Remedy};
use crate::Phase;
use crate::engine::dialect;
use crate::schema::{Edit, FoundIndex, Index, Plan, PlannedIndex, ROOT, Repair, index_fact};
use crate::survey::sharing;

impl Comparison<'_> {
    pub(super) fn primary_keys(&self) -> Vec<Difference> {
        self.plan.primaries().filter_map(|planned| self.primary_key(planned)).collect()
    }

    /// Whether this index of `plan.tables[table]` keeps the new ids unique while the old key stays
    /// SQLite's rowid.
    pub(super) fn is_beside_rowid(&self, table: usize, index: &FoundIndex) -> bool {
        let is_on_new_key = table == ROOT && index.columns == [self.plan.key().new.as_str()];
        self.plan.keeps_rowid() && index.constraint && is_on_new_key
    }

    /// Finds out whether the app has renamed one of the two unique indexes that help to move a
    /// primary key: the twin, which becomes the key, and the index that keeps the old ids unique
    /// afterwards. The steps know both only by their names, so they would miss them.
    ///
    /// `originals` and `twins` are the indexes that match nothing in the plan. A renamed index is
    /// removed there, so that it does not count as added too.
    pub(super) fn renamed_helpers(
        &self,
        table: usize,
        originals: &mut Vec<Found<PlannedIndex>>,
        twins: &mut Vec<Found<PlannedIndex>>,
    ) -> Vec<Difference> {
        if self.expected_twins() != Presence::All || self.has_table_sql() {
            return Vec::new();
        }
        let Some(key) = self.plan.replaced().find(|key| key.table == table) else {
            return Vec::new();
        };

        let missing = self.plan.missing_indexes(self.catalog);
        let is_copy = |found: &mut Found<PlannedIndex>| {
            found
                .planned
                .as_ref()
                .is_some_and(|copy| copy.index.unique && copy.index.columns == key.columns)
        };

        let mut differences = Vec::new();
        for (helper, unmatched) in
            [(self.plan.kept_index(key), originals), (self.plan.twin_index(key), twins)]
        {
            if missing.contains(&helper)
                && let Some(found) = unmatched.extract_if(.., is_copy).next()
            {
                let subject = index_fact(&helper.name, &self.plan.tables[table]);
                let change = format!("was renamed to {}", found.name);
                differences.push(
                    Difference::new(subject, change, Remedy::Undo)
                        .blocking_rollback_from(&[Phase::Constrained, Phase::Swapped]),
                );
            }
        }
        differences
    }

    /// Returns a difference if the app has dropped, changed or renamed this primary key.
    fn primary_key(&self, planned: &Index) -> Option<Difference> {
        let table = &self.plan.tables[planned.table];
        let found = self.catalog.indexes_of(table).find(|index| index.primary);
        let is_damaged = self.damaged.indexes.contains(planned);
        let has_moved = self.state.phase >= Phase::Swapped && !is_damaged;
        let columns = match has_moved {
            true => self.plan.twin_columns(planned.table, &planned.columns),
            false => planned.columns.clone(),
        };

        // The phase does not always tell on which side the key is. An unfinished phase may have
        // moved it, an adoption moves the key of a restored column, and SQLite's steps create the
        // whole table.
        let may_be_on_either_side = is_damaged || !self.state.is_idle() || self.has_table_sql();
        let is_in_place = |found: &FoundIndex| {
            if may_be_on_either_side {
                let in_old_names = self.plan.old_columns(planned.table, &found.columns);
                in_old_names == planned.columns
            } else {
                found.columns == columns
            }
        };

        let change = match found {
            Some(found) if is_in_place(found) => return self.renamed_key(planned, found),
            Some(found) => {
                format!(
                    "changed from ({before}) to ({now})",
                    before = columns.join(", "),
                    now = found.columns.join(", ")
                )
            }
            None => "was removed".into(),
        };

        let mut difference =
            Difference::new(index_fact(&planned.name, table), change, Remedy::Undo);
        difference.advice = self.advice_to_restore(&Index { columns, ..planned.clone() }, found);
        Some(difference.blocking_rollback_from(&[Phase::Swapped]))
    }

    /// Returns advice with the statement that replaces the primary key `found` with `wanted`.
    /// Undoing the app's own schema change would put the key on the old columns, which is wrong
    /// after the swap.
    fn advice_to_restore(&self, wanted: &Index, found: Option<&FoundIndex>) -> Option<String> {
        let adopting = self.plan.method().adoption_steps()?;
        let table = &self.plan.tables[wanted.table];
        let is_name_taken =
            self.catalog.index(table, &wanted.name).is_some_and(|found| !found.primary);
        let lacks_column =
            wanted.columns.iter().any(|name| self.catalog.column(table, name).is_none());
        if is_name_taken || lacks_column {
            return None;
        }

        let mut changes = Vec::from_iter(found.map(|key| adopting.drop_primary_key(&key.name)));
        changes.push(adopting.add_primary_key(wanted));
        Some(format!(
            "to undo that, run: ALTER TABLE {table} {changes}; then keep this key until the migration has ended",
            table = dialect(self.plan.engine).name_of(table),
            changes = changes.join(", ")
        ))
    }

    /// Returns a difference if a primary key that is in place has another name than planned.
    fn renamed_key(&self, planned: &Index, found: &FoundIndex) -> Option<Difference> {
        let Index { table, name, .. } = planned;
        let subject = index_fact(name, &self.plan.tables[*table]);
        if found.name == *name {
            return None;
        }

        let remedy = if sharing::is_shared(self.others, &self.plan.tables[*table], name) {
            Remedy::Undo
        } else if self.expected_twins() == Presence::None {
            // No helping index exists yet, so only the plan must change.
            Remedy::Automatic
        } else {
            Remedy::Adopt
        };
        let mut difference =
            Difference::new(subject, format!("was renamed to {}", found.name), remedy);
        difference.blocks_rollback_from = &[Phase::Swapped];

        if remedy == Remedy::Adopt {
            // The names of both helping indexes derive from the name of the key.
            for name_of in [Plan::twin_name, Plan::kept_name] {
                let from = name_of(self.plan, name);
                let to = name_of(self.plan, &found.name);
                difference.repairs.early.push(Repair::RenameIndex { table: *table, from, to });
            }
        }

        let index = Index { name: found.name.clone(), ..planned.clone() };
        let now = Some(PlannedIndex { index, shape: None });
        Some(Difference {
            edit: Some(Edit::Index { table: *table, name: name.clone(), now }),
            ..difference
        })
    }
}
