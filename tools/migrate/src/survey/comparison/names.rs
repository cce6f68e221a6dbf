//! Finds the app's indexes and foreign keys that have a name that the migration needs for a twin.

use super::{Comparison, Difference, Presence};
use crate::Phase;
use crate::engine::dialect;
use crate::schema::{Index, Plan, index_fact, reference_fact};
use crate::survey::sharing;

impl Comparison<'_> {
    /// `differences` may rename originals, whose twins then need other names.
    pub(super) fn taken_names(&self, differences: &[Difference]) -> Vec<Difference> {
        let mut plan = self.plan.clone();
        differences.iter().filter_map(|it| it.edit.as_ref()).for_each(|edit| plan.apply(edit));
        let each = [self.taken_by_indexes(&plan), self.taken_by_foreign_keys(&plan)].concat();
        let difference = |subject| Difference {
            blocks: Some(Phase::Constrained),
            // A rollback drops some twins by their names alone.
            blocks_leaving: &[Phase::Constrained],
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
        let mirrored = plan.mirrored();
        let is_unshared = |it: &&Index| {
            !plan.is_variant(it)
                && !sharing::is_shared(self.others, &plan.tables[it.table], &it.name)
        };
        let mut subjects = Vec::new();
        for original in plan.indexes.iter().filter(is_unshared) {
            let table = &plan.tables[original.table];
            let twin = plan.twin_name(&original.name);
            // If a primary key moves to the new ids, an index with this name keeps the old ids
            // unique.
            let kept = (original.primary && !plan.keep_key && !plan.widens())
                .then(|| plan.kept_name(&original.name));
            for index in self.catalog.indexes.iter().map(|found| &found.index) {
                let owner = &self.catalog.tables[index.table];
                let may_be_ours = if index.name == twin {
                    // In the mirrored plan, the "old" ids are the new ones.
                    mirrored.holds_old_ids(owner, &index.columns)
                        || self.is_remnant(original, index)
                } else if Some(&index.name) == kept.as_ref() {
                    index.unique && self.twins() != Presence::None
                } else {
                    continue;
                };
                let is_taken = if owner.is_same(table) {
                    !may_be_ours
                } else {
                    // On some engines, all indexes of a schema need different names.
                    !are_names_per_table && owner.schema == table.schema
                };
                subjects.extend(is_taken.then(|| index_fact(&index.name, owner)));
            }
        }
        subjects
    }

    /// Whether `found` is what a dropped or renamed column has left of the twin of `original`.
    fn is_remnant(&self, original: &Index, found: &Index) -> bool {
        self.twins() != Presence::None
            && self.damaged.tables().contains(&original.table)
            && !self.has_old_ids(found.table, &found.columns)
    }

    fn taken_by_foreign_keys(&self, plan: &Plan) -> Vec<String> {
        if self.has_table_sql() {
            return Vec::new();
        }
        let taken = plan.references.iter().filter_map(|original| {
            let table = &plan.tables[original.table];
            let found = self.catalog.foreign_key(table, &plan.twin_name(&original.name))?;
            // It cannot be our twin if we have created none yet, or if it is on the old columns.
            let is_taken =
                self.twins() == Presence::None || plan.holds_old_ids(table, &found.columns);
            is_taken.then(|| reference_fact(&found.name, table))
        });
        taken.collect()
    }
}
