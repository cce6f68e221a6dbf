//! Reads the schema from the information schema.

use std::collections::BTreeMap;

use super::bounds::has_order;
use super::{Dialect, MariaDb};
use crate::Error;
use crate::check::{LOST, OUTSIDE};
use crate::schema::{Catalog, Column, FoundIndex, Index, Kind, Odd, Reference, Table};
use crate::session::Session;

/// The names of the tables of all migrations begin with this.
pub(super) const OWN_PREFIX: &str = "idgen_migrate_";

/// Only MariaDB runs the text in a comment that begins with `M!`.
const TABLES: &str = "
SELECT table_name, coalesce(table_rows, 0), coalesce(data_length + index_length, 0),
    row_format = 'Compressed' /*M! OR @@innodb_instant_alter_column_allowed <> 'add_drop_reorder' */
FROM information_schema.tables
WHERE table_schema = DATABASE() AND table_type = 'BASE TABLE' AND table_name NOT LIKE 'idgen\\_migrate\\_%'
    AND create_options NOT LIKE '%partitioned%' ORDER BY table_name";

const COLUMNS: &str = "
SELECT table_name, column_name,
    CONCAT(column_type, CASE WHEN character_set_name IS NULL THEN '' ELSE
        CONCAT(' CHARACTER SET ', character_set_name, ' COLLATE ', collation_name) END),
    is_nullable = 'YES', column_default, data_type, extra
FROM information_schema.columns WHERE table_schema = DATABASE() ORDER BY table_name, ordinal_position";

/// Lists the tables that hold rows of the app, including those that cannot be migrated.
const ALL_TABLES: &str = "
SELECT table_name FROM information_schema.tables WHERE table_schema = DATABASE()
    AND table_type IN ('BASE TABLE', 'SYSTEM VERSIONED') AND table_name NOT LIKE 'idgen\\_migrate\\_%'";

const TOUCHED: &str = "
SELECT table_name, column_name FROM information_schema.columns
WHERE table_schema = DATABASE() AND extra LIKE '%on update%' ORDER BY table_name, ordinal_position";

/// On MySQL, a part of an index may be an expression, which has no name. Only MySQL runs the text
/// in a comment for its version 8.
const INDEXES: &str = "
SELECT table_name, index_name, max(non_unique) = 0,
    CONCAT('[', group_concat(JSON_QUOTE(column_name) ORDER BY seq_in_index), ']'),
    max(sub_part IS NOT NULL), max(index_type <> 'BTREE'),
    group_concat(collation ORDER BY seq_in_index), max(column_name IS NULL), max(index_comment),
    max(CONCAT('' /*M! , IF(ignored = 'YES', ' IGNORED', '') */ /*!80000 , IF(is_visible = 'NO', ' INVISIBLE', '') */))
FROM information_schema.statistics WHERE table_schema = DATABASE()
GROUP BY table_name, index_name ORDER BY table_name, index_name";

const OUTSIDE_REFERENCES: &str = "
SELECT constraint_name, CONCAT(table_schema, '.', table_name), max(referenced_table_name),
    CONCAT('[', group_concat(JSON_QUOTE(referenced_column_name) ORDER BY ordinal_position), ']')
FROM information_schema.key_column_usage
WHERE table_schema <> DATABASE() AND referenced_table_schema = DATABASE()
GROUP BY table_schema, table_name, constraint_name ORDER BY table_schema, table_name, constraint_name";

/// Maps a table's name to its index in the catalog.
type Known = BTreeMap<String, usize>;

pub(super) async fn read(session: &mut Session) -> Result<Catalog, Error> {
    let mut catalog = Catalog::default();
    let known = tables(session, &mut catalog).await?;
    columns(session, &mut catalog, &known).await?;
    indexes(session, &mut catalog, &known).await?;
    references(session, &mut catalog, &known).await?;
    outside_references(session, &mut catalog, &known).await?;
    Ok(catalog)
}

async fn tables(session: &mut Session, catalog: &mut Catalog) -> Result<Known, Error> {
    for row in session.rows(TABLES, &[]).await? {
        catalog.tables.push(Table {
            rows: row.integer(1)?,
            bytes: row.integer(2)?,
            rewritten: row.integer(3)? == 1,
            ..Table::new(None, row.text(0)?)
        });
    }
    find_touched(session, &mut catalog.tables).await?;
    let named = catalog.tables.iter().enumerate();
    Ok(named.map(|(number, table)| (table.name.clone(), number)).collect())
}

