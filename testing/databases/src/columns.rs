//! One table of column values, which every database library must read in the same way.

use idgen::typed::TypedId;
use idgen::{Id, IdScheme};

use crate::{Order, edges, fits_signed};

/// A kind of database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Engine {
    /// PostgreSQL.
    Postgres,
    /// MySQL or MariaDB.
    MySql,
    /// SQLite.
    Sqlite,
}

/// What reading a value must give.
#[derive(Clone, Copy, Debug)]
enum Expected {
    Id(u128),
    /// `None` with `Option`, and otherwise an error that names NULL.
    Null,
    Error,
}

/// A value in a temporary table, and a query that returns it in the column `id`.
#[derive(Debug)]
pub struct Case {
    /// The statements that create and fill the table.
    pub setup: String,
    /// The query.
    pub query: String,
    expected: Expected,
}

/// The result of reading one value as each of our types, with errors as their messages.
#[derive(Debug)]
pub struct Reads<S: IdScheme> {
    /// As `Id`.
    pub id: Result<Id<S>, String>,
    /// As `TypedId`.
    pub typed: Result<TypedId<Order, S>, String>,
    /// As `Option<Id>`.
    pub optional_id: Result<Option<Id<S>>, String>,
    /// As `Option<TypedId>`.
    pub optional_typed: Result<Option<TypedId<Order, S>>, String>,
}

impl Case {
    /// Checks what a library has read.
    ///
    /// # Panics
    /// If any of the four results is wrong.
    pub fn check<S: IdScheme>(&self, reads: Reads<S>) {
        let required = [reads.id, reads.typed.map(Id::from)];
        let optional = [reads.optional_id, reads.optional_typed.map(|id| id.map(Id::from))];

        for read in required {
            let is_right = match (self.expected, &read) {
                (Expected::Id(word), Ok(id)) => u128::from(*id) == word,
                (Expected::Null, Err(error)) => error.to_lowercase().contains("null"),
                (Expected::Error, Err(_)) => true,
                _ => false,
            };
            assert!(is_right, "{self:?} is read as {read:?}");
        }

        for read in optional {
            let is_right = match (self.expected, &read) {
                (Expected::Id(word), Ok(Some(id))) => u128::from(*id) == word,
                (Expected::Null, Ok(None)) | (Expected::Error, Err(_)) => true,
                _ => false,
            };
            assert!(is_right, "{self:?} is read as {read:?}");
        }
    }
}

/// Returns the cases for a scheme: an id, each source of NULL, and the values that are no id.
///
/// Each has a table of its own, because libraries cache a statement's types by its text.
#[must_use]
pub fn cases<S: IdScheme>(engine: Engine) -> Vec<Case> {
    let word = edges::<S>().into_iter().filter(fits_signed).map(u128::from).max().unwrap_or(0);
    let is_wide = S::LAYOUT.width() == 128;
    let (own, id) = match (is_wide, engine) {
        (false, Engine::Sqlite) => ("INTEGER", word.to_string()),
        (false, _) => ("BIGINT", word.to_string()),
        (true, Engine::Postgres) => ("UUID", format!("'{word:032x}'")),
        (true, Engine::MySql) => ("BINARY(16)", format!("x'{word:032x}'")),
        (true, Engine::Sqlite) => ("BLOB", format!("x'{word:032x}'")),
    };

    let plain = "SELECT id FROM cell";
    let unmatched = "SELECT cell.id FROM (SELECT 1 AS n) AS one LEFT JOIN cell ON 1 = 0";
    let no_row = "SELECT (SELECT id FROM cell WHERE 1 = 0) AS id";
    let mut table = vec![
        (own, &*id, plain, Expected::Id(word)),
        (own, "NULL", plain, Expected::Null),
        (own, &*id, unmatched, Expected::Null),
        (own, &*id, no_row, Expected::Null),
    ];
    // PostgreSQL has no `max` for UUIDs.
    if own != "UUID" {
        table.push((own, &*id, "SELECT max(id) AS id FROM cell WHERE 1 = 0", Expected::Null));
    }

    let others = if is_wide { no_wide_ids::<S>(engine, own) } else { no_integer_ids::<S>(engine) };
    table.extend(others.into_iter().map(|(column, value)| (column, value, plain, Expected::Error)));

    let mut cases = Vec::new();
    for (number, (column, value, query, expected)) in table.into_iter().enumerate() {
        let name = format!("cell_{}_{number}", S::NAME.replace('-', "_"));
        cases.push(Case {
            setup: format!(
                "CREATE TEMPORARY TABLE {name} (id {column}); INSERT INTO {name} VALUES ({value})"
            ),
            query: query.replace("cell", &name),
            expected,
        });
    }
    cases
}

/// Returns column types and values that are no 64-bit id. The text has the length of one.
fn no_integer_ids<S: IdScheme>(engine: Engine) -> Vec<(&'static str, &'static str)> {
    let mut values = vec![
        ("BIGINT", "-1"),
        ("TEXT", "'abcdefgh'"),
        ("DOUBLE PRECISION", "7.5"),
        ("DOUBLE PRECISION", "1541815603606036481"),
        ("DECIMAL(20, 1)", "7.5"),
        ("TIMESTAMP", "'2026-03-01 12:00:00'"),
    ];
    if S::LAYOUT.significant_bits() < 63 {
        values.push(("BIGINT", "9223372036854775807"));
    }
    if S::LAYOUT.significant_bits() < 64 && engine == Engine::MySql {
        values.push(("BIGINT UNSIGNED", "18446744073709551615"));
    }
    values
}

/// Returns column types and values that are no 128-bit id. `own` is the type for such ids.
fn no_wide_ids<S: IdScheme>(
    engine: Engine,
    own: &'static str,
) -> Vec<(&'static str, &'static str)> {
    let mut values = vec![("BIGINT", "7"), ("TEXT", "'a string that is no id, and is longer'")];
    values.push(match engine {
        Engine::Postgres => ("TEXT", "'0123456789abcdef'"),
        Engine::MySql | Engine::Sqlite => ("BLOB", "x'0102'"),
    });

    // A UUID's version is never 0.
    if S::LAYOUT.check(0).is_err() {
        values.push(match engine {
            Engine::Postgres => (own, "'00000000000000000000000000000000'"),
            Engine::MySql | Engine::Sqlite => (own, "x'00000000000000000000000000000000'"),
        });
    }
    values
}
