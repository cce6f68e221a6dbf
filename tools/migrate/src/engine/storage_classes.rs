//! The SQL for an engine whose columns accept values of any type, as SQLite's do.
//!
//! Each value then has a *storage class* of its own, such as integer, text or blob. A column's type
//! only says which conversions the engine tries when it stores a value.

use serde::Deserialize;

use crate::target::Target;

/// The SQL that inspects and converts storage classes. All table and column arguments are quoted.
pub(crate) trait StorageClasses: Sync {
    /// Returns the storage class that new ids must have.
    fn of_new_ids(&self, target: &Target) -> &'static str;

    /// Returns an SQL condition: the value is neither NULL nor of this storage class.
    fn has_other_class(&self, column: &str, class: &str) -> String;

    /// Returns SQL that reads any value as text. A blob, which is not valid text, becomes a literal.
    fn read_any(&self, column: &str) -> String;

    /// Like [`read_any`](Self::read_any), but a blob of printable ASCII is read as text too, unless
    /// it has the 16 bytes of a UUID.
    fn read_text_or_bytes(&self, column: &str) -> String;

    /// Returns a statement that converts UUIDs from text to bytes, in the rows that meet `condition`.
    fn convert_uuids(&self, table: &str, column: &str, condition: &str) -> String;

    /// Returns a script that runs `statements` in one transaction, without checking foreign keys.
    fn without_foreign_keys(&self, statements: &[String]) -> String;

    /// Whether a column of this type stores `'007'` as it is.
    fn keeps_text(&self, sql_type: &str) -> bool;

    /// Returns a query for the values that would read differently once they are copied into an
    /// integer column, among the rows that meet `condition`. It yields one [`ChangedValues`], or no
    /// row if no value changes.
    fn changed_values(&self, table: &str, column: &str, condition: &str) -> String;
}

/// The row of [`StorageClasses::changed_values`]: how many values change, and an example.
#[derive(Deserialize)]
pub(crate) struct ChangedValues {
    pub(crate) row_count: i64,
    pub(crate) original: String,
    pub(crate) converted: String,
}
