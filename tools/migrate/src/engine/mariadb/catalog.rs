//! Reads the schema from the information schema.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::bounds::has_order;
use super::{Dialect, MariaDb};
use crate::Error;
use crate::check::OUTSIDE;
use crate::schema::{
    Catalog, Column, FoundIndex, FoundReference, Kind, LossyIndex, Oddity, Table, TableId,
    UnsupportedFeature,
};
use crate::session::Session;

/// The names of the tables of all migrations begin with this.
pub(super) const OWN_PREFIX: &str = "idgen_migrate_";

/// Lists the tables that can be migrated. Only MariaDB runs the text in a comment that begins with
/// `M!`.
const TABLES: &str = "
SELECT table_name, coalesce(table_rows, 0) AS row_estimate, coalesce(data_length + index_length, 0) AS total_bytes,
    row_format = 'Compressed' /*M! OR @@innodb_instant_alter_column_allowed <> 'add_drop_reorder' */ AS is_rewritten
FROM information_schema.tables
WHERE table_schema = DATABASE() AND table_type = 'BASE TABLE' AND table_name NOT LIKE 'idgen\\_migrate\\_%'
    AND create_options NOT LIKE '%partitioned%' ORDER BY table_name";

#[derive(Deserialize)]
struct TableRow {
    table_name: String,
    row_estimate: i64,
    total_bytes: i64,
    /// Whether the server must copy the table to add or drop a column.
    is_rewritten: bool,
}

const COLUMNS: &str = "
SELECT table_name, column_name,
    CONCAT(column_type, CASE WHEN character_set_name IS NULL THEN '' ELSE
        CONCAT(' CHARACTER SET ', character_set_name, ' COLLATE ', collation_name) END) AS full_type,
    is_nullable = 'YES' AS allows_null, column_default, data_type, extra
FROM information_schema.columns WHERE table_schema = DATABASE() ORDER BY table_name, ordinal_position";

#[derive(Deserialize)]
struct ColumnRow {
    table_name: String,
    column_name: String,
    full_type: String,
    allows_null: bool,
    column_default: Option<String>,
    data_type: String,
    extra: Option<String>,
}

/// Lists the tables that hold rows of the app, including those that cannot be migrated.
const ALL_TABLES: &str = "
SELECT table_name FROM information_schema.tables WHERE table_schema = DATABASE()
    AND table_type IN ('BASE TABLE', 'SYSTEM VERSIONED') AND table_name NOT LIKE 'idgen\\_migrate\\_%'";

/// Lists the columns with ON UPDATE CURRENT_TIMESTAMP.
const AUTO_UPDATED_COLUMNS: &str = "
SELECT table_name, column_name FROM information_schema.columns
WHERE table_schema = DATABASE() AND extra LIKE '%on update%' ORDER BY table_name, ordinal_position";

#[derive(Deserialize)]
struct AutoUpdatedRow {
    table_name: String,
    column_name: String,
}

/// Lists all indexes. On MySQL, a part of an index may be an expression, which has no column name.
/// Only MySQL runs the text in a comment that begins with `!80000`.
const INDEXES: &str = "
SELECT table_name, index_name, max(non_unique) = 0 AS is_unique,
    CONCAT('[', group_concat(JSON_QUOTE(column_name) ORDER BY seq_in_index), ']') AS column_names,
    max(sub_part IS NOT NULL) AS has_prefix, max(index_type <> 'BTREE') AS has_other_type,
    group_concat(collation ORDER BY seq_in_index) AS directions,
    max(column_name IS NULL) AS has_expression, max(index_comment) AS comment_text,
    max(CONCAT('' /*M! , IF(ignored = 'YES', ' IGNORED', '') */ /*!80000 , IF(is_visible = 'NO', ' INVISIBLE', '') */)) AS hiding_clause
FROM information_schema.statistics WHERE table_schema = DATABASE()
GROUP BY table_name, index_name ORDER BY table_name, index_name";

