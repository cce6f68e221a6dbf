//! Steps that create and drop indexes concurrently, without blocking other clients.

use super::locks::lock;
use super::names::{execute_for_each, table_literal};
use super::{Dialect, Postgres, partition_indexes};
use crate::engine::{Step, Work};
use crate::schema::{Index, Plan};

/// A query that yields 1 if the table has an index with this name on these columns. Any other index
/// of this name belongs to the app and is left alone.
fn exists_as_planned(plan: &Plan, index: &Index, and: &str) -> String {
    let Index { table, name, columns, .. } = index;
    let table = *table;
    let schema = plan.tables[table].schema.as_deref().unwrap_or("public");
    let columns: Vec<_> = columns.iter().map(|column| Postgres.literal(column)).collect();

    // The query compares `columns` with `pg_index.indkey`, which omits columns that appear only in
    // an expression or in the WHERE clause. So if the index is more than a plain list of columns,
    // it is enough that `indkey` is a subset (`<@`) of `columns`.
    let has_shape = plan.shape_of_twin(table, name).is_some() || plan.shape(table, name).is_some();
    let operator = if has_shape { "<@" } else { "=" };

    format!(
        "SELECT 1 FROM pg_index i JOIN pg_class c ON c.oid = i.indexrelid \
         JOIN pg_namespace n ON n.oid = c.relnamespace \
         WHERE n.nspname = {schema} AND c.relname = {name} AND i.indrelid = {table}::regclass \
         AND (SELECT coalesce(array_agg(a.attname::text ORDER BY k.n), '{{}}') FROM unnest(i.indkey::smallint[]) WITH ORDINALITY AS k (attnum, n) \
         JOIN pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = k.attnum) {operator} ARRAY[{columns}]::text[] {and}",
        schema = Postgres.literal(schema),
        name = Postgres.literal(name),
        table = table_literal(plan, table),
        columns = columns.join(", ")
    )
}

pub(super) fn index_exists(plan: &Plan, table: usize, name: &str) -> String {
    format!(
        "SELECT 1 WHERE to_regclass({}) IS NOT NULL",
        Postgres.literal(&partition_indexes::full_name(plan, table, name))
    )
}

/// Creates an index. A failed attempt leaves an invalid index behind, so the step first drops any
/// such index.
pub(super) fn create_index(plan: &Plan, index: &Index) -> Vec<Step> {
    shaped_index(plan, index, plan.shape_of_twin(index.table, &index.name))
}

/// Like `create_index`, with the SQL that follows the table's name, unless that is a plain list of
/// columns.
pub(super) fn shaped_index(plan: &Plan, index: &Index, shape: Option<&str>) -> Vec<Step> {
    let &Index { table, ref name, ref columns, unique, .. } = index;
    let quoted = Postgres.quote(name);
    let (kind, is_unique) = if unique { ("UNIQUE ", "AND i.indisunique") } else { ("", "") };
    let listed = format!("({})", Postgres.quote_all(columns));
    let shape = shape.unwrap_or(&listed);

    let on = Postgres.table(plan, table);
    let title = format!("create index {name}");
    let exists_and = |and: &str| exists_as_planned(plan, index, and);
    let done = exists_and(&format!("AND i.indisvalid {is_unique}"));

    // The server cannot index a partitioned table concurrently. So each partition gets its own
    // index first, and the index of the whole table adopts those pieces.
    if plan.is_partitioned(table) {
        let mut sql = lock(plan, &[table]);
        if index.constraint && !index.primary {
            sql.extend(partition_indexes::adopt_as_constraint(plan, table, name, shape));
        } else {
            sql.push(format!("CREATE {kind}INDEX {quoted} ON {on} {shape}"));
        }
        let pieces = partition_indexes::create_pieces(plan, index, shape);
        return vec![pieces.unless(&done), Step::exclusive(title, sql).on([table]).unless(done)];
    }

    let make = format!("CREATE {kind}INDEX CONCURRENTLY {quoted} ON {on} {shape}");
    let mut step = Step::online(title, vec![make]).on([table]).doing(Work::Index).unless(done);

    // Before each attempt, drop the invalid index that an interrupted one may have left.
    step.ruin = Some((exists_and("AND NOT i.indisvalid"), drop_concurrently(plan, index)));
    vec![step]
}

pub(super) fn drop_index(plan: &Plan, index: &Index) -> Step {
    drop_if(plan, index, &exists_as_planned(plan, index, ""))
}

/// Drops an index if the query `exists_query` yields a row.
pub(super) fn drop_if(plan: &Plan, index: &Index, exists_query: &str) -> Step {
    let &Index { table, ref name, .. } = index;
    if plan.is_partitioned(table) {
        return partition_indexes::drop(plan, table, name, exists_query);
    }
    let sql = vec![drop_concurrently(plan, index)];
    Step::online(format!("drop index {name}"), sql).on([table]).only_if(exists_query)
}

fn drop_concurrently(plan: &Plan, index: &Index) -> String {
    let name = partition_indexes::full_name(plan, index.table, &index.name);
    format!("DROP INDEX CONCURRENTLY IF EXISTS {name}")
}

/// Returns the statement that gives a twin the name and the constraint of its dropped original. On a
/// partitioned table, the twin has both already.
pub(super) fn take_over_name(plan: &Plan, original: &Index) -> Option<String> {
    if plan.is_partitioned(original.table) {
        return None;
    }

    let old = Postgres.quote(&original.name);
    let new = plan.twin_name(&original.name);
    if !original.constraint {
        let twin = partition_indexes::full_name(plan, original.table, &new);
        return Some(format!("ALTER INDEX {twin} RENAME TO {old}"));
    }
    Some(format!(
        "ALTER TABLE {table} ADD CONSTRAINT {old} {kind} USING INDEX {twin}",
        table = Postgres.table(plan, original.table),
        kind = if original.primary { "PRIMARY KEY" } else { "UNIQUE" },
        twin = Postgres.quote(&new)
    ))
}

/// Returns SQL that gives the index `twin` the comment and the `CLUSTER ON` of its original.
pub(super) fn copy_index_settings(plan: &Plan, original: &Index, twin: &str) -> String {
    let [from, to] = [&original.name, twin]
        .map(|name| Postgres.literal(&partition_indexes::full_name(plan, original.table, name)));
    let query = format!(
        "SELECT sql FROM pg_index, pg_class h, obj_description(indexrelid, 'pg_class') AS said, LATERAL (VALUES \
         (indisclustered, format('ALTER TABLE %s CLUSTER ON %I', indrelid::regclass, h.relname)), \
         (said IS NOT NULL AND obj_description(h.oid, 'pg_class') IS NULL, \
         format('COMMENT ON INDEX %s IS %L', h.oid::regclass, said))) AS v (applies, sql) \
         WHERE indexrelid = to_regclass({from}) AND h.oid = to_regclass({to}) AND applies"
    );
    execute_for_each(&query, "it.sql")
}

/// Returns the step that gathers statistics, without which the planner may avoid the new indexes.
pub(super) fn analyze(plan: &Plan) -> Step {
    let tables: Vec<_> = (0..plan.tables.len()).map(|table| Postgres.table(plan, table)).collect();
    let sql = vec![format!("ANALYZE {}", tables.join(", "))];
    Step::online("gather statistics of the new columns", sql).on(0..tables.len())
}
