//! Writes a function that generates UUIDv7 in PostgreSQL before version 18.

use super::error::SqlError;
use super::text::{fill, identifier, table_name, unquoted};

/// Returns a script for PostgreSQL 13 or later that creates `idgen_uuid_v7()` in this schema. With a
/// table and its column, the function becomes that column's default.
///
/// # Errors
/// If PostgreSQL would refuse or shorten a name.
///
/// # Example
/// ```
/// let script = idgen::sql::postgres_uuid_v7("public", Some(("orders", "id")))?;
/// assert!(script.ends_with("SET DEFAULT \"public\".\"idgen_uuid_v7\"();\n"));
/// # Ok::<(), idgen::sql::SqlError>(())
/// ```
pub fn postgres_uuid_v7(
    schema: &str,
    default_of: Option<(&str, &str)>,
) -> Result<String, SqlError> {
    let function = format!("{}.\"idgen_uuid_v7\"", identifier(&unquoted(schema.into()))?);
    let script = fill(include_str!("uuid_v7.sql"), &[("function", function.clone())]);
    let Some((table, column)) = default_of else { return Ok(script) };
    let table = table_name(table)?;
    let column = identifier(&unquoted(column.into()))?;
    Ok(format!("{script}\nALTER TABLE {table} ALTER COLUMN {column} SET DEFAULT {function}();\n"))
}
