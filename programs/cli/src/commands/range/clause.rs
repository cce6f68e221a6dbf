//! Building blocks for writing a range of ids as an SQL condition.

use clap::ValueEnum;
use idgen::sql::{NamePart, split_name};

/// A database's dialect of SQL.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Dialect {
    /// PostgreSQL
    #[value(alias = "postgresql")]
    Postgres,
    /// MySQL and MariaDB
    #[value(alias = "mariadb")]
    Mysql,
    /// SQLite
    Sqlite,
}

/// The name of a column, with its table if that is given.
#[derive(Clone, Debug)]
pub(crate) struct Column(Vec<NamePart>);

impl Column {
    /// Parses a plain or quoted name. Anything else is rejected, because it could inject SQL.
    pub(super) fn parse(name: &str) -> Result<Self, &'static str> {
        let is_plain = |text: &str| {
            text.starts_with(|first: char| first.is_alphabetic() || first == '_')
                && text.chars().all(|other| other.is_alphanumeric() || other == '_')
        };
        let is_valid = |part: &NamePart| part.quote.is_some() || is_plain(&part.text);
        split_name(name).filter(|parts| parts.iter().all(is_valid)).map(Self).ok_or(
            "expected a column such as id or orders.id; if a name has characters other than \
             letters, digits and _, put it in double quotes, as in \"order items\".id",
        )
    }

    /// Quotes the name for the dialect. Without a dialect, the name keeps its original quotes.
    pub(super) fn written(&self, dialect: Option<Dialect>) -> Result<String, &'static str> {
        let write = |NamePart { text, quote, .. }: &NamePart| {
            let quote = match (quote, dialect) {
                (None, _) => return Ok(text.clone()),
                // MySQL treats a backslash in double quotes as an escape, so it could see the name
                // end at a different place than other databases do.
                (Some('"'), None) if text.contains('\\') => {
                    return Err(
                        "databases treat a backslash in a quoted name differently; pass --dialect",
                    );
                }
                (Some(given), None) => *given,
                (_, Some(Dialect::Mysql)) => '`',
                (_, Some(Dialect::Postgres | Dialect::Sqlite)) => '"',
            };
            Ok(format!("{quote}{}{quote}", text.replace(quote, &format!("{quote}{quote}"))))
        };
        Ok(self.0.iter().map(write).collect::<Result<Vec<_>, _>>()?.join("."))
    }
}

/// Formats an id as a string literal. If a dialect is given, the literal compares by bytes,
/// regardless of the column's collation.
pub(super) fn text_literal(id: &str, dialect: Option<Dialect>) -> String {
    match dialect {
        None => format!("'{id}'"),
        Some(Dialect::Postgres) => format!("'{id}' COLLATE \"C\""),
        Some(Dialect::Mysql) => format!("_utf8mb4'{id}' COLLATE utf8mb4_bin"),
        Some(Dialect::Sqlite) => format!("'{id}' COLLATE BINARY"),
    }
}

pub(super) fn binary_literal(hex: &str, dialect: Option<Dialect>) -> String {
    match dialect {
        // In PostgreSQL, x'…' is a string of bits, which does not compare with BYTEA.
        Some(Dialect::Postgres) => format!("decode('{hex}', 'hex')"),
        None | Some(Dialect::Mysql | Dialect::Sqlite) => format!("x'{hex}'"),
    }
}
