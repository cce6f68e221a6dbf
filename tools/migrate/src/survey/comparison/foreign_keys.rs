//! Compares the foreign keys between columns of ids.
//!
//! The `ObjectState` of a foreign key says whether the app has kept, removed, renamed or changed
//! it.

use super::outcome::{
    Changed, Found, ObjectState, Outcome, choose_side, final_name, renames, take_matches,
};
use super::{Addition, Comparison, Difference, Presence, Remedy};
use crate::Phase;
use crate::engine::{Side, dialect};
use crate::schema::{
    Catalog, Edit, FoundReference, Index, Plan, Reference, Repair, reference_fact,
};

impl Comparison<'_> {
    pub(super) fn foreign_keys(&self) -> Vec<Difference> {
        let mut differences = Vec::new();
        // The names of the originals that belong to a planned foreign key, with their tables.
        let mut matched = Vec::new();
        // On SQLite, the comparison of each table's SQL covers its planned foreign keys.
        if !self.has_table_sql() {
            for table in 0..self.plan.tables.len() {
                let planned =
                    Vec::from_iter(self.plan.references.iter().filter(|key| key.table == table));
                let (of_originals, names) = self.states_of_originals(table, &planned);
                matched.extend(names.into_iter().map(|name| (table, name)));
                differences.extend(self.planned_foreign_keys(table, &planned, of_originals));
            }
        }

        for added in self.catalog.references.iter().filter(|key| self.is_added(key, &matched)) {
            differences.push(Difference::added(Addition::foreign_key(
                &self.catalog.tables[added.table],
                &added.name,
            )));
        }
        differences
    }

    /// Compares the planned foreign keys of a table with their originals and their twins.
    fn planned_foreign_keys(
        &self,
        table: usize,
        planned: &[&Reference],
        of_originals: Vec<ObjectState<Reference>>,
    ) -> Vec<Difference> {
        let expected =
            planned.iter().map(|key| (self.plan.twin_name(&key.name), definition(self.plan, key)));
        let mut unmatched = find_twins(self.plan, self.catalog, table);
        let of_twins =
            take_matches(&Vec::from_iter(expected), &mut unmatched, self.expected_twin_keys());

        let mut differences = Vec::new();
        for ((planned, original), twin) in planned.iter().zip(of_originals).zip(of_twins) {
            let (original, twin) = self.ignore_unintended_removal(planned, original, twin);
            let mut unplanned = unmatched.iter().filter_map(|found| found.planned.as_ref());
            let has_successor = unplanned.any(|key| key.columns == planned.columns);
            let blocks_rollback_from = match twin {
                // The app has replaced the twin with another foreign key on the same columns. A
                // rollback would leave the original, which enforces the old rule.
                ObjectState::Removed if has_successor => &[Phase::Constrained],
                _ => self.blocks_rollback_from(planned, &original, &twin),
            };

            let difference = self.foreign_key_difference(planned, original, twin);
            differences.extend(
                difference
                    .map(|difference| difference.blocking_rollback_from(blocks_rollback_from)),
            );
        }
        differences
    }

    /// Returns the state of the original of each planned foreign key of a table, and the names that
    /// these originals have now.
    fn states_of_originals(
        &self,
        table: usize,
        planned: &[&Reference],
    ) -> (Vec<ObjectState<Reference>>, Vec<String>) {
        let presence = self.expected_original_keys();
        let mut unmatched = find_originals(self.plan, self.catalog, table);
        let mut names = Vec::from_iter(unmatched.iter().map(|found| found.name.clone()));
        let expected = planned.iter().map(|key| (key.name.clone(), definition(self.plan, key)));
        let mut object_states = take_matches(&Vec::from_iter(expected), &mut unmatched, presence);

        for (planned, object_state) in planned.iter().zip(&mut object_states) {
            // The migration may have dropped this original itself. If the app has since added a
            // foreign key on the same columns, that counts as a change of the original.
            if presence == Presence::Uncertain && !names.contains(&planned.name) {
                *object_state = take_replacement(self.plan, planned, &mut unmatched);
            }
        }

        names.retain(|name| !unmatched.iter().any(|found| found.name == *name));
        (object_states, names)
    }

    /// Says whether the originals should exist. On PostgreSQL, the transaction that moves the
    /// primary keys also drops them.
    fn expected_original_keys(&self) -> Presence {
        let is_on_old_ids = |primary: &Index| {
            let found = self.catalog.index(&self.plan.tables[primary.table], &primary.name);
            found.is_some_and(|found| self.has_old_ids(found.table, &found.columns))
        };

        // The swap may have been interrupted after that transaction, before the phase was recorded.
        let has_moved_keys = self.state.under_way == Some(Phase::Swapped)
            && !self.plan.primaries().any(is_on_old_ids);
        let has_swapped = self.state.phase >= Phase::Swapped || has_moved_keys;
        match has_swapped && dialect(self.plan.engine).facts().swap_drops_index {
            true => Presence::Uncertain,
            false => self.expected_originals(),
        }
    }

    /// Says whether the twins should exist. A widening has none before its last phase.
    fn expected_twin_keys(&self) -> Presence {
        if self.plan.widens() {
            return Presence::None;
        }
        match self.expected_twins() {
            // The swap adds the foreign keys of partitioned tables in several steps.
            Presence::All if self.state.under_way.is_some() => Presence::Uncertain,
            presence => presence,
        }
    }

    /// Whether a foreign key of the catalog refers to old ids, and the plan lacks it.
    fn is_added(&self, found: &FoundReference, matched: &[(usize, String)]) -> bool {
        let whole = self.catalog.top_level_table(found.table);
        let table = self.plan.number_of(self.catalog, whole);
        let is_planned = |key: &Reference| Some(key.table) == table && key.columns == found.columns;
        // SQLite's foreign keys have made-up names, and those of a partition have names of their
        // own. So these are matched by their columns, and all others by name.
        let is_known = match self.has_table_sql() || whole != found.table {
            true => self.plan.references.iter().any(is_planned),
            false => {
                matched.iter().any(|(number, name)| Some(*number) == table && *name == found.name)
            }
        };

        // The check for foreign keys outside the migration reports those of other partitioned
        // tables.
        let is_outside = self.catalog.is_partitioned(found.table)
            && !self.plan.holds_old_ids(&self.catalog.tables[whole], &found.columns);
        self.has_old_ids(found.to, &found.to_columns) && !is_known && !is_outside
    }

    /// Corrects the states if the twin is gone although the app did not mean to drop the foreign
    /// key. Otherwise an adoption would drop the original too, and nothing would enforce the
    /// reference.
    fn ignore_unintended_removal(
        &self,
        planned: &Reference,
        original: ObjectState<Reference>,
        twin: ObjectState<Reference>,
    ) -> (ObjectState<Reference>, ObjectState<Reference>) {
        let is_added_again = self.expected_original_keys() == Presence::Uncertain
            && self.catalog.foreign_key(&self.plan.tables[planned.table], &planned.name).is_some();
        match (original, twin) {
            // The twin went with a dropped new column.
            (original, ObjectState::Removed) if self.damaged.references.contains(planned) => {
                (original, ObjectState::Kept)
            }
            // The app has dropped the twin, and has put the successor on the old columns.
            (original @ ObjectState::Changed { .. }, ObjectState::Removed) => {
                (original, ObjectState::Kept)
            }
            // The migration had dropped the original. The app has then dropped the twin, and has
            // added the planned foreign key to the old columns again. That one needs a new twin.
            (ObjectState::Kept, ObjectState::Removed) if is_added_again => {
                let now = describe(self.plan, planned.clone());
                (ObjectState::Changed { before: "its twin".into(), now }, ObjectState::Kept)
            }
            object_states => object_states,
        }
    }

    /// Returns the phases whose rollback these changes block. If the swap has dropped the
    /// originals, its rollback creates them again from the plan. It can use a changed definition,
    /// but would not find a foreign key whose name has changed.
    fn blocks_rollback_from(
        &self,
        planned: &Reference,
        original: &ObjectState<Reference>,
        twin: &ObjectState<Reference>,
    ) -> &'static [Phase] {
        let is_recreated = self.expected_original_keys() == Presence::Uncertain;
        match (original, twin) {
            (_, ObjectState::Renamed(_)) if is_recreated => &[Phase::Swapped],
            (ObjectState::Changed { now, .. }, _) if is_recreated && now.name != planned.name => {
                &[Phase::Swapped]
            }
            (ObjectState::Changed { now, .. }, ObjectState::Changed { now: twin, .. }) => {
                if now.common_definition == twin.common_definition {
                    &[]
                } else {
                    &[Phase::Constrained, Phase::Swapped]
                }
            }
            _ => twin.blocks_rollback_from(),
        }
    }

    /// Returns the difference for one planned foreign key, given what has become of both its sides.
    fn foreign_key_difference(
        &self,
        planned: &Reference,
        original: ObjectState<Reference>,
        twin: ObjectState<Reference>,
    ) -> Option<Difference> {
        let Reference { table, ref name, .. } = *planned;
        let twin_name = self.plan.twin_name(name);
        let subjects =
            [name, &twin_name].map(|name| reference_fact(name, &self.plan.tables[table]));
        let (changed, object_state) = match choose_side(self.plan, &subjects, original, twin) {
            Outcome::Unchanged => return self.validation_difference(planned),
            Outcome::Conflict(conflict) => return Some(*conflict),
            Outcome::Follow(changed, object_state) => (changed, object_state),
        };

        let [original_subject, twin_subject] = subjects;
        let subject = if changed == Changed::Twin { twin_subject } else { original_subject };
        self.follow_foreign_key(subject, planned, changed, object_state)
    }

    /// Works out how the plan and the other side must follow the `object_state` of the `changed` side.
    fn follow_foreign_key(
        &self,
        subject: String,
        planned: &Reference,
        changed: Changed,
        object_state: ObjectState<Reference>,
    ) -> Option<Difference> {
        let Reference { table, ref name, .. } = *planned;
        let twin_name = self.plan.twin_name(name);
        let mut difference = Difference::new(subject, object_state.describe(), Remedy::Adopt);

        // The app may have dropped the twin, and reused its name for the changed original. Dropping
        // the twin by name would then drop the app's new foreign key.
        let has_twin_name =
            matches!(&object_state, ObjectState::Changed { now, .. } if now.name == twin_name);
        // The foreign key on the side that the app has not changed.
        let outdated = match changed {
            Changed::Original if has_twin_name => None,
            Changed::Original => Some(twin_name),
            Changed::Twin => Some(name.clone()),
            Changed::Both => None,
        };
        let drop_outdated = outdated.map(|name| Repair::DropForeignKey { table, name });

        let now = match object_state {
            // `Kept` does not occur here, because the caller has returned for an unchanged foreign
            // key.
            ObjectState::Kept | ObjectState::Removed => {
                if changed == Changed::Twin {
                    difference.drops = Some(format!("the foreign key {name}"));
                }
                difference.repairs.early.extend(drop_outdated);
                None
            }
            ObjectState::Renamed(chosen) => {
                for (from, to) in renames(self.plan, changed, name, &chosen) {
                    difference.repairs.early.push(Repair::RenameForeignKey { table, from, to });
                }
                Some(Reference { name: final_name(self.plan, changed, &chosen), ..planned.clone() })
            }
            ObjectState::Changed { now, .. } => {
                difference.repairs.early.extend(drop_outdated);
                let mut now = now.planned?;
                if changed == Changed::Original {
                    // The changed original is planned like an added one, and so gets a new twin.
                    difference.addition =
                        Some(Addition::foreign_key(&self.plan.tables[table], &now.name));
                } else {
                    now.name.clone_from(name);
                }
                if changed == Changed::Twin && self.expected_original_keys() == Presence::All {
                    let create = Repair::CreateForeignKey { table, name: name.clone() };
                    difference.repairs.late.push(create);
                }

                // Earlier releases did not record which columns SET NULL clears. If only that
                // differs from their plan, the app may have changed nothing, so it must not block a
                // phase.
                let differs_only_in_details =
                    *planned == Reference { cleared: Vec::new(), ..now.clone() };
                if !self.plan_has_all_details() && differs_only_in_details {
                    difference = difference.into_warning();
                }
                Some(now)
            }
        };

        difference.repairs.replaces_triggers = true;
        difference.edit = Some(Edit::ForeignKey { table, name: name.clone(), now });
        Some(difference)
    }

    /// Returns a difference if the app has validated a foreign key whose twin is NOT VALID.
    fn validation_difference(&self, planned: &Reference) -> Option<Difference> {
        let table = &self.plan.tables[planned.table];
        let twin = self.plan.twin_name(&planned.name);
        let is_valid = |name: &str| {
            let found = self.catalog.foreign_key(table, name)?;
            Some(!self.catalog.unvalidated.contains(&(found.table, name.to_owned())))
        };
        let is_only_original_valid = is_valid(&planned.name)? && !is_valid(&twin)?;
        if self.expected_twin_keys() != Presence::All || !is_only_original_valid {
            return None;
        }

        let subject = reference_fact(&planned.name, table);
        let mut difference = Difference::new(subject, "was validated", Remedy::Automatic);
        let validate = Repair::ValidateForeignKey { table: planned.table, name: twin };
        difference.repairs.late.push(validate);
        Some(difference)
    }
}

