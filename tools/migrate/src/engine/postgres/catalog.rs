//! Reads the schema from PostgreSQL's catalog.
//!
//! The queries skip the server's own tables, whose object ids are below 16384.

use super::rights;
use crate::Error;
use crate::check::{DEPENDENTS, LOST, OPERATORS, OUTSIDE};
use crate::engine::tokens::tokens_of;
use crate::schema::{Catalog, Column, FoundIndex, Index, Kind, Odd, Reference, Table};
use crate::session::{Row, Session};

const TABLES: &str = "
SELECT c.oid::bigint, n.nspname::text, c.relname::text, CASE c.relkind WHEN 'r' THEN greatest(c.reltuples, 0) ELSE 0 END::bigint,
    pg_total_relation_size(c.oid)::bigint
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
WHERE c.relkind IN ('r', 'p') AND n.nspname NOT LIKE 'pg\\_%' AND n.nspname NOT IN ('information_schema', 'idgen_migrate')
ORDER BY 2, 3";

/// Lists all columns. The last two fields of a result row are usually NULL:
///
/// - If the column's type is a domain, the second-to-last field is the type that underlies it.
/// - If the type is a base type from outside `pg_catalog`, the last field is its name. Our triggers
///   search only `pg_catalog`, so they would not find that type's operators.
const COLUMNS: &str = "
WITH RECURSIVE base (of, oid, mod) AS (SELECT oid, oid, -1 FROM pg_type
    UNION ALL SELECT base.of, d.typbasetype, d.typtypmod FROM base JOIN pg_type d ON d.oid = base.oid WHERE d.typtype = 'd')
SELECT a.attrelid::bigint, a.attname::text, format_type(a.atttypid, a.atttypmod), (NOT a.attnotnull)::int,
    CASE WHEN a.attidentity <> '' THEN 'identity' ELSE coalesce(pg_get_expr(d.adbin, d.adrelid),
        (SELECT pg_get_expr(own.typdefaultbin, 0) FROM pg_type own WHERE own.oid = a.atttypid)) END,
    CASE WHEN t.typname IN ('int2', 'int4', 'int8') THEN 'integer' WHEN t.typname = 'uuid' THEN 'uuid'
        WHEN t.typname = 'bytea' THEN 'bytes' WHEN t.typcategory = 'S' THEN 'text'
        WHEN t.typname IN ('timestamp', 'timestamptz', 'date') THEN 'time' ELSE 'other' END,
    CASE WHEN t.oid <> a.atttypid THEN format_type(t.oid, base.mod) END,
    CASE WHEN t.typtype = 'b' AND t.typnamespace <> 'pg_catalog'::regnamespace THEN format_type(t.oid, NULL) END
FROM pg_attribute a JOIN base ON base.of = a.atttypid JOIN pg_type t ON t.oid = base.oid AND t.typtype <> 'd'
LEFT JOIN pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum
WHERE a.attrelid >= 16384 AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attrelid, a.attnum";