#[derive(Deserialize)]
struct IndexRow {
    table_name: String,
    index_name: String,
    is_unique: bool,
    column_names: Vec<String>,
    /// Whether only the beginning of some column is indexed.
    has_prefix: bool,
    /// Whether the index is not a B-tree.
    has_other_type: bool,
    has_expression: bool,
    /// `A` or `D` for each ascending or descending column, separated by commas.
    directions: Option<String>,
    comment_text: Option<String>,
    /// ` IGNORED` or ` INVISIBLE` if the optimizer may not use the index, and otherwise empty.
    hiding_clause: String,
}

impl IndexRow {
    /// What keeps the index from being copied to the new ids: see [`FoundIndex::odd`].
    fn unsupported_feature(&self) -> Option<Oddity> {
        if self.has_expression {
            Some(Oddity::Expression)
        } else if self.has_other_type {
            Some(Oddity::NotBTree)
        } else if self.has_prefix {
            Some(Oddity::Prefix)
        } else {
            None
        }
    }

    fn is_descending(&self) -> bool {
        self.directions.as_ref().is_some_and(|directions| directions.contains('D'))
    }

    /// The index's SQL after its name, if it has options or a descending column.
    fn shape(&self) -> Option<String> {
        let mut options = match self.comment_text.as_deref() {
            None | Some("") => String::new(),
            Some(comment) => format!(" COMMENT {}", MariaDb.literal(comment)),
        };
        options += &self.hiding_clause;

        if options.is_empty() && !self.is_descending() {
            return None;
        }
        Some(columns_with_directions(&self.column_names, self.directions.as_ref()?) + &options)
    }
}

/// Lists the foreign keys in other databases that refer to tables in this one.
const OUTSIDE_REFERENCES: &str = "
SELECT constraint_name, CONCAT(table_schema, '.', table_name) AS from_table, max(referenced_table_name) AS to_table,
    CONCAT('[', group_concat(JSON_QUOTE(referenced_column_name) ORDER BY ordinal_position), ']') AS to_columns
FROM information_schema.key_column_usage
WHERE table_schema <> DATABASE() AND referenced_table_schema = DATABASE()
GROUP BY table_schema, table_name, constraint_name ORDER BY table_schema, table_name, constraint_name";

#[derive(Deserialize)]
struct OutsideRow {
    constraint_name: String,
    from_table: String,
    to_table: String,
    to_columns: Vec<String>,
}

/// Maps a table's name to its id in the catalog.
type TableIds = BTreeMap<String, TableId>;

pub(super) async fn read(session: &mut Session) -> Result<Catalog, Error> {
    let mut catalog = Catalog::default();
    let table_ids = read_tables(session, &mut catalog).await?;
    read_columns(session, &mut catalog, &table_ids).await?;
    read_indexes(session, &mut catalog, &table_ids).await?;
    read_references(session, &mut catalog, &table_ids).await?;
    read_outside_references(session, &mut catalog, &table_ids).await?;
    Ok(catalog)
}

async fn read_tables(session: &mut Session, catalog: &mut Catalog) -> Result<TableIds, Error> {
    let mut tables = Vec::new();
    for row in session.rows_as::<TableRow>(TABLES, &[]).await? {
        tables.push(Table {
            rows: row.row_estimate,
            bytes: row.total_bytes,
            rewritten: row.is_rewritten,
            ..Table::new(None, row.table_name)
        });
    }
    record_auto_updated_columns(session, &mut tables).await?;

    catalog.tables = tables.into_iter().collect();
    Ok(catalog.tables.with_ids().map(|(id, table)| (table.name.clone(), id)).collect())
}

/// Whether a table's row format or a setting of the server rules out an instant change at present.
pub(super) async fn needs_copy_to_alter(
    session: &mut Session,
    table: &Table,
) -> Result<bool, Error> {
    let rows = session.rows_as::<TableRow>(TABLES, &[]).await?;
    Ok(rows.iter().any(|row| row.table_name == table.name && row.is_rewritten))
}

