//! Reads the schema from PostgreSQL's catalog.
//!
//! The queries skip the server's own tables, whose object ids are below 16384.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::rights::{self, SettingRow};
use crate::Error;
use crate::check::{DEPENDENTS, OPERATORS, OUTSIDE};
use crate::engine::tokens::tokens_of;
use crate::schema::{
    Catalog, Column, FoundIndex, FoundReference, Kind, LossyIndex, Oddity, Table, TableId,
    UnsupportedFeature,
};
use crate::session::Session;

const TABLES: &str = "
SELECT c.oid::bigint, n.nspname::text AS schema_name, c.relname::text AS name,
    CASE c.relkind WHEN 'r' THEN greatest(c.reltuples, 0) ELSE 0 END::bigint AS row_count,
    pg_total_relation_size(c.oid)::bigint AS bytes
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
WHERE c.relkind IN ('r', 'p') AND n.nspname NOT LIKE 'pg\\_%' AND n.nspname NOT IN ('information_schema', 'idgen_migrate')
ORDER BY 2, 3";

#[derive(Deserialize)]
struct TableRow {
    oid: i64,
    schema_name: String,
    name: String,
    row_count: i64,
    bytes: i64,
}

/// Lists all columns. `base` follows each domain down to its underlying type.
const COLUMNS: &str = "
WITH RECURSIVE base (of, oid, mod) AS (SELECT oid, oid, -1 FROM pg_type
    UNION ALL SELECT base.of, d.typbasetype, d.typtypmod FROM base JOIN pg_type d ON d.oid = base.oid WHERE d.typtype = 'd')
SELECT a.attrelid::bigint AS table_oid, a.attname::text AS name,
    format_type(a.atttypid, a.atttypmod) AS sql_type, (NOT a.attnotnull)::int AS nullable,
    CASE WHEN a.attidentity <> '' THEN 'identity' ELSE coalesce(pg_get_expr(d.adbin, d.adrelid),
        (SELECT pg_get_expr(own.typdefaultbin, 0) FROM pg_type own WHERE own.oid = a.atttypid)) END AS default_sql,
    CASE WHEN t.typname IN ('int2', 'int4', 'int8') THEN 'integer' WHEN t.typname = 'uuid' THEN 'uuid'
        WHEN t.typname = 'bytea' THEN 'bytes' WHEN t.typcategory = 'S' THEN 'text'
        WHEN t.typname IN ('timestamp', 'timestamptz', 'date') THEN 'time' ELSE 'other' END AS kind,
    CASE WHEN t.oid <> a.atttypid THEN format_type(t.oid, base.mod) END AS base_type,
    CASE WHEN t.typtype = 'b' AND t.typnamespace <> 'pg_catalog'::regnamespace THEN format_type(t.oid, NULL) END AS foreign_type
FROM pg_attribute a JOIN base ON base.of = a.atttypid JOIN pg_type t ON t.oid = base.oid AND t.typtype <> 'd'
LEFT JOIN pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum
WHERE a.attrelid >= 16384 AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attrelid, a.attnum";

#[derive(Deserialize)]
struct ColumnRow {
    table_oid: i64,
    name: String,
    sql_type: String,
    nullable: bool,
    default_sql: Option<String>,
    kind: Kind,
    /// The underlying type, if the column's type is a domain.
    base_type: Option<String>,
    /// The type's name, if it is a base type from outside `pg_catalog`. Our triggers search only
    /// `pg_catalog`, so they would not find its operators.
    foreign_type: Option<String>,
}

