//! Decides how the migration follows what the app has done to a foreign key between ids.
//!
//! `foreign_key_pairs.rs` finds the two sides of each planned foreign key: the original and its
//! twin. Three steps then lead from such a [`Pair`] to a [`Difference`]:
//!
//! 1. If the twin is gone, find out why ([`MissingTwin`]). The app may not have meant to drop it.
//! 2. Name what the app has done ([`Situation`]), unless the two sides contradict each other.
//! 3. Choose the edit of the plan, and the repairs of the side that the app has not changed.

use super::foreign_key_pairs::{ForeignKeys, Pair, describe};
use super::outcome::{Changed, ObjectState, Outcome, choose_side, final_name, renames};
use super::{Addition, Comparison, Difference, Presence, Remedy};
use crate::Phase;
use crate::schema::{Catalog, Edit, Plan, Reference, Repair, reference_fact};

/// Why the twin of a foreign key is gone.
enum MissingTwin {
    /// The server has dropped it with its new column.
    WentWithColumn,
    /// The app has dropped it, and has put the successor on the old columns.
    OriginalRedefined,
    /// The migration had dropped the original. The app has then dropped the twin, and has added the
    /// planned foreign key to the old columns again.
    OriginalAddedAgain,
    /// Nothing else explains it, so the app no longer wants this foreign key.
    Unwanted,
}

/// What the app has done to a planned foreign key. A redefinition holds the new definition, in
/// terms of the old columns.
enum Situation {
    OriginalDropped,
    TwinDropped,
    BothDropped,
    Renamed { changed: Changed, chosen: String },
    OriginalRedefined(Reference),
    TwinRedefined(Reference),
    BothRedefined(Reference),
}

impl Situation {
    /// Names the situation in which the `changed` side has this state. `None` if it is unchanged.
    fn of(changed: Changed, state: ObjectState<Reference>) -> Option<Self> {
        use ObjectState::{Kept, Removed, Renamed};

        Some(match (changed, state) {
            (_, Kept) => return None,
            (Changed::Original, Removed) => Self::OriginalDropped,
            (Changed::Twin, Removed) => Self::TwinDropped,
            (Changed::Both, Removed) => Self::BothDropped,
            (_, Renamed(chosen)) => Self::Renamed { changed, chosen },
            (_, ObjectState::Changed { now, .. }) => match changed {
                Changed::Original => Self::OriginalRedefined(now.planned?),
                Changed::Twin => Self::TwinRedefined(now.planned?),
                Changed::Both => Self::BothRedefined(now.planned?),
            },
        })
    }
}