/// After the last phase, gives the planned foreign keys the definitions that their twins have now.
/// An engine that cannot rename a foreign key creates it again from the plan.
pub(crate) fn follow_twins(plan: &mut Plan, catalog: &Catalog) {
    for Reference { table, name, .. } in plan.references.clone() {
        let Some(twin) = catalog.foreign_key(&plan.tables[table], &plan.twin_name(&name)) else {
            continue;
        };
        if let Some(twin) = plan.reference_from(catalog, twin) {
            let now = Reference { name: name.clone(), ..plan.reference_on_old_columns(&twin) };
            plan.apply(&Edit::ForeignKey { table, name, now: Some(now) });
        }
    }
}

/// Looks in `unmatched` for a foreign key that replaces `planned`, and removes it from that list.
///
/// Once the migration has dropped an original, the app can change it only by adding a new one,
/// perhaps under another name. So any foreign key from the same columns to the same table counts.
fn take_replacement(
    plan: &Plan,
    planned: &Reference,
    unmatched: &mut Vec<Found<Reference>>,
) -> ObjectState<Reference> {
    let is_successor = |found: &mut Found<Reference>| {
        found
            .planned
            .as_ref()
            .is_some_and(|key| key.columns == planned.columns && key.to == planned.to)
    };
    match unmatched.extract_if(.., is_successor).next() {
        Some(now) => ObjectState::Changed { before: definition(plan, planned), now },
        None => ObjectState::Kept,
    }
}