/// Lists all valid indexes. For each index, the list of columns starts with the indexed columns. It
/// continues with the columns that the index uses in expressions or in its WHERE clause. Those come
/// from `pg_depend`, and get a position above 1000 so that they sort last.
const INDEXES: &str = "
SELECT i.indrelid::bigint AS table_oid, c.relname::text AS name,
    i.indisprimary::int AS is_primary, i.indisunique::int AS is_unique,
    EXISTS (SELECT FROM pg_constraint k WHERE k.conindid = i.indexrelid AND k.contype IN ('p', 'u', 'x'))::int AS is_constraint,
    (SELECT json_agg(a.attname ORDER BY k.n) FROM (
            SELECT attnum::integer, n FROM unnest(i.indkey::smallint[]) WITH ORDINALITY AS of (attnum, n)
            UNION ALL SELECT DISTINCT d.refobjsubid, 1000 + d.refobjsubid FROM pg_depend d
            WHERE num_nonnulls(i.indpred, i.indexprs) > 0 AND d.refobjsubid <> ALL (i.indkey::smallint[])
                AND d.classid = 'pg_class'::regclass AND d.objid = i.indexrelid
                AND d.refclassid = 'pg_class'::regclass AND d.refobjid = i.indrelid) AS k (attnum, n)
        JOIN pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = k.attnum)::text AS columns,
    CASE WHEN i.indisexclusion THEN 'exclusion' WHEN i.indpred IS NOT NULL THEN 'partial' WHEN i.indexprs IS NOT NULL THEN 'expression'
        WHEN i.indnatts <> i.indnkeyatts THEN 'covering' WHEN m.amname <> 'btree' THEN 'method' END AS special_kind,
    concat_ws(', ', CASE WHEN NOT i.indimmediate THEN 'is deferrable' END,
        CASE WHEN (to_jsonb(i) ->> 'indnullsnotdistinct')::boolean THEN 'has NULLS NOT DISTINCT' END,
        CASE WHEN EXISTS (SELECT FROM unnest(i.indoption::smallint[]) AS o (option) WHERE o.option <> 0)
            THEN 'has a non-default sort order' END,
        CASE WHEN EXISTS (SELECT FROM unnest(i.indclass::oid[]) AS o (class) JOIN pg_opclass p ON p.oid = o.class
            WHERE NOT p.opcdefault) THEN 'has an operator class' END,
        CASE WHEN EXISTS (SELECT FROM unnest(i.indcollation::oid[]) WITH ORDINALITY AS o (collation_of, n)
            JOIN unnest(i.indkey::smallint[]) WITH ORDINALITY AS k (attnum, n) USING (n)
            JOIN pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = k.attnum
            WHERE o.collation_of <> a.attcollation) THEN 'has a collation' END) AS properties,
    CASE WHEN i.indisunique AND num_nonnulls(i.indpred, i.indexprs) = 0 THEN i.indnkeyatts ELSE 0 END::bigint AS unique_by,
    CASE WHEN i.indimmediate AND NOT i.indisexclusion AND NOT i.indisprimary THEN pg_get_indexdef(i.indexrelid) END AS definition
FROM pg_index i JOIN pg_class c ON c.oid = i.indexrelid JOIN pg_am m ON m.oid = c.relam
WHERE i.indrelid >= 16384 AND i.indisvalid ORDER BY i.indrelid, c.relname";

#[derive(Deserialize)]
struct IndexRow {
    table_oid: i64,
    name: String,
    is_primary: bool,
    is_unique: bool,
    is_constraint: bool,
    columns: Vec<String>,
    /// `None` for a B-tree on a plain list of columns.
    special_kind: Option<String>,
    /// Further properties in words, such as "is deferrable". Empty if there are none.
    properties: String,
    /// See [`FoundIndex::unique_by`].
    unique_by: usize,
    /// The CREATE INDEX statement, if that alone can reproduce the index.
    definition: Option<String>,
}

