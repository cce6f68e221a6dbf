//! Writes a function that generates UUIDv7 in PostgreSQL before version 18.

use super::column::ColumnDefault;
use super::error::SqlError;
use super::text::{fill, identifier, unquoted};

/// The expression that makes an id. `uuid_v7.sql` explains it.
const EXPRESSION: &str = "(overlay(
        lpad(to_hex((date_part('epoch', clock_timestamp()) * 1000000)::bigint * 512 / 125), 15, '0')
        PLACING '7' FROM 13 FOR 0)
        || encode(substring(uuid_send(gen_random_uuid()) FROM 9), 'hex'))::uuid";

/// Returns a script for PostgreSQL 13 or later that creates `idgen_uuid_v7()` in the given database
/// schema.
///
/// If `default_of` is a table and a column, the script also makes the function that column's
/// default value, and fails if the column cannot hold a UUID.
///
/// # Errors
/// Returns an error if PostgreSQL would reject or truncate a name.
///
/// # Example
/// ```
/// let script = idgen::sql::postgres_uuid_v7("public", Some(("orders", "id")))?;
/// assert!(script.contains(r#"SET DEFAULT "public"."idgen_uuid_v7"();"#));
/// # Ok::<(), idgen::sql::SqlError>(())
/// ```
pub fn postgres_uuid_v7(
    schema: &str,
    default_of: Option<(&str, &str)>,
) -> Result<String, SqlError> {
    let function = format!("{}.\"idgen_uuid_v7\"", identifier(&unquoted(schema.into()))?);
    let values = [("function", function.clone()), ("expression", EXPRESSION.into())];
    let script = fill(include_str!("uuid_v7.sql"), &values);

    let Some((table, column)) = default_of else { return Ok(script) };
    let default = ColumnDefault {
        scheme: "uuid-v7",
        function: &function,
        expression: &format!("{function}()"),
        id_type: "uuid",
        // The cast to text removes the spaces that pad a `char(40)`.
        cast_back: "text::uuid",
        samples: &format!("SELECT {EXPRESSION} AS id, false AS is_future"),
        predecessor: "",
        shared_ids_check: "",
    };
    Ok(format!("{script}\n{}", default.statement(table, &unquoted(column.into()), None)?))
}