fn definition(plan: &Plan, reference: &Reference) -> String {
    reference.definition(&plan.tables[reference.to])
}

/// The foreign keys of `plan.tables[table]` that lead from ids to ids of this `side`, and that need
/// no further column to be migrated.
fn between_ids(plan: &Plan, catalog: &Catalog, table: usize, side: Side) -> Vec<Reference> {
    let all = catalog.references.iter().filter_map(|key| plan.reference_from(catalog, key));
    all.filter(|key| key.table == table && links_ids(plan, key, side)).collect()
}

/// Whether a foreign key points to ids of this `side`, and only from columns that hold such ids.
fn links_ids(plan: &Plan, key: &Reference, side: Side) -> bool {
    let holds_ids = |table, column: &String| {
        plan.carriers_of(table).any(|carrier| side.column(carrier) == column)
    };

    let points_to_ids = key.to_columns.iter().any(|to| holds_ids(key.to, to));
    let mut pairs = key.columns.iter().zip(&key.to_columns);
    let needs_further_column =
        pairs.any(|(from, to)| holds_ids(key.to, to) && !holds_ids(key.table, from));
    points_to_ids && !needs_further_column
}

/// Describes a table's foreign keys between old ids.
fn find_originals(plan: &Plan, catalog: &Catalog, table: usize) -> Vec<Found<Reference>> {
    let originals = between_ids(plan, catalog, table, Side::Old);
    originals.into_iter().map(|original| describe(plan, original)).collect()
}

/// Like `find_originals`, for the new ids. The definitions name the old columns.
fn find_twins(plan: &Plan, catalog: &Catalog, table: usize) -> Vec<Found<Reference>> {
    let twins = between_ids(plan, catalog, table, Side::New);
    twins.iter().map(|twin| describe(plan, plan.reference_on_old_columns(twin))).collect()
}

fn describe(plan: &Plan, reference: Reference) -> Found<Reference> {
    let definition = definition(plan, &reference);
    Found {
        name: reference.name.clone(),
        common_definition: definition.clone(),
        definition,
        planned: Some(reference),
    }
}
