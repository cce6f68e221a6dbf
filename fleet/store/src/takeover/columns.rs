//! Finds the greatest id in the columns that a database's sequence feeds.
//!
//! An import writes its own ids and leaves the sequence behind. An app with hi/lo allocation multiplies
//! the sequence's numbers. In both cases, the sequence alone does not show which ids are in use.

use super::database::Database;
use crate::client::Fault;

const DECLARE: &str = "pass --greatest N, with a number above every id that is stored or that a \
    running app has reserved";

/// A numeric column, with the quotes that its names need in SQL.
struct Column {
    table: String,
    name: String,
}

/// Returns the greatest value in the sequence's own columns and in those that the operator has `named`,
/// or `None` if none has a value of 0 or more. `quoted` is the `sequence`'s name in SQL.
pub(super) async fn greatest_value(
    database: &mut Database,
    sequence: &str,
    quoted: &str,
    named: &[String],
) -> Result<Option<u64>, Fault> {
    let mut columns = linked(database, quoted).await?;
    for text in named {
        columns.push(find(database, text).await?);
    }
    if columns.is_empty() {
        let why = format!(
            "no numeric column has {sequence} as its default, so its ids may be greater than its \
             numbers, as with Hibernate's hi/lo; stop the apps and pass --column TABLE.COLUMN for \
             each column that it feeds, or {DECLARE}"
        );
        return Err(why.into());
    }

    let mut greatest = None;
    for Column { table, name } in &columns {
        let sql = format!("SELECT CONCAT(CAST(MAX({name}) AS DECIMAL(38, 0)), '') FROM {table}");
        let text = database.text(&sql, &[]).await.map_err(|error| {
            format!(
                "cannot read the greatest value of {table}.{name} ({error}); connect as a user who \
                 may read all its rows, or {DECLARE}"
            )
        })?;

        // An empty table gives no number. The caller refuses a value that no sequence can exceed.
        if let Some(value) = text.and_then(|text| text.parse::<u128>().ok()) {
            greatest = greatest.max(Some(u64::try_from(value).unwrap_or(u64::MAX)));
        }
    }
    Ok(greatest)
}

/// Returns the columns that own the sequence, or have its plain `nextval` as their default.
async fn linked(database: &mut Database, quoted: &str) -> sqlx::Result<Vec<Column>> {
    let condition = match database {
        Database::Postgres(_) => {
            "((attrelid, attnum) IN (SELECT refobjid, refobjsubid FROM pg_depend \
             WHERE classid = CAST('pg_class' AS regclass) AND objid = to_regclass($1) \
             AND deptype IN ('a', 'i')) \
             OR (attrelid, attnum) IN (SELECT adrelid, adnum FROM pg_attrdef \
             JOIN pg_depend ON classid = pg_attrdef.tableoid AND objid = pg_attrdef.oid \
             WHERE refobjid = to_regclass($1) AND pg_get_expr(adbin, adrelid) LIKE 'nextval(%'))"
        }
        Database::MySql(_) => {
            "column_default = CONCAT('nextval(`', REPLACE(DATABASE(), '`', '``'), '`.', ?, ')')"
        }
    };
    numeric_columns(database, condition, &[quoted]).await
}

/// Looks up a column that is written as `TABLE.COLUMN`.
async fn find(database: &mut Database, text: &str) -> Result<Column, Fault> {
    let unknown = || format!("there is no numeric column {text}; write it as TABLE.COLUMN");
    let (table, name) = text.rsplit_once('.').ok_or_else(unknown)?;

    let condition = match database {
        Database::Postgres(_) => "attrelid = to_regclass($1) AND attname = (parse_ident($2))[1]",
        Database::MySql(_) => "table_schema = DATABASE() AND table_name = ? AND column_name = ?",
    };
    Ok(numeric_columns(database, condition, &[table, name]).await?.pop().ok_or_else(unknown)?)
}

async fn numeric_columns(
    database: &mut Database,
    condition: &str,
    values: &[&str],
) -> sqlx::Result<Vec<Column>> {
    let all = match database {
        Database::Postgres(_) => {
            "SELECT CAST(CAST(attrelid AS regclass) AS text), quote_ident(attname) FROM pg_attribute \
             JOIN pg_class ON pg_class.oid = attrelid JOIN pg_type ON pg_type.oid = atttypid \
             WHERE relkind IN ('r', 'p') AND relpersistence <> 't' AND typcategory = 'N'"
        }
        Database::MySql(_) => {
            "SELECT CONCAT('`', REPLACE(table_schema, '`', '``'), '`.`', \
             REPLACE(table_name, '`', '``'), '`'), CONCAT('`', REPLACE(column_name, '`', '``'), '`') \
             FROM information_schema.columns WHERE numeric_precision IS NOT NULL"
        }
    };

    let rows = database.rows(&format!("{all} AND {condition}"), values).await?;
    let columns = rows
        .iter()
        .filter_map(|row| Some(Column { table: row.text(0)?.into(), name: row.text(1)?.into() }));
    Ok(columns.collect())
}