/// Lists all valid indexes. For each index, the list of columns starts with the indexed columns. It
/// continues with the columns that the index uses in expressions or in its WHERE clause.
const INDEXES: &str = "
SELECT i.indrelid::bigint, c.relname::text, i.indisprimary::int, i.indisunique::int,
    EXISTS (SELECT FROM pg_constraint k WHERE k.conindid = i.indexrelid AND k.contype IN ('p', 'u', 'x'))::int,
    (SELECT json_agg(a.attname ORDER BY k.n) FROM (
            SELECT attnum::integer, n FROM unnest(i.indkey::smallint[]) WITH ORDINALITY AS of (attnum, n)
            UNION ALL SELECT DISTINCT d.refobjsubid, 1000 + d.refobjsubid FROM pg_depend d
            WHERE num_nonnulls(i.indpred, i.indexprs) > 0 AND d.refobjsubid <> ALL (i.indkey::smallint[])
                AND d.classid = 'pg_class'::regclass AND d.objid = i.indexrelid
                AND d.refclassid = 'pg_class'::regclass AND d.refobjid = i.indrelid) AS k (attnum, n)
        JOIN pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = k.attnum)::text,
    CASE WHEN i.indisexclusion THEN 'exclusion' WHEN i.indpred IS NOT NULL THEN 'partial' WHEN i.indexprs IS NOT NULL THEN 'expression'
        WHEN i.indnatts <> i.indnkeyatts THEN 'covering' WHEN m.amname <> 'btree' THEN 'method' END,
    concat_ws(', ', CASE WHEN NOT i.indimmediate THEN 'is deferrable' END,
        CASE WHEN (to_jsonb(i) ->> 'indnullsnotdistinct')::boolean THEN 'has NULLS NOT DISTINCT' END,
        CASE WHEN EXISTS (SELECT FROM unnest(i.indoption::smallint[]) AS o (option) WHERE o.option <> 0)
            THEN 'has a non-default sort order' END,
        CASE WHEN EXISTS (SELECT FROM unnest(i.indclass::oid[]) AS o (class) JOIN pg_opclass p ON p.oid = o.class
            WHERE NOT p.opcdefault) THEN 'has an operator class' END,
        CASE WHEN EXISTS (SELECT FROM unnest(i.indcollation::oid[]) WITH ORDINALITY AS o (collation_of, n)
            JOIN unnest(i.indkey::smallint[]) WITH ORDINALITY AS k (attnum, n) USING (n)
            JOIN pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = k.attnum
            WHERE o.collation_of <> a.attcollation) THEN 'has a collation' END),
    CASE WHEN i.indisunique AND num_nonnulls(i.indpred, i.indexprs) = 0 THEN i.indnkeyatts ELSE 0 END::bigint,
    CASE WHEN i.indimmediate AND NOT i.indisexclusion AND NOT i.indisprimary THEN pg_get_indexdef(i.indexrelid) END
FROM pg_index i JOIN pg_class c ON c.oid = i.indexrelid JOIN pg_am m ON m.oid = c.relam
WHERE i.indrelid >= 16384 AND i.indisvalid ORDER BY i.indrelid, c.relname";

const REFERENCES: &str = "
SELECT k.conrelid::bigint, k.conname::text, k.confrelid::bigint,
    (SELECT json_agg(a.attname ORDER BY u.n) FROM unnest(k.conkey) WITH ORDINALITY AS u (attnum, n)
        JOIN pg_attribute a ON a.attrelid = k.conrelid AND a.attnum = u.attnum)::text,
    (SELECT json_agg(a.attname ORDER BY u.n) FROM unnest(k.confkey) WITH ORDINALITY AS u (attnum, n)
        JOIN pg_attribute a ON a.attrelid = k.confrelid AND a.attnum = u.attnum)::text,
    CASE k.confmatchtype WHEN 'f' THEN ' MATCH FULL' ELSE '' END
    || CASE k.confupdtype WHEN 'c' THEN ' ON UPDATE CASCADE' WHEN 'n' THEN ' ON UPDATE SET NULL'
        WHEN 'd' THEN ' ON UPDATE SET DEFAULT' WHEN 'r' THEN ' ON UPDATE RESTRICT' ELSE '' END
    || CASE k.confdeltype WHEN 'c' THEN ' ON DELETE CASCADE' WHEN 'n' THEN ' ON DELETE SET NULL'
        WHEN 'd' THEN ' ON DELETE SET DEFAULT' WHEN 'r' THEN ' ON DELETE RESTRICT' ELSE '' END
    || CASE WHEN k.condeferrable THEN ' DEFERRABLE' ELSE '' END
    || CASE WHEN k.condeferred THEN ' INITIALLY DEFERRED' ELSE '' END
    || CASE to_jsonb(k) ->> 'conenforced' WHEN 'false' THEN ' NOT ENFORCED' ELSE '' END,
    (SELECT json_agg(a.attname ORDER BY u.n) FROM jsonb_array_elements_text(CASE jsonb_typeof(to_jsonb(k) -> 'confdelsetcols')
            WHEN 'array' THEN to_jsonb(k) -> 'confdelsetcols' END) WITH ORDINALITY AS u (attnum, n)
        JOIN pg_attribute a ON a.attrelid = k.conrelid AND a.attnum = u.attnum::int)::text,
    k.convalidated::int
