//! Compares the indexes, unique constraints and primary keys that include a column of ids.
//!
//! The `ObjectState` of an index says whether the app has kept, removed, renamed or changed it.

use std::collections::BTreeSet;

use super::outcome::{
    Changed, Found, ObjectState, Outcome, choose_side, final_name, renames, take_matches,
};
use super::{Addition, Comparison, Difference, Presence, Remedy};
use crate::Phase;
use crate::engine::{dialect, in_old_names};
use crate::schema::{
    Edit, Fingerprint, FoundIndex, Index, PlannedIndex, Reference, Repair, Repairs, index_fact,
    suffixed,
};
use crate::survey::graph::copy_of_index;
use crate::survey::sharing;

/// The name suffix of an outdated index while its replacement is being built.
const OUTDATED: &str = "_idgen_outdated";

/// The indexes that a table has in the database.
struct TableIndexes {
    /// Those on old ids.
    originals: Vec<Found<PlannedIndex>>,
    /// Those on new ids alone.
    twins: Vec<Found<PlannedIndex>>,
}

impl Comparison<'_> {
    /// Returns the differences in the indexes. `foreign_keys` holds the differences in the foreign
    /// keys, which decide whether an index is still needed.
    pub(super) fn indexes(&self, foreign_keys: &[Difference]) -> Vec<Difference> {
        let as_defined = sharing::catalog_as_app_defined_it(self.catalog, self.plan, self.others);
        let fingerprint = Fingerprint::new(&as_defined, &self.plan.tables);

        let mut differences = Vec::new();
        for (number, table) in self.plan.tables.iter().enumerate() {
            let mut unmatched = self.found_indexes(number);
            differences.extend(self.match_planned(number, &mut unmatched, foreign_keys));
            let TableIndexes { mut originals, mut twins } = unmatched;
            differences.extend(self.renamed_helpers(number, &mut originals, &mut twins));

            // The remaining originals are not in the plan.
            for Found { name, .. } in originals {
                let subject = index_fact(&name, table);
                // If the index is unchanged since planning, the app has not added it. It was left
                // out of the plan because it can get no twin, and the operator was told so then.
                let existed_at_planning =
                    self.plan.fingerprint.get(&subject) == fingerprint.get(&subject);
                if !existed_at_planning && as_defined.index(table, &name).is_some() {
                    differences.push(Difference::added(Addition::index(table, &name)));
                }
            }
        }
        differences
    }

    /// Compares the planned indexes of a table with those that were `found`. Afterwards, `found` has
    /// only the indexes that the plan lacks.
    fn match_planned(
        &self,
        table: usize,
        found: &mut TableIndexes,
        foreign_keys: &[Difference],
    ) -> Vec<Difference> {
        let planned = self.planned_indexes(table);
        let mut expected_originals = Vec::new();
        let mut expected_twins = Vec::new();
        for entry in &planned {
            let name = &entry.index.name;
            expected_originals.push((name.clone(), self.definition(entry)));
            expected_twins.push((self.plan.twin_name(name), self.common_definition(entry)));
        }

        let of_originals =
            take_matches(&expected_originals, &mut found.originals, self.expected_originals());
        let of_twins = take_matches(&expected_twins, &mut found.twins, self.expected_twins());

        let mut differences = Vec::new();
        for ((planned, original), twin) in planned.iter().zip(of_originals).zip(of_twins) {
            let Some(mut difference) = self.index_difference(planned, original, twin, foreign_keys)
            else {
                continue;
            };

            // The app has dropped a unique twin, and has another index on the new columns, which may
            // be its replacement. A rollback would leave the original, which enforces the old rule.
            let has_lost_unique_twin = difference.drops.is_some() && planned.index.unique;
            if has_lost_unique_twin && !found.twins.is_empty() {
                difference.blocks_rollback_from = &[Phase::Constrained];
            }
            differences.push(difference);
        }
        differences
    }

    /// The app's indexes of a table that get a twin, apart from the primary key.
    fn planned_indexes(&self, table: usize) -> Vec<PlannedIndex> {
        let of_app =
            |index: &&Index| index.table == table && !index.primary && !self.plan.is_variant(index);
        let with_shape = |index: &Index| PlannedIndex {
            index: index.clone(),
            shape: self.plan.shape(table, &index.name).map(String::from),
        };
        self.plan.indexes.iter().filter(of_app).map(with_shape).collect()
    }

    /// The indexes of a table on old ids, and those on new ids alone. Both lists omit a
    /// planned primary key, and the indexes that migrations have added for their own use.
    fn found_indexes(&self, table: usize) -> TableIndexes {
        let plan = self.plan;
        let mut ours = vec![plan.order_index_name()];
        for index in plan.indexes.iter().filter(|index| index.table == table) {
            if index.primary || plan.is_variant(index) {
                ours.extend([plan.twin_name(&index.name), plan.kept_name(&index.name)]);
                ours.push(index.name.clone());
            }
        }

        let has_primary = plan.primaries().any(|primary| primary.table == table);
        let mut originals = Vec::new();
        let mut twins = Vec::new();
        for found in self.catalog.indexes_of(&plan.tables[table]) {
            let FoundIndex { name, columns, primary, .. } = found;
            let is_planned_key = *primary && has_primary;
            if ours.contains(name) || is_planned_key || self.is_beside_rowid(table, found) {
                continue;
            }
            if plan.holds_old_ids(&plan.tables[table], columns) {
                originals.push(self.describe_original(table, found));
            } else if plan.holds_new_ids(&plan.tables[table], columns) {
                twins.push(self.describe_twin(table, found));
            }
        }
        TableIndexes { originals, twins }
    }

    /// Describes an index on old columns, so that it compares with the plan.
    fn describe_original(&self, table: usize, found: &FoundIndex) -> Found<PlannedIndex> {
        let name = found.name.clone();
        match copy_of_index(self.plan, table, found) {
            (Some(copy), finding) => Found {
                name,
                definition: self.definition(&copy),
                common_definition: self.common_definition(&copy),
                // Moving a primary key takes more than a twin. `None` makes an adoption plan it
                // from scratch.
                planned: if finding.is_none() && !copy.index.primary { Some(copy) } else { None },
            },
            (None, _) => {
                let definition = "an index that can have no twin".to_owned();
                Found { name, common_definition: definition.clone(), definition, planned: None }
            }
        }
    }

    /// Describes an index on new columns in terms of the old ones, so that it compares with the
    /// plan.
    fn describe_twin(&self, table: usize, found: &FoundIndex) -> Found<PlannedIndex> {
        let columns = self.plan.old_columns(table, &found.columns);
        let index = Index { columns, constraint: false, ..found.in_plan(table) };
        let twin = PlannedIndex { index, shape: found.shape.clone() };

        // Try to copy the index to the old columns, with a plan that has old and new names exchanged.
        // A copy that has lost its shape would be a different index.
        let (copy, _finding) = copy_of_index(&self.plan.mirrored(), table, found);
        let can_be_copied_back =
            copy.is_some_and(|copy| copy.shape.is_some() == twin.shape.is_some());

        let common_definition = self.common_definition(&twin);
        Found {
            name: found.name.clone(),
            definition: common_definition.clone(),
            common_definition,
            planned: if can_be_copied_back && !found.primary { Some(twin) } else { None },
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
    fn common_definition(&self, planned: &PlannedIndex) -> String {
        let mut twin = planned.clone();
        twin.index.constraint = false;
        if self.plan.widens() || self.has_table_sql() {
            twin.shape = None;
            twin.index.columns.sort();
        }
        self.definition(&twin)
    }

    /// Returns the difference for one planned index, given what has become of both its sides.
    fn index_difference(
        &self,
        planned: &PlannedIndex,
        original: ObjectState<PlannedIndex>,
        mut twin: ObjectState<PlannedIndex>,
        foreign_keys: &[Difference],
    ) -> Option<Difference> {
        let Index { table, ref name, .. } = planned.index;
        let is_shared = sharing::is_shared(self.others, &self.plan.tables[table], name);
        let is_damaged = self.damaged.indexes.contains(&planned.index);

        // Another migration may drop the twin of a shared index, and the next advance builds it
        // again.
        let is_dropped_by_other = is_shared && matches!(twin, ObjectState::Removed);
        // When a new column is dropped, the server drops its indexes, or removes the column from
        // them.
        let went_with_column = is_damaged && !matches!(twin, ObjectState::Renamed(_));
        // The app has asked for neither. If we followed the twin, we would drop or change the
        // original.
        if is_dropped_by_other || went_with_column {
            twin = ObjectState::Kept;
        }

        let blocks_rollback_from = twin.blocks_rollback_from();
        let subjects = [name, &self.plan.twin_name(name)]
            .map(|name| index_fact(name, &self.plan.tables[table]));
        let (changed, object_state) = match choose_side(self.plan, &subjects, original, twin) {
            Outcome::Unchanged => return None,
            Outcome::Conflict(conflict) => return Some(*conflict),
            Outcome::Follow(changed, object_state) => (changed, object_state),
        };

        let [original_subject, twin_subject] = subjects;
        let subject = if changed == Changed::Twin { twin_subject } else { original_subject };
        let has_lost_twin =
            changed == Changed::Twin && matches!(object_state, ObjectState::Removed);
        let restores_twin = if has_lost_twin { self.twin_statement(&planned.index) } else { None };

        let obstacle = match is_shared {
            true => Some("another migration shares it"),
            false => self.obstacle(&planned.index, changed, &object_state, foreign_keys),
        };
        if let Some(obstacle) = obstacle {
            let change = format!("{} ({obstacle})", object_state.describe());
            let difference = Difference::new(subject, change, Remedy::Undo);
            return Some(Difference { blocks_rollback_from, restores_twin, ..difference });
        }

        // If the twin went with its column, there is nothing to rename or drop on that side. So
        // only the plan must follow the original, as if the app had changed both.
        let has_twin =
            self.catalog.index(&self.plan.tables[table], &self.plan.twin_name(name)).is_some();
        let has_nothing_to_repair = is_damaged && !has_twin && changed == Changed::Original;
        let sides = if has_nothing_to_repair { Changed::Both } else { changed };
        let difference = self.follow_index(subject, planned, sides, object_state);
        Some(Difference { blocks_rollback_from, restores_twin, ..difference })
    }

    /// Returns the statement that creates the twin of an index. It works without the statements
    /// before it, which only shorten its lock on a partitioned table.
    fn twin_statement(&self, original: &Index) -> Option<String> {
        self.plan.method().create_twin(self.plan, original).pop()?.sql.pop()
    }

    /// Says why the migration cannot follow this change of an index, if it cannot.
    fn obstacle(
        &self,
        index: &Index,
        changed: Changed,
        object_state: &ObjectState<PlannedIndex>,
        foreign_keys: &[Difference],
    ) -> Option<&'static str> {
        let follows_twin = changed == Changed::Twin;
        let cannot_be_copied =
            matches!(object_state, ObjectState::Changed { now, .. } if now.planned.is_none());
        let removes_original = follows_twin && matches!(object_state, ObjectState::Removed);
        let drops_other_side =
            changed != Changed::Both && !matches!(object_state, ObjectState::Renamed(_));

        if index.constraint && self.plan.is_rebuilt() {
            // On SQLite, a constraint is part of the planned SQL of its table.
            Some("the copy of its table has it")
        } else if follows_twin && cannot_be_copied {
            Some("that has no meaning on the old ids")
        } else if (removes_original && self.is_only_support(index, foreign_keys))
            || (drops_other_side && self.is_referenced(index, foreign_keys))
        {
            Some("a foreign key needs it")
        } else {
            None
        }
    }

    /// Whether the twin of a foreign key refers to the columns of this index, and stays.
    fn is_referenced(&self, index: &Index, foreign_keys: &[Difference]) -> bool {
        let columns = BTreeSet::from_iter(&index.columns);
        let mut referring = self.plan.references.iter().filter(|key| key.to == index.table);
        index.unique
            && self.expected_twins() != Presence::None
            && referring.any(|key| {
                BTreeSet::from_iter(&key.to_columns) == columns && twin_stays(key, foreign_keys)
            })
    }

    /// Whether the server needs this original for a foreign key that stays.
    fn is_only_support(&self, index: &Index, foreign_keys: &[Difference]) -> bool {
        if !dialect(self.plan.engine).facts().references_need_indexes {
            return false;
        }

        let has_no_other_index = |key: &Reference| {
            let all = self.catalog.indexes_of(&self.plan.tables[index.table]);
            let serving = all.filter(|found| found.columns.starts_with(&key.columns));
            serving.map(|found| &found.name).eq([&index.name])
        };
        let mut of_table = self.plan.references.iter().filter(|key| key.table == index.table);
        of_table.any(|key| twin_stays(key, foreign_keys) && has_no_other_index(key))
    }

    /// Works out how the plan and the other side must follow the `object_state` of the `changed` side.
    /// Early repairs free names, and late ones run once the new twins exist.
    fn follow_index(
        &self,
        subject: String,
        planned: &PlannedIndex,
        changed: Changed,
        object_state: ObjectState<PlannedIndex>,
    ) -> Difference {
        let Index { table, ref name, .. } = planned.index;
        // The outdated index is the one on the side that the app has not changed.
        let has_outdated = changed != Changed::Both && self.expected_twins() != Presence::None;
        let is_planned_anew =
            matches!(&object_state, ObjectState::Changed { now, .. } if now.planned.is_none());
        let remedy =
            if has_outdated || is_planned_anew { Remedy::Adopt } else { Remedy::Automatic };
        let mut difference = Difference::new(subject, object_state.describe(), remedy);

        let outdated =
            if changed == Changed::Twin { name.clone() } else { self.plan.twin_name(name) };
        let Repairs { early, late, .. } = &mut difference.repairs;

        let now = match object_state {
            // `Kept` does not occur here, because the caller has returned for an unchanged index.
            ObjectState::Kept | ObjectState::Removed => {
                if changed == Changed::Twin {
                    difference.drops = Some(format!("the index {name}"));
                }
                if has_outdated {
                    late.push(Repair::DropIndex { table, name: outdated });
                }
                None
            }
            ObjectState::Renamed(chosen) => {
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
            ObjectState::Changed { now, .. } => {
                // Only an original needs a repair to be created. Each adoption builds missing
                // twins.
                if changed == Changed::Twin {
                    late.push(Repair::CreateIndex { table, name: name.clone() });
                }
                // Normally the outdated index is renamed, and serves queries until its successor is
                // built. In a partitioned table, the indexes of the partitions would keep the names
                // that the successor needs, so it is dropped first.
                if has_outdated && self.plan.is_partitioned(table) {
                    early.push(Repair::DropIndex { table, name: outdated });
                } else if has_outdated {
                    let aside = suffixed(&outdated, OUTDATED);
                    early.push(Repair::RenameIndex { table, from: outdated, to: aside.clone() });
                    late.push(Repair::DropIndex { table, name: aside });
                }
                now.planned.map(|changed| PlannedIndex {
                    index: Index { name: name.clone(), ..changed.index },
                    ..changed
                })
            }
        };

        if is_planned_anew {
            difference.addition = Some(Addition::index(&self.plan.tables[table], name));
        }
        // A plan without all details may lack an index's sort order or its comment. Such an
        // index differs from its plan although the app has changed nothing, so it must not block a
        // phase.
        let differs_only_in_details = now.as_ref().is_some_and(|now| now.index == planned.index);
        if differs_only_in_details && changed == Changed::Original && !self.plan_has_all_details() {
            difference = difference.into_warning();
        }
        Difference { edit: Some(Edit::Index { table, name: name.clone(), now }), ..difference }
    }
}

/// Whether these differences leave the twin of a foreign key in place.
fn twin_stays(reference: &Reference, foreign_keys: &[Difference]) -> bool {
    let removes_twin = |difference: &Difference| {
        let Some(Edit::ForeignKey { table, name, now }) = &difference.edit else { return false };
        let is_this_key = *table == reference.table && *name == reference.name;
        let is_dropped_or_replaced = now.is_none() || difference.addition.is_some();
        is_this_key && is_dropped_or_replaced
    };
    !foreign_keys.iter().any(removes_twin)
}