/// Lists the foreign keys. `to_jsonb` reads the catalog columns that older servers lack.
const REFERENCES: &str = "
SELECT k.conrelid::bigint AS table_oid, k.conname::text AS name, k.confrelid::bigint AS to_oid,
    (SELECT json_agg(a.attname ORDER BY u.n) FROM unnest(k.conkey) WITH ORDINALITY AS u (attnum, n)
        JOIN pg_attribute a ON a.attrelid = k.conrelid AND a.attnum = u.attnum)::text AS columns,
    (SELECT json_agg(a.attname ORDER BY u.n) FROM unnest(k.confkey) WITH ORDINALITY AS u (attnum, n)
        JOIN pg_attribute a ON a.attrelid = k.confrelid AND a.attnum = u.attnum)::text AS to_columns,
    CASE k.confmatchtype WHEN 'f' THEN ' MATCH FULL' ELSE '' END
    || CASE k.confupdtype WHEN 'c' THEN ' ON UPDATE CASCADE' WHEN 'n' THEN ' ON UPDATE SET NULL'
        WHEN 'd' THEN ' ON UPDATE SET DEFAULT' WHEN 'r' THEN ' ON UPDATE RESTRICT' ELSE '' END
    || CASE k.confdeltype WHEN 'c' THEN ' ON DELETE CASCADE' WHEN 'n' THEN ' ON DELETE SET NULL'
        WHEN 'd' THEN ' ON DELETE SET DEFAULT' WHEN 'r' THEN ' ON DELETE RESTRICT' ELSE '' END
    || CASE WHEN k.condeferrable THEN ' DEFERRABLE' ELSE '' END
    || CASE WHEN k.condeferred THEN ' INITIALLY DEFERRED' ELSE '' END
    || CASE to_jsonb(k) ->> 'conenforced' WHEN 'false' THEN ' NOT ENFORCED' ELSE '' END AS clauses,
    (SELECT json_agg(a.attname ORDER BY u.n) FROM jsonb_array_elements_text(CASE jsonb_typeof(to_jsonb(k) -> 'confdelsetcols')
            WHEN 'array' THEN to_jsonb(k) -> 'confdelsetcols' END) WITH ORDINALITY AS u (attnum, n)
        JOIN pg_attribute a ON a.attrelid = k.conrelid AND a.attnum = u.attnum::int)::text AS cleared,
    k.convalidated::int AS is_valid
FROM pg_constraint k WHERE k.contype = 'f' AND k.conparentid = 0 ORDER BY k.conrelid, k.conname";

#[derive(Deserialize)]
struct ReferenceRow {
    table_oid: i64,
    name: String,
    to_oid: i64,
    columns: Vec<String>,
    to_columns: Vec<String>,
    clauses: String,
    /// The columns that ON DELETE SET NULL or SET DEFAULT lists, if it sets only some.
    cleared: Vec<String>,
    is_valid: bool,
}

/// Lists the partitioned tables and partitions of all levels. Each comes with the table at the top,
/// and with the columns that its own partition key uses. PostgreSQL records each such column in
/// `pg_depend` as depending on its own table, even if the key uses it only in an expression.
const PARTITIONS: &str = "
SELECT c.oid::bigint AS table_oid, pg_partition_root(c.oid)::oid::bigint AS root_oid, c.oid::regclass::text AS name,
    (SELECT json_agg(a.attname) FROM pg_depend d JOIN pg_attribute a ON a.attrelid = d.objid AND a.attnum = d.objsubid
        WHERE d.classid = 'pg_class'::regclass AND d.objid = c.oid AND d.refobjid = c.oid AND d.refobjsubid = 0)::text AS key_columns
FROM pg_class c WHERE c.relkind = 'p' OR c.relispartition AND c.relkind IN ('r', 'f') ORDER BY 3";

#[derive(Deserialize)]
struct PartitionRow {
    table_oid: i64,
    root_oid: i64,
    name: String,
    key_columns: Vec<String>,
}

/// Lists the foreign keys that have a PERIOD.
const PERIODS: &str = "
SELECT k.conrelid::bigint AS table_oid, k.conname::text AS name,
    (SELECT json_agg(a.attname) FROM pg_attribute a WHERE a.attrelid = k.conrelid AND a.attnum = ANY (k.conkey))::text AS columns
FROM pg_constraint k WHERE k.contype = 'f' AND k.conparentid = 0 AND to_jsonb(k) ->> 'conperiod' = 'true'";

#[derive(Deserialize)]
struct PeriodRow {
    table_oid: i64,
    name: String,
    columns: Vec<String>,
}

