//! The interface of an engine that widens a key by copying whole tables, instead of columns.

use super::expected::Expected;
use super::reader::Answer;
use crate::Error;
use crate::schema::Plan;
use crate::session::Session;

/// The SQL with which the backfill and the gates fill and compare the copies.
pub(crate) trait TableCopies: Sync {
    /// Returns SQL that copies the rows of `plan.tables[table]` that its copy lacks. `condition`
    /// selects them by the alias `c`, and may end with a LIMIT.
    fn fill(&self, plan: &Plan, table: usize, condition: &str) -> Result<String, Error>;

    /// Returns SQL that counts the rows that the copy lacks.
    fn missing(&self, plan: &Plan, table: usize) -> Result<String, Error>;

    /// Returns SQL that counts the rows in which a table and its copy differ.
    fn differing(&self, plan: &Plan, table: usize) -> Result<String, Error>;

    /// Returns SQL that describes each transaction whose snapshot may be older than its parameter, a
    /// time in Unix milliseconds.
    fn older_snapshots(&self) -> &'static str;

    /// Whether a foreign key leads from or to the table with this name.
    fn is_linked_to(&self, plan: &Plan, table: &str) -> bool;

    /// Returns a query that yields 1 once the copies have replaced the tables.
    fn is_exchanged(&self, plan: &Plan) -> String;

    /// The name that a table has after its copy has replaced it.
    fn retired_name(&self, plan: &Plan, table: usize) -> String;

    /// The triggers that the tables keep when they get those names.
    fn retired_triggers(&self, plan: &Plan) -> Vec<Expected>;

    /// Lists each object whose change the copies would lose, with that change.
    fn changes<'a>(
        &self,
        session: &'a mut Session,
        plan: &'a Plan,
    ) -> Answer<'a, Vec<(String, String)>>;
}