async fn read_columns(
    session: &mut Session,
    catalog: &mut Catalog,
    table_ids: &TableIds,
) -> Result<(), Error> {
    let app_tables = session.texts(ALL_TABLES).await?;
    for row in session.rows_as::<ColumnRow>(COLUMNS, &[]).await? {
        let kind = kind(&row.data_type);
        let extra = row.extra.unwrap_or_default();
        let column = Column {
            name: row.column_name,
            sql_type: row.full_type,
            base: None,
            kind,
            nullable: row.allows_null,
            default: default_as_sql(session, row.column_default, &extra, kind),
        };

        let name = row.table_name;
        match table_ids.get(&name) {
            Some(&table) => catalog.columns.push((table, column)),
            None if app_tables.contains(&name) => {
                catalog.unmigratable.push((Table::new(None, name), column))
            }
            // The column belongs to a view, or to one of our own tables.
            None => {}
        }
    }
    Ok(())
}

/// Returns a column's default as SQL, or `identity` for AUTO_INCREMENT. `catalog_text` and `extra` are
/// from `information_schema.columns`, where MariaDB shows SQL already.
pub(super) fn default_as_sql(
    session: &Session,
    catalog_text: Option<String>,
    extra: &str,
    kind: Kind,
) -> Option<String> {
    if extra.contains("auto_increment") {
        return Some("identity".into());
    }
    if !session.is_mysql() {
        return catalog_text.filter(|catalog_text| catalog_text != "NULL");
    }

    // MySQL shows a constant default as its bare value, and marks an expression in `extra`.
    catalog_text.map(|catalog_text| match kind {
        _ if extra.contains("DEFAULT_GENERATED") => format!("({})", unescaped(&catalog_text)),
        Kind::Integer => catalog_text,
        Kind::Bytes => format!("x'{}'", catalog_text.trim_start_matches("0x")),
        _ => MariaDb.literal(&catalog_text),
    })
}

/// Returns the SQL of an expression in MySQL's catalog. The catalog escapes each quote and
/// backslash once more, and shows each byte of a literal as a character.
pub(super) fn unescaped(catalog_text: &str) -> String {
    let parts: Vec<_> = catalog_text.split("\\\\").map(|part| part.replace("\\'", "'")).collect();
    let text = parts.join("\\");

    // If the characters are not the bytes of UTF-8, the server has already decoded the text.
    let bytes: Option<Vec<u8>> = text.chars().map(|c| u8::try_from(c).ok()).collect();
    bytes.and_then(|bytes| String::from_utf8(bytes).ok()).unwrap_or(text)
}

async fn read_indexes(
    session: &mut Session,
    catalog: &mut Catalog,
    table_ids: &TableIds,
) -> Result<(), Error> {
    for row in session.rows_as::<IndexRow>(INDEXES, &[]).await? {
        let Some(&table) = table_ids.get(&row.table_name) else { continue };
        let odd = row.unsupported_feature();
        let primary = row.index_name == "PRIMARY";

        // The new primary key is always a plain list of columns.
        let shape = if odd.is_none() && !primary { row.shape() } else { None };
        let loses_order = odd.is_none() && primary && row.is_descending();

        let IndexRow { index_name: name, column_names: columns, is_unique: unique, .. } = row;
        if loses_order {
            let what = format!(
                "index {name} of {} is in descending order, but its copy on the new ids would be \
                 ascending",
                catalog.tables[table].name
            );
            catalog.lossy_indexes.push(LossyIndex {
                table,
                name: name.clone(),
                columns: columns.clone(),
                what,
            });
        }

        // The backfill splits a table into ranges of a unique key. If a column's type has no usable
        // order, report 0 unique columns, so that this index is not chosen.
        let has_order = catalog
            .columns_of(table)
            .filter(|column| columns.contains(&column.name))
            .all(has_order);
        let unique_by = if unique && has_order { columns.len() } else { 0 };
        catalog.indexes.push(FoundIndex {
            table,
            name,
            columns,
            primary,
            unique,
            constraint: false,
            odd,
            unique_by,
            shape,
        });
    }
    Ok(())
}

/// Returns an index's column list as SQL. `directions` has a letter for each column, where `D`
/// means descending.
fn columns_with_directions(columns: &[String], directions: &str) -> String {
    let each = columns.iter().zip(directions.split(',')).map(|(column, direction)| {
        MariaDb.quote(column) + if direction == "D" { " DESC" } else { "" }
    });
    format!("({})", each.collect::<Vec<_>>().join(", "))
}