FROM pg_constraint k WHERE k.contype = 'f' AND k.conparentid = 0 ORDER BY k.conrelid, k.conname";

/// Lists the partitioned tables and partitions of all levels. Each comes with the table at the top,
/// and with the columns that its own partition key uses.
const PARTITIONS: &str = "
SELECT c.oid::bigint, pg_partition_root(c.oid)::oid::bigint, c.oid::regclass::text,
    (SELECT json_agg(a.attname) FROM pg_depend d JOIN pg_attribute a ON a.attrelid = d.objid AND a.attnum = d.objsubid
        WHERE d.classid = 'pg_class'::regclass AND d.objid = c.oid AND d.refobjid = c.oid AND d.refobjsubid = 0)::text
FROM pg_class c WHERE c.relkind = 'p' OR c.relispartition AND c.relkind IN ('r', 'f') ORDER BY 3";

/// Lists the foreign keys that have a PERIOD.
const PERIODS: &str = "
SELECT k.conrelid::bigint, k.conname::text,
    (SELECT json_agg(a.attname) FROM pg_attribute a WHERE a.attrelid = k.conrelid AND a.attnum = ANY (k.conkey))::text
FROM pg_constraint k WHERE k.contype = 'f' AND k.conparentid = 0 AND to_jsonb(k) ->> 'conperiod' = 'true'";

/// Lists the tables that take part in inheritance, as a child or as a parent, with all their
/// columns.
const INHERITANCE: &str = "
SELECT c.oid::bigint, o.oid::regclass::text, (i.inhrelid = c.oid)::int,
    (SELECT json_agg(a.attname) FROM pg_attribute a WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped)::text
FROM pg_inherits i JOIN pg_class c ON c.oid IN (i.inhrelid, i.inhparent) AND c.relkind = 'r' AND NOT c.relispartition
JOIN pg_class o ON o.oid IN (i.inhrelid, i.inhparent) AND o.oid <> c.oid ORDER BY 1, 2";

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
    let back = session.rows(search, &[path.into()]).await;
    let found = found?;
    back.map(|_| found)
}

async fn read_with_present_path(session: &mut Session) -> Result<Catalog, Error> {
    let mut catalog = Catalog::default();
    let known = tables(session, &mut catalog).await?;
    columns(session, &mut catalog, &known).await?;
    indexes(session, &mut catalog, &known).await?;
    references(session, &mut catalog, &known).await?;
    partitions(session, &mut catalog, &known).await?;
    for row in session.rows(rights::SETTINGS, &[]).await? {
        let Some(table) = known.number(&row, 0)? else { continue };
        let (setting, value) = rights::setting(&row)?;
        catalog.settings.entry((table, row.text(1)?)).or_default().insert(setting, value);
    }
    for row in session.rows(PERIODS, &[]).await? {
        let Some(table) = known.number(&row, 0)? else { continue };
        let columns = row.texts(2)?;
        let what = format!(
            "{} of {} has a PERIOD, so it cannot be copied to the new ids: drop it until the \
             migration has ended",
            row.text(1)?,
            catalog.tables[table].name
        );
        catalog.odd.push(Odd { table, columns, name: DEPENDENTS, what });
    }
    for row in session.rows(INHERITANCE, &[]).await? {
        let Some(table) = known.number(&row, 0)? else { continue };
        let (name, other) = (&catalog.tables[table].name, row.text(1)?);
        let what = match row.integer(2)? {
            1 => format!(
                "{name} is a child table of {other}, so it cannot have columns of its own: detach \
                 it first"
            ),
            _ => format!(
                "{other} inherits from {name}, but triggers and foreign keys are not inherited: \
                 detach it first"
            ),
        };
        let columns = row.texts(3)?;
        catalog.odd.push(Odd { table, columns, name: DEPENDENTS, what });
    }
    Ok(catalog)
}

