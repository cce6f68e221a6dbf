//! Builds the SQL that finds and repairs the rows whose two ids disagree, because a client has
//! written them while no trigger fired.

use super::conditions::{and_refers, keeps_value_condition};
use super::{Dialect, Side, dialect};
use crate::Phase;
use crate::schema::{Carrier, Plan, ROOT};

/// The rows of one column of ids. In its conditions, the table has the alias `c`.
pub(crate) struct Mismatch<'a> {
    sql: &'static dyn Dialect,
    plan: &'a Plan,
    carrier: &'a Carrier,
}

impl<'a> Mismatch<'a> {
    /// `carrier` is a reference, or any column of a widening.
    pub(crate) fn of(plan: &'a Plan, carrier: &'a Carrier) -> Self {
        Self { sql: dialect(plan.engine), plan, carrier }
    }

    /// Returns the conditions that select the rows which can be repaired without asking the
    /// operator. Each comes with the side whose id is correct, and must be kept.
    pub(crate) fn certain(&self, phase: Phase) -> Vec<(Side, String)> {
        let is_required = !self.carrier.column.nullable;
        let mut all = Vec::new();
        if let Some(has_blank) = self.has_blank() {
            all.push((Side::Old, has_blank));
        }

        // If the app writes only old ids, those are right. Otherwise a lone new id is right if the
        // column is NOT NULL, because the app cannot have cleared the old one.
        if self.only_old_ids_are_written(phase) {
            all.push((Side::Old, format!("{} OR {}", self.has_only(Side::New), self.disagrees())));
        } else if is_required {
            all.push((Side::New, self.has_only(Side::New)));
        }

        // A lone old id is normal while the backfill runs. Right after it, such a row was missed.
        // In later phases, the app may have cleared the new id, if the column allows NULL.
        let old_id_is_right = is_required || self.plan.widens() || phase == Phase::Backfilled;
        if phase >= Phase::Backfilled && old_id_is_right {
            all.push((Side::Old, self.has_only(Side::Old)));
        }
        all
    }

    /// Returns the condition for the rows in which the app may have written or cleared either id. It
    /// is valid once the [`certain`](Self::certain) rows are repaired.
    pub(crate) fn doubtful(&self, phase: Phase) -> Option<String> {
        if self.only_old_ids_are_written(phase) {
            return None;
        }

        let mut cases = vec![self.disagrees(), self.has_only(Side::New)];
        if phase > Phase::Backfilled {
            cases.push(self.has_only(Side::Old));
        }
        Some(cases.join(" OR "))
    }

    /// Returns a query for these fields of the rows that meet `condition`.
    pub(crate) fn select(&self, fields: &str, condition: &str) -> String {
        format!("SELECT {fields} FROM {} AS c WHERE {condition}", self.table())
    }

    /// Returns the statement that keeps the id on the side `kept`, and derives the other one from it.
    pub(crate) fn repair(&self, kept: Side, condition: &str) -> String {
        // Assign the ON UPDATE CURRENT_TIMESTAMP columns to themselves, so that they keep their
        // values.
        let touched = self.plan.tables[self.carrier.table].touched.iter();
        let untouched =
            touched.map(|column| format!(", {} = {}", self.sql.quote(column), self.cell(column)));
        format!(
            "UPDATE {table} AS c SET {column} = {id}{untouched} WHERE {condition}",
            table = self.table(),
            column = self.sql.quote(kept.other().column(self.carrier)),
            id = self.derived_from(kept),
            untouched = String::from_iter(untouched)
        )
    }

    /// Returns a message with two repair statements for the operator to choose from: one keeps the
    /// old ids, and one the new ids.
    pub(crate) fn choices(&self, condition: &str) -> String {
        let [old, new] = [Side::Old, Side::New].map(|kept| self.repair(kept, condition));
        format!("to keep the old ids, run: {old}; to keep the new ids, run: {new}")
    }

    fn only_old_ids_are_written(&self, phase: Phase) -> bool {
        self.plan.widens() || phase < Phase::DualWrite
    }

    /// The row has only the id on the side `given`, and that id leads to a row.
    fn has_only(&self, given: Side) -> String {
        let refers = and_refers(self.plan, self.carrier, &|column| self.cell(column));
        let other = self.id(given.other());
        let derived = self.derived_from(given);
        format!("({other} IS NULL AND {derived} IS NOT NULL{refers})")
    }

    /// The row has both ids, and one of them leads to a row that has another id.
    fn disagrees(&self) -> String {
        let each = [Side::Old, Side::New]
            .map(|given| format!("{} <> {}", self.derived_from(given), self.id(given.other())));
        format!("({})", each.join(" OR "))
    }

    /// The new column has the default that marks its id as left out.
    fn has_blank(&self) -> Option<String> {
        let blank = self.plan.method().blank(self.plan)?;
        let actual = self.id(Side::New);
        let expected = self.derived_from(Side::Old);
        Some(format!("{actual} = {blank} AND {expected} <> {blank}"))
    }

    /// Returns SQL that computes what the other side's id should be, from the id on the side
    /// `given`.
    fn derived_from(&self, given: Side) -> String {
        let given_id = self.id(given);
        if self.plan.widens() {
            return given_id;
        }

        let [key, other_key] =
            [given, given.other()].map(|side| self.sql.quote(side.column(self.plan.key())));
        let mut root = self.sql.table(self.plan, ROOT);
        // MySQL refuses a subquery that reads the updated table, unless it makes a copy first.
        if self.carrier.table == ROOT && self.plan.mariadb.is_mysql {
            root = format!("(SELECT DISTINCT {key}, {other_key} FROM {root})");
        }

        let found = format!("(SELECT r.{other_key} FROM {root} r WHERE r.{key} = {given_id})");
        let cell = |column: &str| self.cell(column);
        match keeps_value_condition(self.plan, self.carrier, &cell, given.column(self.carrier)) {
            // A value that is not an id of the migrated table is the same in both columns.
            Some(keeps_value) => {
                format!("CASE WHEN {keeps_value} THEN {given_id} ELSE {found} END")
            }
            None => found,
        }
    }

    fn id(&self, side: Side) -> String {
        self.cell(side.column(self.carrier))
    }

    fn cell(&self, column: &str) -> String {
        format!("c.{}", self.sql.quote(column))
    }

    fn table(&self) -> String {
        self.sql.table(self.plan, self.carrier.table)
    }
}
