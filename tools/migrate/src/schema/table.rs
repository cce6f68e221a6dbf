//! The types with which a plan describes tables, columns, indexes and references.

use serde::{Deserialize, Serialize};

/// A table that holds ids of the migrated table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Table {
    /// The table's schema; none on engines where a session sees one schema.
    pub schema: Option<String>,
    /// The table's name.
    pub name: String,
    /// An estimate of its number of rows.
    pub rows: i64,
    /// An estimate of its size in bytes, with its indexes.
    pub bytes: i64,
    /// The columns that the backfill uses to identify a row. They are the columns of a unique
    /// index, in the order of that index. Empty if the table has no suitable index.
    pub key: Vec<Column>,
    /// Whether the server must copy the table to add or drop a column. Other clients can use the
    /// table during the copy.
    #[serde(default)]
    pub rewritten: bool,
    /// The columns with ON UPDATE CURRENT_TIMESTAMP. Every update sets them to the current time,
    /// unless it assigns them explicitly.
    #[serde(default)]
    pub touched: Vec<String>,
}

impl Table {
    /// Creates a table of which only the name is known.
    pub(crate) fn new(schema: Option<String>, name: String) -> Self {
        Self {
            schema,
            name,
            rows: 0,
            bytes: 0,
            key: Vec::new(),
            rewritten: false,
            touched: Vec::new(),
        }
    }

    /// Whether both describe one table of the database, perhaps at different times.
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        self.name == other.name && self.schema == other.schema
    }
}

/// A column.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Column {
    /// The column's name.
    pub name: String,
    /// The type, as the engine writes it.
    pub sql_type: String,
    /// The underlying type, if the column's type is a domain.
    #[serde(default)]
    pub base: Option<String>,
    /// The kind of its values.
    pub kind: Kind,
    /// Whether the column may be NULL.
    pub nullable: bool,
    /// The default, as the engine writes it; `identity` for an auto-incrementing column.
    pub default: Option<String>,
}

impl Column {
    /// Creates a nullable column without a default.
    pub(crate) fn new(name: &str, sql_type: &str, kind: Kind) -> Self {
        Self {
            name: name.into(),
            sql_type: sql_type.into(),
            base: None,
            kind,
            nullable: true,
            default: None,
        }
    }

    /// Whether the column is an identity, an AUTO_INCREMENT or SQLite's rowid.
    pub(crate) fn is_identity(&self) -> bool {
        self.default.as_deref() == Some("identity")
    }

    /// Whether an identity, an AUTO_INCREMENT or a sequence fills the column.
    pub(crate) fn is_counted(&self) -> bool {
        let Some(default) = &self.default else { return false };
        // With `quote_all_identifiers`, PostgreSQL shows the function's name in quotes.
        default == "identity" || default.contains("nextval(") || default.contains("\"nextval\"(")
    }

    /// The type of the stored values. For a domain, this is the underlying type.
    #[must_use]
    pub fn stored_type(&self) -> &str {
        self.base.as_ref().unwrap_or(&self.sql_type)
    }

    /// The maximum length of a text column, in characters. `None` if there is no limit.
    #[must_use]
    pub fn room(&self) -> Option<usize> {
        if self.kind != Kind::Text {
            return None;
        }

        // A type such as `varchar(20)`. Anything but a number in the parentheses is not a length
        // limit.
        let (_, rest) = self.stored_type().split_once('(')?;
        let (length, _) = rest.split_once(')')?;
        length.trim().parse().ok()
    }

    /// Returns the default as an SQL literal if it is a constant, and therefore the same for every
    /// row.
    #[must_use]
    pub fn constant_default(&self) -> Option<&str> {
        let default = self.default.as_deref()?.trim();
        let inner = default.strip_prefix('(').and_then(|inner| inner.strip_suffix(')'));
        let default = inner.unwrap_or(default).trim();

        // Split off a cast, as in `'a'::text` or `0::bigint`.
        let quoted =
            default.starts_with('\'') || default.starts_with("x'") || default.starts_with("X'");
        let (value, cast) = match default.rfind('\'') {
            Some(end) if quoted => default.split_at(end + 1),
            _ => default.split_at(default.find("::").unwrap_or(default.len())),
        };

        let is_number = || value.parse::<i128>().is_ok();
        let is_text = || quoted && one_literal(value);
        let is_cast = cast.is_empty() || cast.starts_with("::");
        (is_cast && (is_number() || is_text())).then_some(value)
    }
}