/// Lists the tables that take part in inheritance, as a child or as a parent, with all their
/// columns.
const INHERITANCE: &str = "
SELECT c.oid::bigint AS table_oid, o.oid::regclass::text AS other_table, (i.inhrelid = c.oid)::int AS is_child,
    (SELECT i.inhparent::regclass::text FROM pg_class chunk JOIN pg_namespace n ON n.oid = chunk.relnamespace
        WHERE chunk.oid = i.inhrelid AND n.nspname = '_timescaledb_internal') AS hypertable,
    (SELECT json_agg(a.attname) FROM pg_attribute a WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped)::text AS columns
FROM pg_inherits i JOIN pg_class c ON c.oid IN (i.inhrelid, i.inhparent) AND c.relkind = 'r' AND NOT c.relispartition
JOIN pg_class o ON o.oid IN (i.inhrelid, i.inhparent) AND o.oid <> c.oid ORDER BY 1, 2";

#[derive(Deserialize)]
struct InheritanceRow {
    table_oid: i64,
    other_table: String,
    is_child: bool,
    /// The parent, if the child is a chunk of TimescaleDB.
    hypertable: Option<String>,
    columns: Vec<String>,
}

/// Reads the catalog, with the search path temporarily set to `pg_catalog` alone.
///
/// PostgreSQL omits the schema from a name if it can find the name through the search path. With
/// only `pg_catalog` in the path, it qualifies every type, function and sequence that is not built
/// in, as in `public.my_type`. The names that we store in the plan then work with any search path,
/// including the one inside our triggers.
pub(super) async fn read(session: &mut Session) -> Result<Catalog, Error> {
    let path = session.texts("SELECT current_setting('search_path')").await?.concat();
    let search = "SELECT set_config('search_path', $1, false)";
    session.rows(search, &["pg_catalog".into()]).await?;
    let found = read_with_present_path(session).await;

    // Restore the path even if the reading has failed, but report the earlier error.
    let restored = session.rows(search, &[path.into()]).await;
    let catalog = found?;
    restored?;
    Ok(catalog)
}

async fn read_with_present_path(session: &mut Session) -> Result<Catalog, Error> {
    let mut catalog = Catalog::default();
    let table_oids = read_tables(session, &mut catalog).await?;
    read_columns(session, &mut catalog, &table_oids).await?;
    read_indexes(session, &mut catalog, &table_oids).await?;
    read_references(session, &mut catalog, &table_oids).await?;
    read_partitions(session, &mut catalog, &table_oids).await?;
    read_settings(session, &mut catalog, &table_oids).await?;
    read_periods(session, &mut catalog, &table_oids).await?;
    read_inheritance(session, &mut catalog, &table_oids).await?;
    Ok(catalog)
}

async fn read_settings(
    session: &mut Session,
    catalog: &mut Catalog,
    table_oids: &TableOids,
) -> Result<(), Error> {
    for row in session.rows_as::<SettingRow>(rights::SETTINGS, &[]).await? {
        let Some(table) = table_oids.id_of(row.table_oid) else { continue };
        let setting = row.setting();
        catalog.settings.entry((table, row.column_name)).or_default().insert(setting, row.value);
    }
    Ok(())
}

async fn read_periods(
    session: &mut Session,
    catalog: &mut Catalog,
    table_oids: &TableOids,
) -> Result<(), Error> {
    for PeriodRow { table_oid, name, columns } in session.rows_as(PERIODS, &[]).await? {
        let Some(table) = table_oids.id_of(table_oid) else { continue };
        let what = format!(
            "{name} of {} has a PERIOD, so it cannot be copied to the new ids: drop it until the \
             migration has ended",
            catalog.tables[table].name
        );
        catalog.unsupported.push(UnsupportedFeature { table, columns, name: DEPENDENTS, what });
    }
    Ok(())
}