/// A row of [`references_query`].
#[derive(Deserialize)]
pub(super) struct ReferenceRow {
    pub(super) table_name: String,
    pub(super) constraint_name: String,
    pub(super) from_columns: Vec<String>,
    pub(super) to_table: String,
    pub(super) to_columns: Vec<String>,
    pub(super) on_update: String,
    pub(super) on_delete: String,
}

/// Returns SQL that lists the foreign keys within this database that meet `condition`.
pub(super) fn references_query(condition: &str) -> String {
    format!(
        "SELECT k.table_name, k.constraint_name, max(k.referenced_table_name) AS to_table, \
         CONCAT('[', group_concat(JSON_QUOTE(k.column_name) ORDER BY k.ordinal_position), ']') AS from_columns, \
         CONCAT('[', group_concat(JSON_QUOTE(k.referenced_column_name) ORDER BY k.ordinal_position), ']') AS to_columns, \
         max(r.update_rule) AS on_update, max(r.delete_rule) AS on_delete \
         FROM information_schema.key_column_usage k JOIN information_schema.referential_constraints r \
         ON r.constraint_schema = k.constraint_schema AND r.constraint_name = k.constraint_name AND r.table_name = k.table_name \
         WHERE k.table_schema = DATABASE() AND k.referenced_table_schema = DATABASE() AND {condition} \
         GROUP BY k.table_name, k.constraint_name ORDER BY k.table_name, k.constraint_name"
    )
}

async fn read_references(
    session: &mut Session,
    catalog: &mut Catalog,
    table_ids: &TableIds,
) -> Result<(), Error> {
    let action = |event: &str, rule: String| match rule.as_str() {
        "RESTRICT" | "NO ACTION" => String::new(),
        rule => format!(" ON {event} {rule}"),
    };

    for row in session.rows_as::<ReferenceRow>(&references_query("TRUE"), &[]).await? {
        let ReferenceRow { table_name: from, constraint_name: name, to_columns, .. } = row;
        let Some(&to) = table_ids.get(&row.to_table) else { continue };

        // The copies of another migration's tables have the same foreign keys as the tables.
        if from.starts_with(OWN_PREFIX) {
            continue;
        }

        // `TABLES` omits partitioned and system-versioned tables. Only the latter can have
        // foreign keys.
        let Some(&table) = table_ids.get(&from) else {
            let what = format!(
                "{name} of {from} refers to old ids, but {from} is system-versioned, so the server \
                 cannot change its columns: drop this foreign key before the last phase"
            );
            catalog.unsupported.push(UnsupportedFeature {
                table: to,
                columns: to_columns,
                name: OUTSIDE,
                what,
            });
            continue;
        };

        catalog.references.push(FoundReference {
            table,
            name,
            columns: row.from_columns,
            to,
            to_columns,
            clauses: action("DELETE", row.on_delete) + &action("UPDATE", row.on_update),
            cleared: Vec::new(),
        });
    }
    Ok(())
}

/// Records the foreign keys that point into this database from other databases. The migration
/// cannot change them.
async fn read_outside_references(
    session: &mut Session,
    catalog: &mut Catalog,
    table_ids: &TableIds,
) -> Result<(), Error> {
    for row in session.rows_as::<OutsideRow>(OUTSIDE_REFERENCES, &[]).await? {
        let Some(&table) = table_ids.get(&row.to_table) else { continue };
        let what = format!(
            "{} of {} refers to old ids, but is in another database, so it is not migrated: drop \
             this foreign key before the last phase",
            row.constraint_name, row.from_table
        );
        catalog.unsupported.push(UnsupportedFeature {
            table,
            columns: row.to_columns,
            name: OUTSIDE,
            what,
        });
    }
    Ok(())
}

/// Finds the columns with ON UPDATE CURRENT_TIMESTAMP, and stores their names in `Table::touched`.
pub(super) async fn record_auto_updated_columns(
    session: &mut Session,
    tables: &mut [Table],
) -> Result<(), Error> {
    tables.iter_mut().for_each(|table| table.touched.clear());
    for AutoUpdatedRow { table_name, column_name } in
        session.rows_as(AUTO_UPDATED_COLUMNS, &[]).await?
    {
        if let Some(table) = tables.iter_mut().find(|table| table.name == table_name) {
            table.touched.push(column_name);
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
