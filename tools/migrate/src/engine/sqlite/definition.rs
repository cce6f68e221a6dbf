//! The parsed form of a CREATE TABLE statement.
//!
//! SQLite cannot alter keys or foreign keys. To change them, we parse the table's stored SQL, edit
//! it, and create the table again.
//!
//! # Source
//! The diagrams of CREATE TABLE in SQLite's documentation: column-def, column-constraint,
//! table-constraint, foreign-key-clause.

/// The definition of a table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Definition {
    /// The columns, then the constraints of the table.
    pub(super) items: Vec<Item>,
    /// The text from the first bracket on.
    pub(super) body: String,
    /// The text after the last bracket, such as `STRICT`.
    pub(super) options: String,
}

/// A column, or a constraint of the table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Item {
    Column(Column),
    Constraint(Clause),
}

/// The definition of a column.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Column {
    pub(super) name: String,
    /// The whole text.
    pub(super) text: String,
    /// The text of its name and type.
    pub(super) head: String,
    pub(super) clauses: Vec<Clause>,
}

/// A constraint, or another clause of a column.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Clause {
    pub(super) rule: Rule,
    /// The name after CONSTRAINT.
    pub(super) name: Option<String>,
    /// The columns that a table's constraint names. Empty for a clause of a column.
    pub(super) columns: Vec<String>,
    /// The action after ON CONFLICT.
    pub(super) conflict: Option<String>,
    pub(super) text: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Rule {
    PrimaryKey {
        autoincrement: bool,
    },
    Unique,
    NotNull,
    Check,
    References {
        table: String,
        columns: Vec<String>,
        clauses: String,
    },
    /// The column is computed.
    Generated,
    /// A default, a collation, or NULL.
    Other,
}

impl Definition {
    pub(super) fn columns(&self) -> impl Iterator<Item = &Column> {
        self.items.iter().filter_map(|item| match item {
            Item::Column(column) => Some(column),
            Item::Constraint(_) => None,
        })
    }

    /// Every clause, with the columns to which it applies.
    pub(super) fn clauses(&self) -> impl Iterator<Item = (Vec<String>, &Clause)> {
        self.items.iter().flat_map(|item| match item {
            Item::Column(column) => {
                column.clauses.iter().map(|clause| (vec![column.name.clone()], clause)).collect()
            }
            Item::Constraint(clause) => vec![(clause.columns.clone(), clause)],
        })
    }

    /// Whether the key is AUTOINCREMENT, which never gives a number twice.
    pub(super) fn autoincrements(&self) -> bool {
        let counts = |clause: &Clause| clause.rule == Rule::PrimaryKey { autoincrement: true };
        self.clauses().any(|(_, clause)| counts(clause))
    }
}

impl Rule {
    /// The keywords of the rule.
    pub(super) fn words(&self) -> &'static str {
        match self {
            Self::PrimaryKey { .. } => "PRIMARY KEY",
            Self::Unique => "UNIQUE",
            Self::NotNull => "NOT NULL",
            Self::Check => "CHECK",
            Self::References { .. } => "REFERENCES",
            Self::Generated => "AS",
            Self::Other => "",
        }
    }
}
