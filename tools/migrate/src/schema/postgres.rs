//! The part of a plan that only the code for PostgreSQL uses.

use serde::{Deserialize, Serialize};

use super::Table;
use super::sparse::ByTable;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct PostgresDetails {
    pub(crate) tables: ByTable<PostgresTable>,
    /// The app's views and triggers that use an old column. PostgreSQL cannot drop the column while
    /// they exist, so the last phase drops and recreates them. Each comes after those that it needs.
    pub(crate) recreated: Vec<Recreated>,
    /// If the rows' creation time is in a generated column, the columns from which it is computed.
    pub(crate) time_inputs: Option<Vec<String>>,
    /// Whether the key's narrow sequence continues with negative numbers when it has run out.
    pub(crate) sequence_wraps: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct PostgresTable {
    /// The twins of the table's checks that mean the same on the new ids.
    pub(crate) checks: Vec<TwinCheck>,
    /// Whether logical replication may identify the table's rows by their old ids. The table is
    /// published, is written by a subscription, or has an index as its replica identity.
    pub(crate) is_replicated: bool,
    /// Whether a publication includes the table.
    pub(crate) is_published: bool,
    /// Whether a subscription writes the table.
    pub(crate) is_subscribed: bool,
    /// Whether another migration replaces a column of the table's key.
    pub(crate) has_unstable_key: bool,
}

/// A check on the new ids, which takes the name of its original.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct TwinCheck {
    pub(crate) name: String,
    /// The definition, without NOT VALID.
    pub(crate) sql: String,
    pub(crate) is_valid: bool,
    pub(crate) comment: Option<String>,
}

/// A view or a trigger that uses an old column.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Recreated {
    /// The kind and the name, for messages.
    pub(crate) what: String,
    /// A hash of all that was read about the object.
    pub(crate) digest: String,
    pub(crate) drop: String,
    /// The statements that create it with the old names of the columns.
    pub(crate) create: Vec<String>,
    /// The statement that creates it on temporary tables, to test beforehand that it can be
    /// recreated.
    pub(crate) trial: String,
    /// Why the last phase cannot create it again.
    pub(crate) obstacle: Option<String>,
    /// The name of a view, and its columns that have ids.
    pub(crate) view: Option<(Table, Vec<String>)>,
    /// Whether it is a materialized view that holds rows.
    pub(crate) has_rows: bool,
    /// The statements that create a trigger with the new columns in its UPDATE OF.
    pub(crate) extended: Option<Vec<String>>,
    /// Why a trigger would miss or misread an UPDATE that sets only new ids.
    pub(crate) warning: Option<String>,
    /// Whether the phase `constrained` resolves that warning, by running `extended`.
    pub(crate) awaits_extension: bool,
}
