//! The trait through which an engine supplies its part of the script of `idgen migrate repair`.

use super::reader::Answer;
use crate::schema::Table;
use crate::session::Session;

/// The parts of a repair that differ between engines. The operator runs the script in a session of
/// their own, so it must not rely on our session's settings.
pub(crate) trait Repairing {
    /// Returns SQL that converts a value to a string that compares byte by byte. It may keep only
    /// the first `length` characters.
    fn as_text(&self, expression: &str, length: usize) -> String;

    /// Returns a column's value in a form that can be combined with the results of `as_text`.
    fn without_collation(&self, expression: &str) -> String {
        expression.into()
    }

    /// Returns an SQL condition: `text` has only characters of this class, such as `0-9`.
    fn has_only(&self, text: &str, class: &str) -> String;

    /// Returns SQL that removes the hyphens from a string.
    fn without_hyphens(&self, text: &str) -> String {
        format!("replace({text}, '-', '')")
    }

    /// Returns SQL that joins strings.
    fn concatenated(&self, parts: &[String]) -> String {
        parts.join(" || ")
    }

    /// Returns a replacement for the literal of `text`, if the session's settings could change its
    /// meaning.
    fn safer_literal(&self, _text: &str) -> Option<String> {
        None
    }

    /// Returns the statements that carry out the update, each with its semicolon.
    fn update_statements(&self, update: &Update<'_>) -> String;

    /// Completes what the catalog says about `table`. Returns its storage engine if that has no
    /// transactions.
    fn inspect_for_repair<'a>(
        &self,
        _session: &'a mut Session,
        _table: &'a mut Table,
    ) -> Answer<'a, Option<String>> {
        Box::pin(async { Ok(None) })
    }
}

/// The parts of the UPDATE. The table has the alias `c`, and the query `changes` has the alias `m`.
pub(crate) struct Update<'a> {
    pub(super) table: &'a Table,
    /// `column = value` for the repaired column, and for the spare column if there is one.
    pub(super) assignments: Vec<String>,
    /// A query with one row for each value that changes.
    pub(super) changes: String,
    /// The condition that joins `c` and `m`.
    pub(super) join: String,
    /// The condition for the rows of the right type.
    pub(super) is_of_type: String,
}