/// Whether a quoted text is a single literal, in which each inner quote is doubled.
fn one_literal(value: &str) -> bool {
    let inner = value.trim_start_matches(['x', 'X']).strip_prefix('\'');
    let inner = inner.and_then(|inner| inner.strip_suffix('\''));
    inner.is_some_and(|inner| !inner.replace("''", "").contains('\''))
}

/// The kind of a column's values. The kind decides which casts the SQL needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Kind {
    /// Integers.
    Integer,
    /// UUIDs, in a type that the engine has for them.
    Uuid,
    /// Bytes.
    Bytes,
    /// Strings.
    Text,
    /// Dates and times.
    Time,
    /// Anything else.
    Other,
}

/// A column that holds ids of the migrated table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Carrier {
    /// The column's table, as an index into the plan's list of tables.
    pub table: usize,
    /// The column of the old ids.
    pub column: Column,
    /// The name of the column of the new ids.
    pub new: String,
}

/// An index that includes a column of migrated ids.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Index {
    /// The indexed table, as a position in the plan's list of tables.
    pub table: usize,
    /// The index's name. Its constraint, if there is one, has the same name.
    pub name: String,
    /// The columns, in order.
    pub columns: Vec<String>,
    /// Whether the index is the primary key.
    pub primary: bool,
    /// Whether the index is unique.
    pub unique: bool,
    /// Whether the index belongs to a constraint.
    pub constraint: bool,
}

/// A foreign key that includes a column of migrated ids.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reference {
    /// The referring table, as an index into the plan's list of tables.
    pub table: usize,
    /// The foreign key's name.
    pub name: String,
    /// The referring columns, in order.
    pub columns: Vec<String>,
    /// The referenced table, as an index into the plan's list of tables.
    pub to: usize,
    /// The referenced columns, in the same order as `columns`.
    pub to_columns: Vec<String>,
    /// The SQL after the column lists: the ON DELETE and ON UPDATE actions, and when the foreign
    /// key is checked.
    pub clauses: String,
    /// The columns that ON DELETE SET NULL or SET DEFAULT clears. Empty if the action clears all
    /// referring columns.
    #[serde(default)]
    pub cleared: Vec<String>,
}

impl Reference {
    /// Returns the referenced and the referring table. A table that refers to itself is listed
    /// once.
    pub(crate) fn tables(&self) -> Vec<usize> {
        let mut tables = vec![self.to, self.table];
        tables.dedup();
        tables
    }

    /// Whether an app can postpone the foreign key's check until commit.
    pub(crate) fn is_deferrable(&self) -> bool {
        self.clauses.contains("DEFERRABLE") && !self.clauses.contains("NOT DEFERRABLE")
    }

    /// Whether the foreign key is checked at commit, unless the app says otherwise.
    pub(crate) fn is_deferred(&self) -> bool {
        self.is_deferrable() && self.clauses.contains("INITIALLY DEFERRED")
    }
}

/// The SQL of an object in the schema.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Definition {
    /// The table that the object belongs to or reads, as an index into the plan's list of tables.
    /// If the object is a table, this is the table itself.
    pub table: usize,
    /// What the SQL creates.
    pub what: Made,
    /// The object's name.
    pub name: String,
    /// The SQL that creates the object.
    pub sql: String,
}

/// What a definition creates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Made {
    /// A table.
    Table,
    /// An index that belongs to no constraint.
    Index,
    /// A trigger.
    Trigger,
    /// A trigger that reads or writes this table, but is defined on another table or on a view.
    Caller,
    /// A view.
    View,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_literal_defaults_are_constant() {
        let mut column = Column::new("a", "bigint", Kind::Integer);
        for (default, constant) in [
            ("1", Some("1")),
            ("(-1)", Some("-1")),
            ("'-1'::integer", Some("'-1'")),
            ("'it''s'::character varying", Some("'it''s'")),
            ("x'00ff'", Some("x'00ff'")),
            ("NULL::bigint", None),
            ("identity", None),
            ("nextval('s'::regclass)", None),
            ("('a'::text || 'b'::text)", None),
            ("'a' || 'b'", None),
            ("CURRENT_USER", None),
            ("1 + 1", None),
            ("'", None),
            ("", None),
        ] {
            column.default = Some(default.into());
            assert_eq!(column.constant_default(), constant, "{default}");
        }
    }
}
