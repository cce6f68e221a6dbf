//! Finds the original and the twin of each planned foreign key in the catalog.
//!
//! This file knows the phases and the engines, which decide whether a missing foreign key was
//! dropped by the app or by the migration. `foreign_keys.rs` decides what to do about the result.

use super::outcome::{Found, ObjectState, take_matches};
use super::{Comparison, Presence};
use crate::Phase;
use crate::engine::{Side, dialect};
use crate::schema::{Catalog, FoundReference, Index, Plan, Reference};
use crate::store::Activity;

/// A planned foreign key, and what the app has done to its two sides.
pub(super) struct Pair<'a> {
    pub(super) planned: &'a Reference,
    pub(super) original: ObjectState<Reference>,
    pub(super) twin: ObjectState<Reference>,
    /// Whether the twin's columns have a foreign key that the plan lacks.
    pub(super) has_rival_twin: bool,
}

/// The foreign keys between ids, as the catalog has them.
pub(super) struct ForeignKeys<'a> {
    pub(super) pairs: Vec<Pair<'a>>,
    /// Those that refer to old ids, and that the plan lacks.
    pub(super) added: Vec<&'a FoundReference>,
}

/// The originals of one table's planned foreign keys.
struct Originals {
    /// The state of each, in the order of the plan.
    states: Vec<ObjectState<Reference>>,
    /// The names that they have now.
    names: Vec<String>,
}

impl<'a> Comparison<'a> {
    /// Matches the foreign keys of the catalog with those of the plan.
    pub(super) fn match_foreign_keys(&self) -> ForeignKeys<'a> {
        let mut pairs = Vec::new();
        // The names of the originals that belong to a planned foreign key, with their tables.
        let mut matched = Vec::new();
        // On SQLite, the comparison of each table's SQL covers its planned foreign keys.
        if !self.has_table_sql() {
            for table in 0..self.plan.tables.len() {
                let planned =
                    Vec::from_iter(self.plan.references.iter().filter(|key| key.table == table));
                let Originals { states, names } = self.match_originals(table, &planned);
                matched.extend(names.into_iter().map(|name| (table, name)));
                pairs.extend(self.pair_with_twins(table, &planned, states));
            }
        }

        let added = self.catalog.references.iter().filter(|key| self.is_added(key, &matched));
        ForeignKeys { pairs, added: added.collect() }
    }

    fn match_originals(&self, table: usize, planned: &[&Reference]) -> Originals {
        let may_be_dropped = self.may_have_dropped_original_keys();
        let presence = if may_be_dropped { Presence::Uncertain } else { Presence::All };

        let mut unmatched = find_originals(self.plan, self.catalog, table);
        let mut names = Vec::from_iter(unmatched.iter().map(|found| found.name.clone()));
        let expected = planned.iter().map(|key| (key.name.clone(), definition(self.plan, key)));
        let mut states = take_matches(&Vec::from_iter(expected), &mut unmatched, presence);

        for (planned, state) in planned.iter().zip(&mut states) {
            // The migration may have dropped this original itself. If the app has since added a
            // foreign key on the same columns, that counts as a change of the original.
            if may_be_dropped && !names.contains(&planned.name) {
                *state = take_replacement(self.plan, planned, &mut unmatched);
            }
        }

        names.retain(|name| !unmatched.iter().any(|found| found.name == *name));
        Originals { states, names }
    }

    /// Finds the twins of a table's planned foreign keys, whose originals have these states.
    fn pair_with_twins(
        &self,
        table: usize,
        planned: &[&'a Reference],
        originals: Vec<ObjectState<Reference>>,
    ) -> Vec<Pair<'a>> {
        let expected =
            planned.iter().map(|key| (self.plan.twin_name(&key.name), definition(self.plan, key)));
        let mut unmatched = find_twins(self.plan, self.catalog, table);
        let twins =
            take_matches(&Vec::from_iter(expected), &mut unmatched, self.expected_twin_keys());

        let mut pairs = Vec::new();
        for ((planned, original), twin) in planned.iter().zip(originals).zip(twins) {
            let mut unplanned = unmatched.iter().filter_map(|found| found.planned.as_ref());
            let has_rival_twin = unplanned.any(|key| key.columns == planned.columns);
            pairs.push(Pair { planned, original, twin, has_rival_twin });
        }
        pairs
    }

    /// Whether the migration itself may have dropped the originals. Every engine does that in the
    /// last phase. PostgreSQL already does it in the swap, when it moves the primary keys.
    pub(super) fn may_have_dropped_original_keys(&self) -> bool {
        let swap_drops_originals = dialect(self.plan.engine).facts().swap_drops_index;
        self.state.is_contracting() || (swap_drops_originals && self.has_moved_primary_keys())
    }

    fn has_moved_primary_keys(&self) -> bool {
        let is_on_old_ids = |primary: &Index| {
            let found = self.catalog.index(&self.plan.tables[primary.table], &primary.name);
            found.is_some_and(|found| self.has_old_ids(found.table, &found.columns))
        };

        match self.state.activity() {
            // The swap may have moved the keys, and then been interrupted.
            Activity::Advancing(Phase::Swapped) => !self.plan.primaries().any(is_on_old_ids),
            _ => self.state.phase >= Phase::Swapped,
        }
    }

    /// Says whether the twins should exist. A widening has none before its last phase.
    pub(super) fn expected_twin_keys(&self) -> Presence {
        if self.plan.widens() {
            return Presence::None;
        }
        match self.expected_twins() {
            // The swap adds the foreign keys of partitioned tables in several steps.
            Presence::All if !self.state.is_idle() => Presence::Uncertain,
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

pub(super) fn describe(plan: &Plan, reference: Reference) -> Found<Reference> {
    let definition = definition(plan, &reference);
    Found {
        name: reference.name.clone(),
        common_definition: definition.clone(),
        definition,
        planned: Some(reference),
    }
}