async fn read_inheritance(
    session: &mut Session,
    catalog: &mut Catalog,
    table_oids: &TableOids,
) -> Result<(), Error> {
    for row in session.rows_as::<InheritanceRow>(INHERITANCE, &[]).await? {
        let Some(table) = table_oids.id_of(row.table_oid) else { continue };
        let name = &catalog.tables[table].name;
        let other = row.other_table;

        let what = if let Some(hypertable) = row.hypertable {
            format!(
                "{hypertable} is a TimescaleDB hypertable, which cannot be migrated: first copy its \
                 rows into a plain or a partitioned table, and let that table replace it"
            )
        } else if row.is_child {
            format!(
                "{name} is a child table of {other}, so it cannot have columns of its own: detach \
                 it first"
            )
        } else {
            format!(
                "{other} inherits from {name}, but triggers and foreign keys are not inherited: \
                 detach it first"
            )
        };
        catalog.unsupported.push(UnsupportedFeature {
            table,
            columns: row.columns,
            name: DEPENDENTS,
            what,
        });
    }
    Ok(())
}

/// The catalog's tables by their object ids.
struct TableOids(BTreeMap<i64, TableId>);

impl TableOids {
    /// Returns `None` if the catalog does not include the table.
    fn id_of(&self, oid: i64) -> Option<TableId> {
        self.0.get(&oid).copied()
    }
}

async fn read_tables(session: &mut Session, catalog: &mut Catalog) -> Result<TableOids, Error> {
    let mut oids = BTreeMap::new();
    for row in session.rows_as::<TableRow>(TABLES, &[]).await? {
        let table = Table::new(Some(row.schema_name), row.name);
        let id = catalog.tables.add(Table { rows: row.row_count, bytes: row.bytes, ..table });
        oids.insert(row.oid, id);
    }
    Ok(TableOids(oids))
}

async fn read_columns(
    session: &mut Session,
    catalog: &mut Catalog,
    table_oids: &TableOids,
) -> Result<(), Error> {
    for row in session.rows_as::<ColumnRow>(COLUMNS, &[]).await? {
        let Some(table) = table_oids.id_of(row.table_oid) else { continue };
        let column = Column {
            name: row.name,
            sql_type: row.sql_type,
            base: row.base_type,
            kind: row.kind,
            nullable: row.nullable,
            default: row.default_sql.filter(|default| !is_null(default)),
        };

        if let Some(foreign) = row.foreign_type {
            let name = &column.name;
            let table_name = &catalog.tables[table].name;
            let what = format!(
                "{name} of {table_name} is of type {foreign}, whose operators are not in the \
                 search path of the migration's triggers: change the column to a built-in type \
                 first"
            );
            let columns = vec![name.clone()];
            catalog.unsupported.push(UnsupportedFeature { table, columns, name: OPERATORS, what });
        }
        catalog.columns.push((table, column));
    }
    Ok(())
}

async fn read_indexes(
    session: &mut Session,
    catalog: &mut Catalog,
    table_oids: &TableOids,
) -> Result<(), Error> {
    for row in session.rows_as::<IndexRow>(INDEXES, &[]).await? {
        let Some(table) = table_oids.id_of(row.table_oid) else { continue };

        let odd = match row.special_kind.as_deref() {
            None => None,
            Some("exclusion") => Some(Oddity::Exclusion),
            Some("partial") => Some(Oddity::Partial),
            Some("expression") => Some(Oddity::Expression),
            Some("covering") => Some(Oddity::Covering),
            Some(_) => Some(Oddity::NotBTree),
        };
        let properties = row.properties;
        let is_plain = odd.is_none() && properties.is_empty();
        let shape = if is_plain { None } else { row.definition.as_deref().and_then(shape_of) };

        // The definition of some indexes, such as a deferrable one, cannot be reused, so they have
        // no shape. The copy on the new ids is then a plain list of columns, without the
        // properties.
        let loses_properties = shape.is_none() && odd.is_none() && !properties.is_empty();
        if loses_properties {
            let name = &row.name;
            let what = format!(
                "index {name} of {} {properties}, which its copy on the new ids would not preserve",
                catalog.tables[table].name
            );
            let columns = row.columns.clone();
            catalog.lossy_indexes.push(LossyIndex { table, name: name.clone(), columns, what });
        }

        catalog.indexes.push(FoundIndex {
            table,
            name: row.name,
            columns: row.columns,
            primary: row.is_primary,
            unique: row.is_unique,
            constraint: row.is_constraint,
            odd,
            unique_by: row.unique_by,
            shape,
        });
    }
    Ok(())
}

