//! Compares the columns of ids: NOT NULL, their defaults and their settings.

use std::collections::BTreeSet;

use super::{Comparison, Difference, Presence, Remedy};
use crate::Phase;
use crate::schema::{Carrier, Column, Edit, Repair, column_fact};

/// Which column of a pair the app has made NOT NULL, or has allowed to be NULL.
#[derive(Clone, Copy, PartialEq)]
enum Altered {
    /// The old column. The new one needs no repair: it has the same change, or no NOT NULL yet.
    OldWithoutRepair,
    /// The old column, and the new one must follow.
    Old,
    /// The new column, and the old one must follow.
    New,
}

impl Comparison<'_> {
    pub(super) fn columns(&self) -> Vec<Difference> {
        // On SQLite, the comparison of each table's SQL covers its columns.
        if self.has_table_sql() {
            return Vec::new();
        }

        let mut differences = Vec::new();
        for (number, carrier) in self.plan.carriers.iter().enumerate() {
            let find = |name: &str| self.catalog.column(&self.plan.tables[carrier.table], name);
            let Some(old) = find(&carrier.column.name) else { continue };
            match find(&carrier.new) {
                Some(new) if !self.damaged.carriers.contains(carrier) => {
                    differences.extend(self.nullability_difference(number, old, new));
                    differences.extend(self.default_difference(carrier, old, new));
                    differences.extend(self.early_new_default(carrier, new));
                    differences.extend(self.setting_differences(number));
                }
                // The new column was dropped, and perhaps created again without its NOT NULL.
                // Following it would drop the NOT NULL of the old column, so only a change of the
                // old one counts.
                new if old.nullable != carrier.column.nullable => {
                    // A missing new column needs no repair. Passing `old` in its place makes both
                    // agree.
                    differences.extend(self.nullability_difference(
                        number,
                        old,
                        new.unwrap_or(old),
                    ));
                }
                _ => {}
            }
        }
        differences
    }

    fn altered_nullability(&self, planned: &Column, old: &Column, new: &Column) -> Option<Altered> {
        let has_old_changed = old.nullable != planned.nullable;
        let has_new_changed = new.nullable != planned.nullable;
        // The last phase may allow NULL in an old column before it drops the column.
        let may_be_our_change = !planned.nullable && self.state.is_contracting();

        match self.expected_twins() {
            // Before `constrained`, the new column always allows NULL, so it says nothing about the
            // app.
            Presence::None if has_old_changed => Some(Altered::OldWithoutRepair),
            _ if has_old_changed && !may_be_our_change => {
                Some(if has_new_changed { Altered::OldWithoutRepair } else { Altered::Old })
            }
            // The migration has finished copying NOT NULL, so only the app can have changed it.
            Presence::All if has_new_changed => Some(Altered::New),
            _ => None,
        }
    }

    /// Returns a difference if the app has added or dropped NOT NULL on either column of a pair.
    fn nullability_difference(
        &self,
        carrier: usize,
        old: &Column,
        new: &Column,
    ) -> Option<Difference> {
        let Carrier { table, column: planned, .. } = &self.plan.carriers[carrier];
        let altered = self.altered_nullability(planned, old, new)?;
        let (changed, outdated) = match altered {
            Altered::OldWithoutRepair => (old, None),
            Altered::Old => (old, Some(new)),
            Altered::New => (new, Some(old)),
        };

        // The changed column differs from the plan, so it now has the opposite of the planned
        // value.
        let nullable = !planned.nullable;
        let subject = column_fact(&changed.name, &self.plan.tables[*table]);
        let change = if nullable { "lost its NOT NULL" } else { "became NOT NULL" };
        let is_in_key = self
            .plan
            .primaries()
            .any(|key| key.table == *table && key.columns.contains(&planned.name));
        if nullable && is_in_key {
            let change = format!("{change} (a primary key needs it)");
            return Some(Difference::new(subject, change, Remedy::Undo));
        }

        let mut difference = Difference::new(subject, change, Remedy::Adopt);
        if altered == Altered::New && nullable {
            difference.drops = Some(format!("the NOT NULL of {}", old.name));
        } else if altered == Altered::New {
            // Only the new column has the app's NOT NULL, so a rollback would lose it.
            difference.blocks_rollback_from = &[Phase::Constrained];
        }

        let repair =
            outdated.map(|column| Repair::SetNullable { carrier, column: column.name.clone() });
        // The triggers of a NOT NULL column work on one that allows NULL, but not the reverse. So
        // NOT NULL is dropped before the triggers are replaced, and is added afterwards.
        match nullable {
            true => difference.repairs.early.extend(repair),
            false => difference.repairs.late.extend(repair),
        }
        difference.repairs.replaces_triggers = true;
        Some(Difference { edit: Some(Edit::Nullable { carrier, nullable }), ..difference })
    }

    /// Finds a change of the old column's default that the last phase would lose. That phase
    /// derives the new column's default from the old default as the plan recorded it.
    fn default_difference(
        &self,
        carrier: &Carrier,
        old: &Column,
        new: &Column,
    ) -> Option<Difference> {
        let default_of_app = |column: &Column| {
            let is_ours = self.plan.method().has_placeholder(self.plan, carrier, column);
            if is_ours { None } else { column.default.clone() }
        };
        let planned = &carrier.column.default;
        let now = default_of_app(old);

        let has_changed = match carrier == self.plan.key() {
            // For the key, it only matters whether there is a default.
            true => planned.is_some() != now.is_some(),
            // A removed default only matters if the new column would inherit it, as it does a 0.
            false => *planned != now && (now.is_some() || self.plan.keeps_zero_default(carrier)),
        };

        // The change is not lost in a widening, which moves whatever default it finds in the last
        // phase. Nor is it lost with `keep_key`, which never drops the old column.
        let survives = self.plan.widens() || self.plan.keep_key;
        let has_new_default = default_of_app(new).is_some();
        if !has_changed || survives || has_new_default || self.state.is_contracting() {
            return None;
        }

        let subject = column_fact(&old.name, &self.plan.tables[carrier.table]);

        // The triggers would take a reference's default for an id that the client wrote. That harms
        // clients that write only new ids, which can come from `verified` on.
        let misleads_triggers = carrier != self.plan.key() && now.is_some();
        let first_blocked = if misleads_triggers { Phase::Verified } else { Phase::Contracted };

        let change = now.map_or("lost its default".into(), |now| format!("got the default {now}"));
        let blocks = if self.plan_has_all_details() { Some(first_blocked) } else { None };
        Some(Difference { blocks, ..Difference::new(subject, change, Remedy::Repeat) })
    }

    /// Finds a default on a reference's new column while clients may still write only old ids. After the
    /// swap, the triggers would take it for an id that the client wrote, and overwrite the old id.
    fn early_new_default(&self, carrier: &Carrier, new: &Column) -> Option<Difference> {
        let plan = self.plan;
        let default = new.default.as_ref()?;
        let has_old_writers =
            plan.has_phase(Phase::Swapped) && self.state.phase < Phase::OldWritesStopped;
        let is_ours = plan.method().has_placeholder(plan, carrier, new);
        if carrier == plan.key() || is_ours || !has_old_writers || !self.state.is_idle() {
            return None;
        }

        let subject = column_fact(&new.name, &plan.tables[carrier.table]);
        let advice = "it would replace the ids that the old version writes, so undo it until the phase \
            old-writes-stopped";
        Some(Difference {
            blocks: Some(Phase::Swapped),
            advice: Some(advice.into()),
            ..Difference::new(subject, format!("got the default {default}"), Remedy::Repeat)
        })
    }

    /// Compares the settings of a pair of columns, such as their comments. The new column outlives
    /// the old one, so a change of only the new column needs nothing.
    fn setting_differences(&self, carrier: usize) -> Vec<Difference> {
        let Carrier { table, column, new: new_name } = &self.plan.carriers[carrier];
        let table = &self.plan.tables[*table];
        let of_plan = self.plan.settings(carrier);
        let of_old = self.catalog.settings_of(table, &column.name);
        let of_new = self.catalog.settings_of(table, new_name);

        let mut differences = Vec::new();
        for setting in BTreeSet::from_iter(of_plan.keys().chain(of_old.keys()).chain(of_new.keys()))
        {
            let value = of_old.get(setting);
            let has_old_changed = value != of_plan.get(setting);
            let has_new_changed = of_new.get(setting) != of_plan.get(setting);
            let do_columns_differ = value != of_new.get(setting);
            let subject = format!("{setting} on {}", column_fact(&column.name, table));
            let differs = format!("differs from that on {new_name}");

            if !self.plan_has_all_details() {
                // The plan has no settings, so we cannot tell which side the app has changed.
                if do_columns_differ {
                    differences
                        .push(Difference::new(subject, differs, Remedy::Reconcile).into_warning());
                }
            } else if has_old_changed && has_new_changed && do_columns_differ {
                differences.push(Difference::new(subject, differs, Remedy::Reconcile));
            } else if has_old_changed {
                let mut difference = Difference::new(subject, "changed", Remedy::Automatic);
                if do_columns_differ {
                    let copy = Repair::CopySetting {
                        carrier,
                        setting: setting.clone(),
                        value: value.cloned(),
                    };
                    difference.repairs.late.push(copy);
                }
                difference.edit = Some(Edit::Setting {
                    carrier,
                    setting: setting.clone(),
                    value: value.cloned(),
                });
                differences.push(difference);
            }
        }
        differences
    }
}