/// The object ids of the catalog's tables.
struct TableOids(Vec<i64>);

impl TableOids {
    /// Reads a table's object id from this column of `row`, and returns the table's number in the
    /// catalog. `None` if the catalog does not include the table.
    fn number(&self, row: &Row, column: usize) -> Result<Option<usize>, Error> {
        let oid = row.integer(column)?;
        Ok(self.0.iter().position(|known| *known == oid))
    }
}

async fn tables(session: &mut Session, catalog: &mut Catalog) -> Result<TableOids, Error> {
    let mut oids = Vec::new();
    for row in session.rows(TABLES, &[]).await? {
        oids.push(row.integer(0)?);
        let table = Table::new(Some(row.text(1)?), row.text(2)?);
        catalog.tables.push(Table { rows: row.integer(3)?, bytes: row.integer(4)?, ..table });
    }
    Ok(TableOids(oids))
}

async fn columns(
    session: &mut Session,
    catalog: &mut Catalog,
    known: &TableOids,
) -> Result<(), Error> {
    for row in session.rows(COLUMNS, &[]).await? {
        let Some(table) = known.number(&row, 0)? else { continue };
        let column = Column {
            name: row.text(1)?,
            sql_type: row.text(2)?,
            base: row.optional(6),
            kind: kind(&row.text(5)?),
            nullable: row.integer(3)? == 1,
            default: row.optional(4).filter(|default| !is_null(default)),
        };
        if let Some(foreign) = row.optional(7) {
            let (name, table_name) = (&column.name, &catalog.tables[table].name);
            let what = format!(
                "{name} of {table_name} is of type {foreign}, whose operators are not in the \
                 search path of the migration's triggers: change the column to a built-in type \
                 first"
            );
            let columns = vec![name.clone()];
            catalog.odd.push(Odd { table, columns, name: OPERATORS, what });
        }
        catalog.columns.push((table, column));
    }
    Ok(())
}

async fn indexes(
    session: &mut Session,
    catalog: &mut Catalog,
    known: &TableOids,
) -> Result<(), Error> {
    for row in session.rows(INDEXES, &[]).await? {
        let Some(table) = known.number(&row, 0)? else { continue };
        let index = Index {
            table,
            name: row.text(1)?,
            columns: row.texts(5)?,
            primary: row.integer(2)? == 1,
            unique: row.integer(3)? == 1,
            constraint: row.integer(4)? == 1,
        };
        let odd = match row.optional(6).as_deref() {
            None => None,
            Some("exclusion") => Some("is of an exclusion constraint"),
            Some("partial") => Some("covers some rows only"),
            Some("expression") => Some("is of an expression"),
            Some("covering") => Some("includes further columns"),
            Some(_) => Some("is no B-tree"),
        };
        let how = row.text(7)?;
        let definition = row.optional(9).filter(|_| odd.is_some() || !how.is_empty());
        let shape = definition.as_deref().and_then(shape_of);
        // `how` lists special properties of the index, such as "is deferrable". To keep them, the
        // copy on the new ids needs the index's definition (`shape`). If that is missing, report
        // that the properties would be lost.
        if shape.is_none() && odd.is_none() && !how.is_empty() {
            let name = &index.name;
            let what = format!(
                "index {name} of {} {how}, which its copy on the new ids would not preserve",
                catalog.tables[table].name
            );
            let columns = index.columns.clone();
            catalog.odd.push(Odd { table, columns, name: LOST, what });
        }
        let unique_by = usize::try_from(row.integer(8)?).unwrap_or(0);
        catalog.indexes.push(FoundIndex { index, odd, unique_by, shape });
    }
    Ok(())
}

