//! Finds the columns that store whole rows of the plan's tables, also within arrays, domains and
//! other rows. The server drops an old column from those rows without an error, and the backfill
//! does not fill the new one.

use serde::Deserialize;

use super::partitions::tree_of;
use crate::Error;
use crate::engine::reader::{Fate, Loss};
use crate::object::Object;
use crate::schema::Plan;
use crate::session::Session;

/// A row of [`columns`].
#[derive(Deserialize)]
struct StoringColumn {
    description: String,
    /// A query that yields 1 if the column holds a value.
    probe: String,
    /// How the operator can keep the values.
    advice: String,
}

/// Returns SQL that lists each such column. `holding` collects the types that contain a row.
///
/// The probe compares values as text, because `IS NOT NULL` is false for a row with a NULL field.
fn columns(tree: &str) -> String {
    format!(
        "WITH RECURSIVE holding (oid) AS (SELECT reltype FROM pg_class WHERE oid IN {tree} \
         UNION SELECT coalesce(c.reltype, d.objid) FROM holding JOIN pg_depend d ON d.refobjid = holding.oid \
         AND d.refclassid = 'pg_type'::regclass AND d.classid IN (d.refclassid, 'pg_class'::regclass) \
         LEFT JOIN pg_class c ON d.classid = 'pg_class'::regclass AND c.oid = d.objid) \
         SELECT pg_describe_object('pg_class'::regclass, attrelid, attnum) AS description, \
         format('SELECT 1 FROM %s WHERE %I::text <> ''{{}}'' LIMIT 1', attrelid::regclass, attname) AS probe, \
         CASE relkind WHEN 'm' THEN 'REFRESH restores it after the last phase' ELSE \
         format('`ALTER TABLE %s ALTER %I TYPE jsonb USING to_jsonb(%2$I)` keeps it', attrelid::regclass, attname) END AS advice \
         FROM pg_attribute JOIN pg_class c ON c.oid = attrelid WHERE atttypid IN (TABLE holding) AND NOT attisdropped \
         AND relkind IN ('r', 'p', 'm') AND attinhcount = 0 AND relispopulated AND relpersistence <> 't' ORDER BY 1"
    )
}

/// Lists those columns that hold a value, or that this role cannot read.
pub(super) async fn losses(session: &mut Session, plan: &Plan) -> Result<Vec<Loss>, Error> {
    let mut found = Vec::new();
    for table in 0..plan.tables.len() {
        for column in session.rows_as(&columns(&tree_of(plan, table)), &[]).await? {
            let StoringColumn { description, probe, advice } = column;
            match session.number(&probe, &[]).await {
                Ok(0) => continue,
                Err(error) if error.is_connection_lost() => return Err(error),
                // A column that cannot be read may hold values too.
                Ok(_) | Err(_) => {}
            }

            let table = &plan.tables[table].name;
            let what = format!("a field of the rows of {table} in {description} ({advice})");
            let object = Object::StoredRows { table: table.clone(), column: description };
            found.push(Loss { object, fate: Fate::Dropped, what });
        }
    }
    Ok(found)
}
