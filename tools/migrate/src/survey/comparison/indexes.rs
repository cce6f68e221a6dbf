//! Compares the indexes, unique constraints and primary keys that include a column of ids.

use std::collections::BTreeSet;

use super::outcome::{Changed, Fate, Found, Outcome, fates, final_name, outcome, renames};
use super::{Addition, Comparison, Difference, Presence, Remedy};
use crate::Phase;
use crate::engine::{dialect, in_old_names};
use crate::schema::{
    Edit, Fingerprint, FoundIndex, Index, Plan, PlannedIndex, Property, Reference, Repair, Repairs,
    index_fact, suffixed,
};
use crate::survey::graph::copy_of_index;
use crate::survey::sharing;

/// Ends the name that an outdated index has while its successor is built.
const OUTDATED: &str = "_idgen_outdated";

impl Comparison<'_> {
    /// `foreign_keys` are the differences in the foreign keys, which may need an index.
    pub(super) fn indexes(&self, foreign_keys: &[Difference]) -> Vec<Difference> {
        let as_defined = sharing::as_defined(self.catalog, self.plan, self.others);
        let fingerprint = Fingerprint::new(&as_defined, &self.plan.tables);
        let mut differences = Vec::new();
        for (number, table) in self.plan.tables.iter().enumerate() {
            let planned = self.planned_indexes(number);
            let (mut originals, mut twins) = self.found_indexes(number);
            let as_original = |it: &PlannedIndex| (it.index.name.clone(), self.definition(it));
            let as_twin =
                |it: &PlannedIndex| (self.plan.twin_name(&it.index.name), self.shared(it));
            let expected_originals = Vec::from_iter(planned.iter().map(as_original));
            let expected_twins = Vec::from_iter(planned.iter().map(as_twin));
            // After these calls, `originals` and `twins` have only the indexes that the plan lacks.
            let of_originals = fates(&expected_originals, &mut originals, self.originals());
            let of_twins = fates(&expected_twins, &mut twins, self.twins());
            for ((planned, original), twin) in planned.iter().zip(of_originals).zip(of_twins) {
                let mut difference = self.index(planned, original, twin, foreign_keys);
                // The app has dropped a unique twin, and has another index on the new columns,
                // which may be its replacement. A rollback would leave the original, which enforces
                // the old rule.
                if let Some(it) = &mut difference
                    && it.drops.is_some()
                    && planned.index.unique
                    && !twins.is_empty()
                {
                    it.blocks_leaving = &[Phase::Constrained];
                }
                differences.extend(difference);
            }
            differences.extend(self.renamed_helpers(number, &mut originals, &mut twins));
            for Found { name, .. } in originals {
                let subject = index_fact(&name, table);
                // The plan has a finding for an index that existed then, and that gets no twin.
                let is_known = self.plan.fingerprint.get(&subject) == fingerprint.get(&subject);
                if !is_known && as_defined.index(table, &name).is_some() {
                    differences.push(Difference::added(Addition::index(table, &name)));
                }
            }
        }
        differences
    }

    /// The app's indexes of a table that get a twin, apart from the primary key.
    fn planned_indexes(&self, table: usize) -> Vec<PlannedIndex> {
        let of_app = |it: &&Index| it.table == table && !it.primary && !self.plan.is_variant(it);
        let with_shape = |index: &Index| PlannedIndex {
            index: index.clone(),
            shape: self.plan.text_of(Property::Shape(table, &index.name)).map(String::from),
        };
        self.plan.indexes.iter().filter(of_app).map(with_shape).collect()
    }

    /// The indexes of a table on old ids, and those on new ids alone. Both lists leave out a
    /// planned primary key, and the indexes that migrations have added for their own use.
    fn found_indexes(&self, table: usize) -> (Vec<Found<PlannedIndex>>, Vec<Found<PlannedIndex>>) {
        let plan = self.plan;
        // In the mirrored plan, the "old" ids are the new ones.
        let mirrored = plan.mirrored();
        let mut ours = vec![plan.order_index_name()];
        for index in plan.indexes.iter().filter(|it| it.table == table) {
            if index.primary || plan.is_variant(index) {
                ours.extend([plan.twin_name(&index.name), plan.kept_name(&index.name)]);
                ours.push(index.name.clone());
            }
        }
        let has_primary = plan.primaries().any(|primary| primary.table == table);
        let mut originals = Vec::new();
        let mut twins = Vec::new();
        for found in self.catalog.indexes_of(&plan.tables[table]) {
            let Index { name, columns, primary, .. } = &found.index;
            if ours.contains(name)
                || *primary && has_primary
                || self.is_beside_rowid(table, &found.index)
            {
                continue;
            }
            if plan.holds_old_ids(&plan.tables[table], columns) {
                originals.push(self.original(table, found));
            } else if mirrored.holds_old_ids(&plan.tables[table], columns) {
                twins.push(self.twin(&mirrored, table, found));
            }
        }
        (originals, twins)
    }

    fn original(&self, table: usize, found: &FoundIndex) -> Found<PlannedIndex> {
        let name = found.index.name.clone();
        match copy_of_index(self.plan, table, found) {
            (Some(copy), finding) => Found {
                name,
                definition: self.definition(&copy),
                shared: self.shared(&copy),
                // A primary key has more than a twin, so an adoption plans it from scratch.
                planned: (finding.is_none() && !copy.index.primary).then_some(copy),
            },
            (None, _) => {
                let definition = "an index that can have no twin".to_owned();
                Found { name, shared: definition.clone(), definition, planned: None }
            }
        }
    }

    /// Describes an index on new columns in terms of the old ones, so that it compares with the
    /// plan.
    fn twin(&self, mirrored: &Plan, table: usize, found: &FoundIndex) -> Found<PlannedIndex> {
        let columns = mirrored.twin_columns(table, &found.index.columns);
        let index = Index { table, columns, constraint: false, ..found.index.clone() };
        let twin = PlannedIndex { index, shape: found.shape.clone() };
        let (copy, _) = copy_of_index(mirrored, table, found);
        let can_be_copied_back = copy.is_some_and(|it| it.shape.is_some() == twin.shape.is_some());
        let shared = self.shared(&twin);
        Found {
            name: found.index.name.clone(),
            definition: shared.clone(),
            shared,
            planned: (can_be_copied_back && !found.index.primary).then_some(twin),
        }
    }

    /// The definition of an original.
    fn definition(&self, PlannedIndex { index, shape }: &PlannedIndex) -> String {
        let kind = match index {
            Index { primary: true, .. } => "primary key ",
            Index { constraint: true, .. } => "unique constraint ",
            Index { unique: true, .. } => "unique ",
            _ => "",
        };
        match shape {
            Some(shape) => format!("{kind}{}", in_old_names(self.plan, index.table, shape)),
            // SQLite's catalog mixes the columns of a condition or an expression with the others.
            None if self.has_table_sql() => {
                format!("a {kind}definition that names {}", index.columns.join(" and "))
            }
            None => format!("{kind}({})", index.columns.join(", ")),
        }
    }

    /// The part of a definition that the catalog shows in the same way for a twin. A twin is not a
    /// constraint before the last phase. The expressions of a widening's twin have further casts,
    /// and SQLite lists the columns of a partial index in the order of the table.
    fn shared(&self, planned: &PlannedIndex) -> String {
        let mut twin = planned.clone();
        twin.index.constraint = false;
        if self.plan.widens() || self.has_table_sql() {
            twin.shape = None;
            twin.index.columns.sort();
        }
        self.definition(&twin)
    }

    fn index(
        &self,
        planned: &PlannedIndex,
        original: Fate<PlannedIndex>,
        mut twin: Fate<PlannedIndex>,
        foreign_keys: &[Difference],
    ) -> Option<Difference> {
        let Index { table, ref name, .. } = planned.index;
        let is_shared = sharing::is_shared(self.others, &self.plan.tables[table], name);
        let is_damaged = self.damaged.indexes.contains(&planned.index);
        // Another migration may drop the twin of a shared index, and the next advance builds it
        // again.
        let is_dropped_by_other = is_shared && matches!(twin, Fate::Removed);
        // When a new column is dropped, the server drops its indexes, or removes the column from
        // them.
        let went_with_column = is_damaged && !matches!(twin, Fate::Renamed(_));
        // The app has asked for neither. If we followed the twin, we would drop or change the
        // original.
        if is_dropped_by_other || went_with_column {
            twin = Fate::Kept;
        }
        let blocks_leaving = twin.blocks_leaving();
        let subjects =
            [name, &self.plan.twin_name(name)].map(|it| index_fact(it, &self.plan.tables[table]));
        let (changed, fate) = match outcome(self.plan, &subjects, original, twin) {
            Outcome::Unchanged => return None,
            Outcome::Conflict(conflict) => return Some(*conflict),
            Outcome::Follow(changed, fate) => (changed, fate),
        };
        let subject = subjects[usize::from(changed == Changed::Twin)].clone();
        let obstacle = match is_shared {
            true => Some("another migration shares it"),
            false => self.obstacle(&planned.index, changed, &fate, foreign_keys),
        };
        if let Some(obstacle) = obstacle {
            let change = format!("{} ({obstacle})", fate.describe());
            return Some(
                Difference::new(subject, change, Remedy::Undo).stopping_rollback(blocks_leaving),
            );
        }
        // If the twin went with its column, there is nothing to rename or drop on that side. So
        // only the plan must follow the original, as if the app had changed both.
        let has_twin =
            self.catalog.index(&self.plan.tables[table], &self.plan.twin_name(name)).is_some();
        let has_nothing_to_repair = is_damaged && !has_twin && changed == Changed::Original;
        let sides = if has_nothing_to_repair { Changed::Both } else { changed };
        Some(self.follow_index(subject, planned, sides, fate).stopping_rollback(blocks_leaving))
    }

    /// Says why the migration cannot follow this change of an index, if it cannot.
    fn obstacle(
        &self,
        index: &Index,
        changed: Changed,
        fate: &Fate<PlannedIndex>,
        foreign_keys: &[Difference],
    ) -> Option<&'static str> {
        let follows_twin = changed == Changed::Twin;
        let cannot_be_copied = matches!(fate, Fate::Changed { now, .. } if now.planned.is_none());
        let removes_original = follows_twin && matches!(fate, Fate::Removed);
        let drops_other_side = changed != Changed::Both && !matches!(fate, Fate::Renamed(_));
        if index.constraint && self.plan.is_rebuilt() {
            // On SQLite, a constraint is part of the planned SQL of its table.
            Some("the copy of its table has it")
        } else if follows_twin && cannot_be_copied {
            Some("that has no meaning on the old ids")
        } else if removes_original && self.is_only_support(index, foreign_keys)
            || drops_other_side && self.is_referenced(index, foreign_keys)
        {
            Some("a foreign key needs it")
        } else {
            None
        }
    }

    /// Whether the twin of a foreign key refers to the columns of this index, and stays.
    fn is_referenced(&self, index: &Index, foreign_keys: &[Difference]) -> bool {
        let columns = BTreeSet::from_iter(&index.columns);
        let mut referring = self.plan.references.iter().filter(|it| it.to == index.table);
        index.unique
            && self.twins() != Presence::None
            && referring
                .any(|it| BTreeSet::from_iter(&it.to_columns) == columns && stays(it, foreign_keys))
    }

    /// Whether the server needs this original for a foreign key that stays.
    fn is_only_support(&self, index: &Index, foreign_keys: &[Difference]) -> bool {
        let mut own = self.plan.references.iter().filter(|it| it.table == index.table);
        dialect(self.plan.engine).facts().references_need_indexes
            && own.any(|reference| {
                let all =
                    self.catalog.indexes_of(&self.plan.tables[index.table]).map(|it| &it.index);
                let serving = all.filter(|it| it.columns.starts_with(&reference.columns));
                stays(reference, foreign_keys) && serving.map(|it| &it.name).eq([&index.name])
            })
    }

    fn follow_index(
        &self,
        subject: String,
        planned: &PlannedIndex,
        changed: Changed,
        fate: Fate<PlannedIndex>,
    ) -> Difference {
        let Index { table, ref name, .. } = planned.index;
        // The outdated index is the one on the side that the app has not changed.
        let has_outdated = changed != Changed::Both && self.twins() != Presence::None;
        let is_planned_anew = matches!(&fate, Fate::Changed { now, .. } if now.planned.is_none());
        let remedy =
            if has_outdated || is_planned_anew { Remedy::Adopt } else { Remedy::Automatic };
        let mut difference = Difference::new(subject, fate.describe(), remedy);
        let outdated =
            if changed == Changed::Twin { name.clone() } else { self.plan.twin_name(name) };
        let Repairs { early, late, .. } = &mut difference.repairs;
        let now = match fate {
            Fate::Kept | Fate::Removed => {
                difference.drops = (changed == Changed::Twin).then(|| format!("the index {name}"));
                late.extend(has_outdated.then_some(Repair::DropIndex { table, name: outdated }));
                None
            }
            Fate::Renamed(chosen) => {
                if has_outdated {
                    let each = renames(self.plan, changed, name, &chosen).into_iter();
                    early.extend(each.map(|(from, to)| Repair::RenameIndex { table, from, to }));
                }
                let index = Index {
                    name: final_name(self.plan, changed, &chosen),
                    ..planned.index.clone()
                };
                Some(PlannedIndex { index, ..planned.clone() })
            }
            Fate::Changed { now, .. } => {
                // Only an original needs a repair to be created. Each adoption builds missing
                // twins.
                if changed == Changed::Twin {
                    late.push(Repair::CreateIndex { table, name: name.clone() });
                }
                // The outdated index serves queries and foreign keys until its successor is built.
                // On partitions, both would need the same names.
                if has_outdated && self.plan.is_partitioned(table) {
                    early.push(Repair::DropIndex { table, name: outdated });
                } else if has_outdated {
                    let aside = suffixed(&outdated, OUTDATED);
                    early.push(Repair::RenameIndex { table, from: outdated, to: aside.clone() });
                    late.push(Repair::DropIndex { table, name: aside });
                }
                now.planned.map(|it| PlannedIndex {
                    index: Index { name: name.clone(), ..it.index },
                    ..it
                })
            }
        };
        if is_planned_anew {
            difference.addition = Some(Addition::index(&self.plan.tables[table], name));
        }
        // Earlier releases planned some indexes without their sort order or their comment. Such an
        // index differs from its plan although the app has changed nothing, so it must not block a
        // phase.
        let differs_only_in_details = now.as_ref().is_some_and(|now| now.index == planned.index);
        if differs_only_in_details && changed == Changed::Original && !self.has_details() {
            difference = difference.into_warning();
        }
        Difference { edit: Some(Edit::Index { table, name: name.clone(), now }), ..difference }
    }
}

/// Whether these differences leave the twin of a foreign key in place.
fn stays(reference: &Reference, foreign_keys: &[Difference]) -> bool {
    !foreign_keys.iter().any(|it| {
        matches!(&it.edit, Some(Edit::ForeignKey { table, name, now })
            if (*table, name) == (reference.table, &reference.name)
                && (now.is_none() || it.addition.is_some()))
    })
}
