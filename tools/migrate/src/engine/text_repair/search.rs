//! Builds the queries that search a text column for the old or the new ids of existing rows.
//!
//! **Invariant:** no query has a join. The new ids have no index in the early phases, and a server
//! could then read the whole migrated table once for each value.

use super::Forms;
use crate::engine::{Dialect, Side, dialect};
use crate::schema::{Column, Plan, Table};

/// The search of one column. Its table has the alias `c`.
pub(crate) struct Search<'a> {
    pub(crate) plan: &'a Plan,
    pub(crate) table: &'a Table,
    pub(crate) column: &'a Column,
    /// The ids to search for. A value that is both an old and a new id never matches.
    pub(crate) side: Side,
    /// A table or a subquery with the columns `old_id` and `new_id`.
    pub(crate) pairs: &'a str,
    pub(crate) forms: &'a Forms,
}

impl Search<'_> {
    /// Returns a query that yields a row if a value can match, judged by its form alone. It reads the
    /// rows that meet the condition `among`.
    pub(crate) fn any_candidate_query(&self, among: &str) -> String {
        format!("SELECT 1 FROM {} LIMIT 1", self.candidates(among))
    }

    /// Returns a query that yields a row if any row that meets the condition `among` matches. It
    /// reads all pairs.
    pub(crate) fn any_match_query(&self, among: &str) -> String {
        let id = self.forms.normalized(&self.value());
        let sources = [
            format!("SELECT {id} AS id, 0 AS origin FROM {}", self.candidates(among)),
            self.ids_query(self.side, 1),
            self.ids_query(self.side.other(), 2),
        ];
        format!(
            "SELECT 1 FROM ({}) ids GROUP BY id HAVING min(origin) = 0 AND max(origin) = 1 LIMIT 1",
            sources.join(" UNION ALL ")
        )
    }

    /// Like `any_match_query`, but yields the position of each of the conditions `parts` that a
    /// matching row meets. It sorts all pairs, and so is slower.
    pub(crate) fn matching_parts_query(&self, among: &str, parts: &[&str]) -> String {
        let id = self.forms.normalized(&self.value());
        // The origin of a value is negative, and tells its part: -1 is the first.
        let cases = parts.iter().zip(1..).map(|(rows, n)| format!("WHEN {rows} THEN -{n}"));
        let origin = format!("CASE {} END", Vec::from_iter(cases).join(" "));
        let sources = [
            format!("SELECT {id} AS id, {origin} AS origin FROM {}", self.candidates(among)),
            self.ids_query(self.side, 1),
            self.ids_query(self.side.other(), 2),
        ];
        format!(
            "SELECT DISTINCT -1 - origin AS part FROM (SELECT origin, max(origin) OVER (PARTITION BY id) \
             AS greatest_origin FROM ({}) ids) matched WHERE origin < 0 AND greatest_origin = 1 ORDER BY 1",
            sources.join(" UNION ALL ")
        )
    }

    /// Returns the table and the WHERE clause for the values that have the right form.
    fn candidates(&self, among: &str) -> String {
        let table = self.sql().name_of(self.table);
        format!("{table} c WHERE {among} AND {}", self.may_match(&self.value()))
    }

    fn ids_query(&self, side: Side, origin: u8) -> String {
        let id = self.forms.id_of_pair(self.plan, side);
        format!(
            "SELECT {normalized}, {origin} FROM {pairs} l WHERE {may_match}",
            normalized = self.forms.normalized(&id),
            pairs = self.pairs,
            may_match = self.may_match(&id)
        )
    }

    fn may_match(&self, text: &str) -> String {
        let id = self.forms.normalized(text);
        match self.side {
            // The length rules out most old ids, and costs far less than the other conditions.
            Side::New => format!(
                "length({text}) >= {shortest} AND {can_be_new}",
                shortest = self.forms.shortest_new(),
                can_be_new = self.forms.can_be_new(&id)
            ),
            Side::Old => self.forms.can_be_old(&id),
        }
    }

    fn value(&self) -> String {
        self.forms.text(&format!("c.{}", self.sql().quote(&self.column.name)))
    }

    fn sql(&self) -> &'static dyn Dialect {
        dialect(self.plan.engine)
    }
}
