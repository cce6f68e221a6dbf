//! Finds the app's indexes and foreign keys that have a name that the migration needs for a twin.

use super::{Comparison, Difference, Presence};
use crate::Phase;
use crate::engine::dialect;
use crate::schema::{FoundIndex, Index, Plan, index_fact, reference_fact};
use crate::survey::sharing;

impl Comparison<'_> {
    /// Returns a difference for each of the app's objects that has a twin's name. The `differences`
    /// found so far are applied first, because the twin of a renamed original needs another name.
    pub(super) fn taken_names(&self, differences: &[Difference]) -> Vec<Difference> {
        let mut plan = self.plan.clone();
        for edit in differences.iter().filter_map(|difference| difference.edit.as_ref()) {
            plan.apply(edit);
        }

        let each = [self.taken_by_indexes(&plan), self.taken_by_foreign_keys(&plan)].concat();
        let difference = |subject| Difference {
            blocks: Some(Phase::Constrained),
            // A rollback drops some twins by name, and would drop the app's object instead.
            blocks_rollback_from: &[Phase::Constrained],
            ..Difference::advised(
                subject,
                "got a name that the migration needs",
                "give it another name until the migration has ended".into(),
            )
        };
        each.into_iter().map(difference).collect()
    }

    fn taken_by_indexes(&self, plan: &Plan) -> Vec<String> {
        let are_names_per_table = dialect(plan.engine).facts().indexes_are_named_by_table;
        let is_unshared = |index: &&Index| {
            !plan.is_variant(index)
                && !sharing::is_shared(self.others, &plan.tables[index.table], &index.name)
        };

        let mut subjects = Vec::new();
        for original in plan.indexes.iter().filter(is_unshared) {
            let table = &plan.tables[original.table];
            let twin = plan.twin_name(&original.name);
            // If a primary key moves to the new ids, an index with this name keeps the old ids
            // unique.
            let moves_key = original.primary && !plan.keep_key && !plan.widens();
            let kept = if moves_key { Some(plan.kept_name(&original.name)) } else { None };

            for index in &self.catalog.indexes {
                let owner = &self.catalog.tables[index.table];
                let may_be_ours = if index.name == twin {
                    plan.holds_new_ids(owner, &index.columns) || self.is_remnant(original, index)
                } else if Some(&index.name) == kept.as_ref() {
                    index.unique && self.expected_twins() != Presence::None
                } else {
                    continue;
                };

                let is_taken = if owner.is_same(table) {
                    !may_be_ours
                } else {
                    // On some engines, all indexes of a schema need different names.
                    !are_names_per_table && owner.schema == table.schema
                };
                if is_taken {
                    subjects.push(index_fact(&index.name, owner));
                }
            }
        }
        subjects
    }

    /// Whether `found` is what a dropped or renamed column has left of the twin of `original`.
    fn is_remnant(&self, original: &Index, found: &FoundIndex) -> bool {
        self.expected_twins() != Presence::None
            && self.damaged.tables().contains(&original.table)
            && !self.has_old_ids(found.table, &found.columns)
    }

    fn taken_by_foreign_keys(&self, plan: &Plan) -> Vec<String> {
        if self.has_table_sql() {
            return Vec::new();
        }

        let mut subjects = Vec::new();
        for original in &plan.references {
            let table = &plan.tables[original.table];
            let Some(found) = self.catalog.foreign_key(table, &plan.twin_name(&original.name))
            else {
                continue;
            };

            // It cannot be our twin if we have created none yet, or if it is on the old columns.
            if self.expected_twins() == Presence::None || plan.holds_old_ids(table, &found.columns)
            {
                subjects.push(reference_fact(&found.name, table));
            }
        }
        subjects
    }
}