/// Whether a table's row format or a setting of the server rules out an instant change at present.
pub(super) async fn is_rewritten(session: &mut Session, table: &Table) -> Result<bool, Error> {
    let rows = session.rows(TABLES, &[]).await?;
    let row = rows.iter().find(|row| row.optional(0).as_ref() == Some(&table.name));
    row.map_or(Ok(false), |row| Ok(row.integer(3)? == 1))
}

async fn columns(session: &mut Session, catalog: &mut Catalog, known: &Known) -> Result<(), Error> {
    let all = session.texts(ALL_TABLES).await?;
    for row in session.rows(COLUMNS, &[]).await? {
        let (name, kind) = (row.text(0)?, kind(&row.text(5)?));
        let extra = row.optional(6).unwrap_or_default();
        let column = Column {
            name: row.text(1)?,
            sql_type: row.text(2)?,
            base: None,
            kind,
            nullable: row.integer(3)? == 1,
            default: default_as_sql(session, row.optional(4), &extra, kind),
        };
        match known.get(&name) {
            Some(&table) => catalog.columns.push((table, column)),
            None if all.contains(&name) => {
                catalog.unmigratable.push((Table::new(None, name), column))
            }
            None => {}
        }
    }
    Ok(())
}

/// Returns a column's default as SQL, or `identity` for AUTO_INCREMENT. `shown` and `extra` are
/// from `information_schema.columns`, where MariaDB shows SQL already.
pub(super) fn default_as_sql(
    session: &Session,
    shown: Option<String>,
    extra: &str,
    kind: Kind,
) -> Option<String> {
    if extra.contains("auto_increment") {
        return Some("identity".into());
    }
    if !session.is_mysql() {
        return shown.filter(|shown| shown != "NULL");
    }
    shown.map(|shown| match kind {
        _ if extra.contains("DEFAULT_GENERATED") => format!("({})", unescaped(&shown)),
        Kind::Integer => shown,
        Kind::Bytes => format!("x'{}'", shown.trim_start_matches("0x")),
        _ => MariaDb.literal(&shown),
    })
}

/// Returns the SQL of an expression in MySQL's catalog. The catalog escapes each quote and
/// backslash once more, and shows each byte of a literal as a character.
pub(super) fn unescaped(shown: &str) -> String {
    let parts: Vec<_> = shown.split("\\\\").map(|part| part.replace("\\'", "'")).collect();
    let text = parts.join("\\");
    let bytes: Option<Vec<u8>> = text.chars().map(|c| u8::try_from(c).ok()).collect();
    bytes.and_then(|bytes| String::from_utf8(bytes).ok()).unwrap_or(text)
}

async fn indexes(session: &mut Session, catalog: &mut Catalog, known: &Known) -> Result<(), Error> {
    for row in session.rows(INDEXES, &[]).await? {
        let Some(&table) = known.get(&row.text(0)?) else { continue };
        let name = row.text(1)?;
        let columns = row.texts(3)?;
        let odd = match (row.integer(4)?, row.integer(5)?) {
            _ if row.integer(7)? == 1 => Some("is of an expression"),
            (0, 0) => None,
            (_, 0) => Some("is of parts of columns"),
            _ => Some("is no B-tree"),
        };
        let primary = name == "PRIMARY";
        let directions = row.optional(6).filter(|all| odd.is_none() && all.contains('D'));
        let mut shape = directions.map(|directions| directed(&columns, &directions));
        if shape.take_if(|_| primary).is_some() {
            let what = format!(
                "index {name} of {} is in descending order, but its copy on the new ids would be \
                 ascending",
                catalog.tables[table].name
            );
            catalog.odd.push(Odd { table, columns: columns.clone(), name: LOST, what });
        }
        let comment = row.optional(8).filter(|it| !it.is_empty());
        let comment = comment.map(|it| format!(" COMMENT {}", MariaDb.literal(&it)));
        let options = comment.unwrap_or_default() + &row.text(9)?;
        if !options.is_empty() && odd.is_none() && !primary {
            shape = row.optional(6).map(|directions| directed(&columns, &directions) + &options);
        }
        let unique = row.integer(2)? == 1;
        // The backfill cannot divide a table by a key without an order.
        let has_order =
            catalog.columns_of(table).filter(|it| columns.contains(&it.name)).all(has_order);
        let unique_by = if unique && has_order { columns.len() } else { 0 };
        let index = Index { table, name, columns, primary, unique, constraint: false };
        catalog.indexes.push(FoundIndex { index, odd, unique_by, shape });
    }
    Ok(())
}

