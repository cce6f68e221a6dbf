//! Compares the indexes, unique constraints and primary keys that include a column of ids.

use std::collections::BTreeSet;

use super::outcome::{Changed, Fate, Found, Outcome, fates, final_name, outcome, renames};
use super::{Addition, Comparison, Difference, Presence, Remedy};
use crate::Phase;
use crate::engine::{dialect, in_old_names};
use crate::schema::{
    Edit, Fingerprint, FoundIndex, Index, PlannedIndex, Property, Reference, Repair, index_fact,
    suffixed,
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
            let expected = planned.iter().map(|it| (it.index.name.clone(), self.definition(it)));
            let of_originals = fates(&Vec::from_iter(expected), &mut originals, self.originals());
            let expected =
                planned.iter().map(|it| (self.plan.twin_name(&it.index.name), self.shared(it)));
            let of_twins = fates(&Vec::from_iter(expected), &mut twins, self.twins());
            for ((planned, original), twin) in planned.iter().zip(of_originals).zip(of_twins) {
                let mut difference = self.index(planned, original, twin, foreign_keys);
                // The original would outlast the key that has replaced its twin.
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

    /// The indexes of a table on old ids, and those on new ids alone. Both lists leave out a planned
    /// primary key, and the indexes that migrations have added for their own use.
    fn found_indexes(&self, table: usize) -> (Vec<Found<PlannedIndex>>, Vec<Found<PlannedIndex>>) {
        let (plan, mirrored) = (self.plan, self.plan.mirrored());
        let mut ours = vec![plan.order_index_name()];
        for index in plan.indexes.iter().filter(|it| it.table == table) {
            if index.primary || plan.is_variant(index) {
                ours.extend([plan.twin_name(&index.name), plan.kept_name(&index.name)]);
                ours.push(index.name.clone());
            }
        }
        let has_primary = plan.primaries().any(|primary| primary.table == table);
        let (mut originals, mut twins) = (Vec::new(), Vec::new());
        for found in self.catalog.indexes_of(&plan.tables[table]) {
            let Index { name, columns, primary, .. } = &found.index;
            if ours.contains(name) || *primary && has_primary {
                continue;
            }
            if plan.holds_old_ids(&plan.tables[table], columns) {
                originals.push(self.original(table, found));
            } else if mirrored.holds_old_ids(&plan.tables[table], columns) {
                let columns = mirrored.twin_columns(table, columns);
                let index = Index { table, columns, constraint: false, ..found.index.clone() };
                let twin = PlannedIndex { index, shape: found.shape.clone() };
                let (copy, _) = copy_of_index(&mirrored, table, found);
                let is_exact = copy.is_some_and(|it| it.shape.is_some() == twin.shape.is_some());
                let shared = self.shared(&twin);
                let planned = (is_exact && !primary).then_some(twin);
                twins.push(Found {
                    name: name.clone(),
                    definition: shared.clone(),
                    shared,
                    planned,
                });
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
    /// constraint before the last phase. The expressions of a widening's twin have further casts, and
    /// SQLite lists the columns of a partial index in the order of the table.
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
        // Another migration may drop the twin of a shared index, and the next advance builds it again.
        if is_shared && matches!(twin, Fate::Removed) {
            twin = Fate::Kept;
        }
        let is_damaged = self.damaged.indexes.contains(&planned.index);
        if is_damaged && !matches!(twin, Fate::Renamed(_)) {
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
        let is_rebuilt = changed != Changed::Both && !matches!(fate, Fate::Renamed(_));
        let obstacle = match &fate {
            _ if is_shared => Some("another migration shares it"),
            _ if planned.index.constraint && self.plan.is_rebuilt() => {
                Some("the copy of its table has it")
            }
            Fate::Changed { now, .. } if changed == Changed::Twin && now.planned.is_none() => {
                Some("that has no meaning on the old ids")
            }
            Fate::Removed
                if changed == Changed::Twin
                    && self.is_only_support(&planned.index, foreign_keys) =>
            {
                Some("a foreign key needs it")
            }
            _ if is_rebuilt && self.is_referenced(&planned.index, foreign_keys) => {
                Some("a foreign key needs it")
            }
            _ => None,
        };
        if let Some(obstacle) = obstacle {
            let change = format!("{} ({obstacle})", fate.describe());
            return Some(
                Difference::new(subject, change, Remedy::Undo).stopping_rollback(blocks_leaving),
            );
        }
        // A twin that went with its column is not outdated.
        let twin = self.catalog.index(&self.plan.tables[table], &self.plan.twin_name(name));
        let changed = if is_damaged && twin.is_none() && changed == Changed::Original {
            Changed::Both
        } else {
            changed
        };
        Some(self.follow_index(subject, planned, changed, fate).stopping_rollback(blocks_leaving))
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
        let has_outdated = changed != Changed::Both && self.twins() != Presence::None;
        let is_planned_anew = matches!(&fate, Fate::Changed { now, .. } if now.planned.is_none());
        let remedy =
            if has_outdated || is_planned_anew { Remedy::Adopt } else { Remedy::Automatic };
        let mut difference = Difference::new(subject, fate.describe(), remedy);
        let outdated =
            if changed == Changed::Twin { name.clone() } else { self.plan.twin_name(name) };
        let (early, late) = (&mut difference.repairs.early, &mut difference.repairs.late);
        let now = match fate {
            Fate::Kept | Fate::Removed => {
                difference.drops = (changed == Changed::Twin).then(|| format!("the index {name}"));
                late.extend(has_outdated.then_some(Repair::DropIndex { table, name: outdated }));
                None
            }
            Fate::Renamed(chosen) => {
                let each =
                    renames(self.plan, changed, name, &chosen).into_iter().filter(|_| has_outdated);
                early.extend(each.map(|(from, to)| Repair::RenameIndex { table, from, to }));
                let index = Index {
                    name: final_name(self.plan, changed, &chosen),
                    ..planned.index.clone()
                };
                Some(PlannedIndex { index, ..planned.clone() })
            }
            Fate::Changed { now, .. } => {
                late.extend(
                    (changed == Changed::Twin)
                        .then(|| Repair::CreateIndex { table, name: name.clone() }),
                );
                // The outdated index serves queries and foreign keys until its successor is built. On
                // partitions, both would need the same names.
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
        // Earlier releases have copied some indexes without their sort order or their comment.
        let differs_in_shape = now.as_ref().is_some_and(|now| now.index == planned.index);
        if differs_in_shape && changed == Changed::Original && !self.has_details() {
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