impl Comparison<'_> {
    pub(super) fn foreign_keys(&self) -> Vec<Difference> {
        let ForeignKeys { pairs, added } = self.match_foreign_keys();

        let mut differences = Vec::new();
        for mut pair in pairs {
            self.ignore_unintended_removal(&mut pair);
            differences.extend(self.foreign_key_difference(pair));
        }
        for key in added {
            let addition = Addition::foreign_key(&self.catalog.tables[key.table], &key.name);
            differences.push(Difference::added(addition));
        }
        differences
    }

    /// Counts a missing twin as unchanged unless the app meant to drop the foreign key. Otherwise an
    /// adoption would drop the original too, and nothing would enforce the reference.
    fn ignore_unintended_removal(&self, pair: &mut Pair<'_>) {
        if !matches!(pair.twin, ObjectState::Removed) {
            return;
        }

        match self.explain_missing_twin(pair) {
            MissingTwin::Unwanted => {}
            MissingTwin::WentWithColumn | MissingTwin::OriginalRedefined => {
                pair.twin = ObjectState::Kept;
            }
            // The original needs a new twin, just like a redefined one.
            MissingTwin::OriginalAddedAgain => {
                let now = describe(self.plan, pair.planned.clone());
                pair.original = ObjectState::Changed { before: "its twin".into(), now };
                pair.twin = ObjectState::Kept;
            }
        }
    }

    fn explain_missing_twin(&self, Pair { planned, original, .. }: &Pair<'_>) -> MissingTwin {
        let table = &self.plan.tables[planned.table];
        let is_added_again = self.may_have_dropped_original_keys()
            && self.catalog.foreign_key(table, &planned.name).is_some();

        match original {
            _ if self.damaged.references.contains(planned) => MissingTwin::WentWithColumn,
            ObjectState::Changed { .. } => MissingTwin::OriginalRedefined,
            ObjectState::Kept if is_added_again => MissingTwin::OriginalAddedAgain,
            _ => MissingTwin::Unwanted,
        }
    }

    /// Returns the difference for one planned foreign key, if it has one.
    fn foreign_key_difference(&self, pair: Pair<'_>) -> Option<Difference> {
        let blocked_rollbacks = self.blocked_rollbacks(&pair);
        let Pair { planned, original, twin, .. } = pair;
        let subjects = [&planned.name, &self.plan.twin_name(&planned.name)]
            .map(|name| reference_fact(name, &self.plan.tables[planned.table]));

        let difference = match choose_side(self.plan, &subjects, original, twin) {
            Outcome::Unchanged => self.validation_difference(planned)?,
            Outcome::Conflict(conflict) => *conflict,
            Outcome::Follow(changed, state) => {
                let [of_original, of_twin] = subjects;
                let subject = if changed == Changed::Twin { of_twin } else { of_original };
                let adoption = Difference::new(subject, state.describe(), Remedy::Adopt);
                self.follow_foreign_key(adoption, planned, Situation::of(changed, state)?)
            }
        };
        Some(difference.blocking_rollback_from(blocked_rollbacks))
    }

    /// Adds to `difference` how an adoption changes the plan and the database in this situation.
    fn follow_foreign_key(
        &self,
        mut difference: Difference,
        planned: &Reference,
        situation: Situation,
    ) -> Difference {
        let Reference { table, ref name, .. } = *planned;
        let twin_name = self.plan.twin_name(name);
        let drop_original = Repair::DropForeignKey { table, name: name.clone() };
        let drop_twin = Repair::DropForeignKey { table, name: twin_name.clone() };
        let is_renamed = matches!(situation, Situation::Renamed { .. });

        let repairs = &mut difference.repairs;
        let now = match situation {
            Situation::OriginalDropped => {
                repairs.early.push(drop_twin);
                None
            }
            Situation::TwinDropped => {
                repairs.early.push(drop_original);
                difference.drops = Some(format!("the foreign key {name}"));
                None
            }
            Situation::BothDropped => None,
            Situation::Renamed { changed, chosen } => {
                for (from, to) in renames(self.plan, changed, name, &chosen) {
                    repairs.early.push(Repair::RenameForeignKey { table, from, to });
                }
                Some(Reference { name: final_name(self.plan, changed, &chosen), ..planned.clone() })
            }
            Situation::OriginalRedefined(now) => {
                // The app may have dropped the twin, and reused its name for the original. Dropping
                // the twin by name would then drop the app's new foreign key.
                if now.name != twin_name {
                    repairs.early.push(drop_twin);
                }
                // The original is planned like an added one, and so gets a new twin.
                let addition = Addition::foreign_key(&self.plan.tables[table], &now.name);
                difference.addition = Some(addition);
                Some(now)
            }
            Situation::TwinRedefined(now) => {
                repairs.early.push(drop_original);
                if !self.may_have_dropped_original_keys() {
                    repairs.late.push(Repair::CreateForeignKey { table, name: name.clone() });
                }
                Some(Reference { name: name.clone(), ..now })
            }
            Situation::BothRedefined(now) => Some(Reference { name: name.clone(), ..now }),
        };
        repairs.replaces_triggers = true;

        if !is_renamed && now.as_ref().is_some_and(|now| self.may_be_unchanged(planned, now)) {
            difference = difference.into_warning();
        }
        Difference { edit: Some(Edit::ForeignKey { table, name: name.clone(), now }), ..difference }
    }

    /// Whether the app may have changed nothing, although `now` differs from the plan. A plan
    /// without all details does not say which columns SET NULL clears.
    fn may_be_unchanged(&self, planned: &Reference, now: &Reference) -> bool {
        !self.plan_has_all_details() && *planned == Reference { cleared: Vec::new(), ..now.clone() }
    }

    /// Returns the phases that a rollback must not leave while this pair differs from the plan.
    fn blocked_rollbacks(&self, pair: &Pair<'_>) -> &'static [Phase] {
        // If the swap has dropped the originals, its rollback creates them again from the plan. It
        // can use a changed definition, but would not find a foreign key whose name has changed.
        let needs_planned_names = self.may_have_dropped_original_keys();

        match (&pair.original, &pair.twin) {
            // The app has replaced the twin with another foreign key on the same columns. A
            // rollback would leave the original, which enforces the old rule.
            (_, ObjectState::Removed) if pair.has_rival_twin => &[Phase::Constrained],
            (_, ObjectState::Renamed(_)) if needs_planned_names => &[Phase::Swapped],
            (ObjectState::Changed { now, .. }, _)
                if needs_planned_names && now.name != pair.planned.name =>
            {
                &[Phase::Swapped]
            }
            // If both sides have the app's new rule, either one may stay.
            (ObjectState::Changed { now, .. }, ObjectState::Changed { now: twin, .. }) => {
                let agree = now.common_definition == twin.common_definition;
                if agree { &[] } else { &[Phase::Constrained, Phase::Swapped] }
            }
            (_, twin) => twin.blocks_rollback_from(),
        }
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