/// Returns an index's column list as SQL. `directions` has a letter for each column, where `D`
/// means descending.
fn directed(columns: &[String], directions: &str) -> String {
    let each = columns.iter().zip(directions.split(',')).map(|(column, direction)| {
        MariaDb.quote(column) + if direction == "D" { " DESC" } else { "" }
    });
    format!("({})", each.collect::<Vec<_>>().join(", "))
}

/// Returns SQL that lists the foreign keys within this database that meet `condition`.
pub(super) fn references_query(condition: &str) -> String {
    format!(
        "SELECT k.table_name, k.constraint_name, max(k.referenced_table_name), \
         CONCAT('[', group_concat(JSON_QUOTE(k.column_name) ORDER BY k.ordinal_position), ']'), \
         CONCAT('[', group_concat(JSON_QUOTE(k.referenced_column_name) ORDER BY k.ordinal_position), ']'), \
         max(r.update_rule), max(r.delete_rule) \
         FROM information_schema.key_column_usage k JOIN information_schema.referential_constraints r \
         ON r.constraint_schema = k.constraint_schema AND r.constraint_name = k.constraint_name AND r.table_name = k.table_name \
         WHERE k.table_schema = DATABASE() AND k.referenced_table_schema = DATABASE() AND {condition} \
         GROUP BY k.table_name, k.constraint_name ORDER BY k.table_name, k.constraint_name"
    )
}

async fn references(
    session: &mut Session,
    catalog: &mut Catalog,
    known: &Known,
) -> Result<(), Error> {
    let action = |event: &str, rule: String| match rule.as_str() {
        "RESTRICT" | "NO ACTION" => String::new(),
        rule => format!(" ON {event} {rule}"),
    };
    for row in session.rows(&references_query("TRUE"), &[]).await? {
        let (from, name, to_columns) = (row.text(0)?, row.text(1)?, row.texts(4)?);
        let Some(&to) = known.get(&row.text(2)?) else { continue };
        // The copies of another migration's tables have the same foreign keys as the tables.
        if from.starts_with(OWN_PREFIX) {
            continue;
        }
        let Some(&table) = known.get(&from) else {
            let what = format!(
                "{name} of {from} refers to old ids, but {from} is system-versioned, so the server \
                 cannot change its columns: drop this foreign key before the last phase"
            );
            catalog.odd.push(Odd { table: to, columns: to_columns, name: OUTSIDE, what });
            continue;
        };
        catalog.references.push(Reference {
            table,
            name,
            columns: row.texts(3)?,
            to,
            to_columns,
            clauses: action("DELETE", row.text(6)?) + &action("UPDATE", row.text(5)?),
            cleared: Vec::new(),
        });
    }
    Ok(())
}

/// Records the foreign keys that point into this database from other databases. The migration
/// cannot change them.
async fn outside_references(
    session: &mut Session,
    catalog: &mut Catalog,
    known: &Known,
) -> Result<(), Error> {
    for row in session.rows(OUTSIDE_REFERENCES, &[]).await? {
        let Some(&table) = known.get(&row.text(2)?) else { continue };
        let what = format!(
            "{} of {} refers to old ids, but is in another database, so it is not migrated: drop \
             this foreign key before the last phase",
            row.text(0)?,
            row.text(1)?
        );
        let columns = row.texts(3)?;
        catalog.odd.push(Odd { table, columns, name: OUTSIDE, what });
    }
    Ok(())
}

/// Finds the columns with ON UPDATE CURRENT_TIMESTAMP, and stores their names in `Table::touched`.
pub(super) async fn find_touched(session: &mut Session, tables: &mut [Table]) -> Result<(), Error> {
    tables.iter_mut().for_each(|table| table.touched.clear());
    for row in session.rows(TOUCHED, &[]).await? {
        let (table, column) = (row.text(0)?, row.text(1)?);
        if let Some(table) = tables.iter_mut().find(|known| known.name == table) {
            table.touched.push(column);
        }
    }
    Ok(())
}

fn kind(name: &str) -> Kind {
    match name {
        "tinyint" | "smallint" | "mediumint" | "int" | "bigint" => Kind::Integer,
        "uuid" => Kind::Uuid,
        "binary" | "varbinary" | "tinyblob" | "blob" | "mediumblob" | "longblob" => Kind::Bytes,
        "char" | "varchar" => Kind::Text,
        "datetime" | "timestamp" | "date" => Kind::Time,
        _ => Kind::Other,
    }
}
