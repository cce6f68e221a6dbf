//! Compares the columns of ids: NOT NULL, their defaults and their settings.

use std::collections::BTreeSet;

use super::{Comparison, Difference, Presence, Remedy};
use crate::Phase;
use crate::schema::{Carrier, Column, Edit, Repair, column_fact};

impl Comparison<'_> {
    pub(super) fn columns(&self) -> Vec<Difference> {
        let mut differences = Vec::new();
        for (number, carrier) in
            self.plan.carriers.iter().enumerate().filter(|_| !self.has_table_sql())
        {
            let find = |name: &str| self.catalog.column(&self.plan.tables[carrier.table], name);
            let Some(old) = find(&carrier.column.name) else { continue };
            let new = find(&carrier.new);
            let Some(new) = new.filter(|_| !self.damaged.carriers.contains(carrier)) else {
                // Only the old column tells what the app wants.
                if old.nullable != carrier.column.nullable {
                    differences.extend(self.nullability(number, old, new.unwrap_or(old)));
                }
                continue;
            };
            differences.extend(self.nullability(number, old, new));
            differences.extend(self.default(carrier, old, new));
            differences.extend(self.settings(number));
        }
        differences
    }

    fn nullability(&self, carrier: usize, old: &Column, new: &Column) -> Option<Difference> {
        let Carrier { table, column: planned, .. } = &self.plan.carriers[carrier];
        let nullable = !planned.nullable;
        // The last phase may allow NULL in an old column before it drops the column.
        let is_ours = nullable && self.state.is_contracting();
        let (changed, outdated) = match self.twins() {
            Presence::None if old.nullable == nullable => (old, None),
            _ if old.nullable == nullable && !is_ours => {
                (old, Some(new).filter(|it| it.nullable != nullable))
            }
            Presence::All if new.nullable == nullable => (new, Some(old)),
            _ => return None,
        };
        let subject = column_fact(&changed.name, &self.plan.tables[*table]);
        let change = if nullable { "lost its NOT NULL" } else { "became NOT NULL" };
        let is_in_key = self
            .plan
            .primaries()
            .any(|it| it.table == *table && it.columns.contains(&planned.name));
        if nullable && is_in_key {
            return Some(Difference::new(
                subject,
                format!("{change} (a primary key needs it)"),
                Remedy::Undo,
            ));
        }
        let mut difference = Difference::new(subject, change, Remedy::Adopt);
        match outdated.filter(|it| it.name == planned.name) {
            Some(_) if nullable => difference.drops = Some(format!("the NOT NULL of {}", old.name)),
            Some(_) => difference.blocks_leaving = &[Phase::Constrained],
            None => {}
        }
        let repair = outdated.map(|it| Repair::SetNullable { carrier, column: it.name.clone() });
        // The triggers of a NOT NULL column work on one that allows NULL, but not the reverse.
        match nullable {
            true => difference.repairs.early.extend(repair),
            false => difference.repairs.late.extend(repair),
        }
        difference.repairs.replaces_triggers = true;
        Some(Difference { edit: Some(Edit::Nullable { carrier, nullable }), ..difference })
    }

    /// The last phase gives a new column its default by what the plan says of the old one. A widening
    /// moves the default that it finds then.
    fn default(&self, carrier: &Carrier, old: &Column, new: &Column) -> Option<Difference> {
        let of_app = |column: &Column| {
            let is_ours = self.plan.method().has_placeholder(self.plan, carrier, column);
            column.default.clone().filter(|_| !is_ours)
        };
        let (planned, now) = (&carrier.column.default, of_app(old));
        let matters = match carrier == self.plan.key() {
            true => planned.is_some() != now.is_some(),
            false => *planned != now && (now.is_some() || self.plan.keeps_zero_default(carrier)),
        };
        let is_dropped = !self.plan.widens() && !self.plan.keep_key;
        if !matters || !is_dropped || of_app(new).is_some() || self.state.is_contracting() {
            return None;
        }
        let subject = column_fact(&old.name, &self.plan.tables[carrier.table]);
        let change = now.map_or("lost its default".into(), |now| format!("got the default {now}"));
        let blocks = self.has_details().then_some(Phase::Contracted);
        Some(Difference { blocks, ..Difference::new(subject, change, Remedy::Repeat) })
    }

    /// The new column outlives the old one, so a change of only the new column needs nothing.
    fn settings(&self, carrier: usize) -> Vec<Difference> {
        let Carrier { table, column, new: new_name } = &self.plan.carriers[carrier];
        let table = &self.plan.tables[*table];
        let [old, new] = [&column.name, new_name].map(|name| self.catalog.settings_of(table, name));
        let planned = self.plan.settings(carrier);
        let mut differences = Vec::new();
        for setting in BTreeSet::from_iter(planned.keys().chain(old.keys()).chain(new.keys())) {
            let [planned, old, new] = [&planned, &old, &new].map(|it| it.get(setting));
            let subject = format!("{setting} on {}", column_fact(&column.name, table));
            let differs = format!("differs from that on {new_name}");
            if !self.has_details() {
                let warning = Difference::new(subject, differs, Remedy::Reconcile).into_warning();
                differences.extend((old != new).then_some(warning));
            } else if old != planned && new != planned && old != new {
                differences.push(Difference::new(subject, differs, Remedy::Reconcile));
            } else if old != planned {
                let mut difference = Difference::new(subject, "changed", Remedy::Automatic);
                let (setting, value) = (setting.clone(), old.cloned());
                let copy =
                    Repair::CopySetting { carrier, setting: setting.clone(), value: value.clone() };
                difference.repairs.late.extend((old != new).then_some(copy));
                differences.push(Difference {
                    edit: Some(Edit::Setting { carrier, setting, value }),
                    ..difference
                });
            }
        }
        differences
    }
}