/// The part of an index's definition after the table's name.
fn shape_of(definition: &str) -> Option<String> {
    let all = tokens_of(super::FACTS.syntax, definition);
    let method = all.iter().find(|token| token.is_word("USING"))?;
    Some(definition[method.start..].into())
}

async fn references(
    session: &mut Session,
    catalog: &mut Catalog,
    known: &TableOids,
) -> Result<(), Error> {
    for row in session.rows(REFERENCES, &[]).await? {
        let (Some(table), Some(to)) = (known.number(&row, 0)?, known.number(&row, 2)?) else {
            continue;
        };
        if row.integer(7)? == 0 {
            catalog.unvalidated.push((table, row.text(1)?));
        }
        catalog.references.push(Reference {
            table,
            name: row.text(1)?,
            columns: row.texts(3)?,
            to,
            to_columns: row.texts(4)?,
            clauses: row.text(5)?,
            cleared: row.texts(6)?,
        });
    }
    Ok(())
}

/// Reads how tables are partitioned. A partitioned table gets the rows and bytes of its partitions.
async fn partitions(
    session: &mut Session,
    catalog: &mut Catalog,
    known: &TableOids,
) -> Result<(), Error> {
    for row in session.rows(PARTITIONS, &[]).await? {
        let Some(root) = known.number(&row, 1)? else { continue };
        let (name, whole, key) = (row.text(2)?, catalog.tables[root].name.clone(), row.texts(3)?);
        let mut refuse = |table: usize, columns: Option<Vec<String>>, what: String| {
            let all = catalog.columns.iter().filter(|(of, _)| *of == table);
            let columns = columns.unwrap_or_else(|| all.map(|(_, it)| it.name.clone()).collect());
            catalog.odd.push(Odd { table, columns, name: DEPENDENTS, what });
        };
        let Some(table) = known.number(&row, 0)? else {
            let what = "is a foreign table, which cannot get the new columns: detach it first";
            refuse(root, None, format!("the partition {name} of {whole} {what}"));
            continue;
        };
        if table != root {
            let what = format!(
                "{name} is a partition of {whole}, so it cannot have columns of its own: move its \
                 keys and foreign keys to {whole}, and name that table instead"
            );
            refuse(table, None, what);
            catalog.partitions.push((table, root));
        }
        for column in &key {
            let what = format!(
                "{name} is partitioned by {column}, which the server can neither replace nor drop: \
                 copy the rows to a table that is partitioned by another column first"
            );
            refuse(root, Some(vec![column.clone()]), what);
        }
        if table != root {
            catalog.tables[root].rows += catalog.tables[table].rows;
            catalog.tables[root].bytes += catalog.tables[table].bytes;
        }
        catalog.partition_keys.extend(key.into_iter().map(|column| (root, column)));
    }
    for reference in &catalog.references {
        let (table, from) = (catalog.whole(reference.to), &catalog.tables[reference.table].name);
        if table != reference.to {
            let what = format!(
                "{} of {from} refers to the partition {}: make it refer to {} before you start, or \
                 drop it before the phase swapped",
                reference.name, catalog.tables[reference.to].name, catalog.tables[table].name
            );
            let columns = reference.to_columns.clone();
            catalog.odd.push(Odd { table, columns, name: OUTSIDE, what });
        }
    }
    Ok(())
}

/// Whether a default is an explicit NULL. PostgreSQL stores such a default if it overrides the
/// default of the column's domain.
fn is_null(default: &str) -> bool {
    default == "NULL" || default.starts_with("NULL::")
}

fn kind(name: &str) -> Kind {
    match name {
        "integer" => Kind::Integer,
        "uuid" => Kind::Uuid,
        "bytes" => Kind::Bytes,
        "text" => Kind::Text,
        "time" => Kind::Time,
        _ => Kind::Other,
    }
}