/// The part of an index's definition after the table's name.
fn shape_of(definition: &str) -> Option<String> {
    let all = tokens_of(super::FACTS.syntax, definition);
    let method = all.iter().find(|token| token.is_word("USING"))?;
    Some(definition[method.start..].into())
}

async fn read_references(
    session: &mut Session,
    catalog: &mut Catalog,
    table_oids: &TableOids,
) -> Result<(), Error> {
    for row in session.rows_as::<ReferenceRow>(REFERENCES, &[]).await? {
        let Some(table) = table_oids.id_of(row.table_oid) else { continue };
        let Some(to) = table_oids.id_of(row.to_oid) else { continue };

        if !row.is_valid {
            catalog.unvalidated.push((table, row.name.clone()));
        }
        catalog.references.push(FoundReference {
            table,
            name: row.name,
            columns: row.columns,
            to,
            to_columns: row.to_columns,
            clauses: row.clauses,
            cleared: row.cleared,
        });
    }
    Ok(())
}

/// Reads how tables are partitioned. A partitioned table gets the rows and bytes of its partitions.
async fn read_partitions(
    session: &mut Session,
    catalog: &mut Catalog,
    table_oids: &TableOids,
) -> Result<(), Error> {
    for row in session.rows_as::<PartitionRow>(PARTITIONS, &[]).await? {
        let Some(root) = table_oids.id_of(row.root_oid) else { continue };
        let name = row.name;
        let root_name = catalog.tables[root].name.clone();

        // `TABLES` omits foreign tables, so that is what an unlisted partition is.
        let Some(table) = table_oids.id_of(row.table_oid) else {
            let what = "is a foreign table, which cannot get the new columns: detach it first";
            refuse_table(catalog, root, format!("the partition {name} of {root_name} {what}"));
            continue;
        };

        if table != root {
            let what = format!(
                "{name} is a partition of {root_name}, so it cannot have columns of its own: move its \
                 keys and foreign keys to {root_name}, and name that table instead"
            );
            refuse_table(catalog, table, what);
            catalog.partitions.insert(table, root);
            catalog.tables[root].rows += catalog.tables[table].rows;
            catalog.tables[root].bytes += catalog.tables[table].bytes;
        }

        for column in row.key_columns {
            let what = format!(
                "{name} is partitioned by {column}, which the server can neither replace nor drop: \
                 copy the rows to a table that is partitioned by another column first"
            );
            let columns = vec![column.clone()];
            catalog.unsupported.push(UnsupportedFeature {
                table: root,
                columns,
                name: DEPENDENTS,
                what,
            });
            catalog.partition_keys.push((root, column));
        }
    }

    refuse_references_to_partitions(catalog);
    Ok(())
}

/// Records that no column of a table can be migrated.
fn refuse_table(catalog: &mut Catalog, table: TableId, what: String) {
    let columns = catalog.columns_of(table).map(|column| column.name.clone()).collect();
    catalog.unsupported.push(UnsupportedFeature { table, columns, name: DEPENDENTS, what });
}

fn refuse_references_to_partitions(catalog: &mut Catalog) {
    for reference in &catalog.references {
        // For a partition, this is the partitioned table at the top. Any other table yields itself.
        let table = catalog.top_level_table(reference.to);
        let from = &catalog.tables[reference.table].name;
        if table != reference.to {
            let what = format!(
                "{name} of {from} refers to the partition {partition}: make it refer to {root_name} before you start, or \
                 drop it before the phase swapped",
                name = reference.name,
                partition = catalog.tables[reference.to].name,
                root_name = catalog.tables[table].name
            );
            let columns = reference.to_columns.clone();
            catalog.unsupported.push(UnsupportedFeature { table, columns, name: OUTSIDE, what });
        }
    }
}

/// Whether a default is an explicit NULL. PostgreSQL stores such a default if it overrides the
/// default of the column's domain.
fn is_null(default: &str) -> bool {
    default == "NULL" || default.starts_with("NULL::")
}
