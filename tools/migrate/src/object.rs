//! What a finding or a failed check is about.

/// The thing that an operator accepts, together with the name of a check.
///
/// **Invariant:** an object consists of names from the database, and never of the words of a message.
/// So a message can be reworded while a migration runs.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Object {
    /// The migration as a whole.
    Migration,
    /// The migrated key.
    Key {
        column: String,
        table: String,
    },
    /// A column, or one type of a polymorphic column, as a flag such as `--dismiss` names it.
    Column(String),
    Index {
        name: String,
        table: String,
    },
    ForeignKey {
        name: String,
        table: String,
    },
    /// A trigger or a rule of the app. The name begins with its kind, as in `trigger touch`.
    Trigger {
        name: String,
        table: String,
    },
    /// An object as the server describes it, such as `constraint c on table orders`.
    Described(String),
    /// Like `Described`, for an index or a constraint that only a partition has.
    OfPartition(String),
    /// A column that stores whole rows of `table`. The server describes the column.
    StoredRows {
        table: String,
        column: String,
    },
    /// A full-text index on the rows of another table.
    SearchIndex(String),
    /// An earlier migration of `table`, which was rolled back at `time`.
    Attempt {
        table: String,
        time: String,
    },
}

impl Object {
    /// Lists the names that identify the object, in the order of its fields.
    pub(crate) fn names(&self) -> Vec<&str> {
        match self {
            Self::Migration => Vec::new(),
            Self::Column(name)
            | Self::Described(name)
            | Self::OfPartition(name)
            | Self::SearchIndex(name) => vec![name],
            Self::Index { name, table }
            | Self::ForeignKey { name, table }
            | Self::Trigger { name, table } => vec![name, table],
            Self::Key { column, table } => vec![column, table],
            Self::StoredRows { table, column } => vec![table, column],
            Self::Attempt { table, time } => vec![table, time],
        }
    }
}
