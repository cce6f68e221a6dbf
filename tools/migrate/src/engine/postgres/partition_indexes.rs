//! Creates indexes and primary keys on partitioned tables without blocking other clients.
//!
//! The server can neither index a partitioned table concurrently, nor make its index a constraint.
//! It can do both for a partition. So each partition first gets its own index, called a *piece*. The
//! statement for the whole table then adopts the pieces, and reads only the partitions that have
//! arrived in between.

use super::locks::lock;
use super::names::{do_block, execute_for_each};
use super::partitions::{leaves, tree, tree_of};
use super::template::fill;
use super::{Dialect, Postgres};
use crate::engine::{Side, Step, Work};
use crate::schema::{Index, Plan, suffixed};

/// Returns the quoted name of an index of `plan.tables[table]`, with its schema.
pub(super) fn full_name(plan: &Plan, table: usize, name: &str) -> String {
    Postgres.full_name(plan.tables[table].schema.as_deref(), name)
}

/// Returns SQL for the name of the piece that the partition `leaf` has of the index `name`. The name
/// ends in the partition's object id, which has at most ten digits.
fn piece_name(name: &str) -> String {
    // `suffixed` shortens the name so that it fits with ten digits. Then cut the dummy digits off.
    let longest = suffixed(name, "_0123456789");
    format!("{} || leaf::oid", Postgres.literal(&longest[..longest.len() - 10]))
}

/// Returns a query that lists the pieces of an index that no index has adopted yet.
pub(super) fn pieces(plan: &Plan, table: usize, name: &str) -> String {
    format!(
        "SELECT leaf, c.oid::regclass AS piece, c.relname, i.indisvalid FROM {leaves} JOIN pg_index i ON i.indrelid = leaf \
         JOIN pg_class c ON c.oid = i.indexrelid WHERE c.relname = {piece_name} AND NOT c.relispartition",
        leaves = leaves(plan, table),
        piece_name = piece_name(name)
    )
}

/// Creates the missing pieces of an index, and replaces those that a failed attempt left invalid.
/// `shape` is the SQL that follows the table's name.
pub(super) fn create_pieces(plan: &Plan, index: &Index, shape: &str) -> Step {
    let &Index { table, ref name, unique, .. } = index;
    let query = format!(
        "SELECT CASE WHEN piece IS NULL THEN format('CREATE {unique}INDEX CONCURRENTLY %I ON %s %s', {piece_name}, leaf, {shape}) \
         ELSE format('DROP INDEX CONCURRENTLY %s', piece) END \
         FROM {leaves} LEFT JOIN ({pieces}) AS pieces USING (leaf) WHERE indisvalid IS NOT TRUE ORDER BY leaf",
        unique = if unique { "UNIQUE " } else { "" },
        piece_name = piece_name(name),
        shape = Postgres.literal(shape),
        leaves = leaves(plan, table),
        pieces = pieces(plan, table, name)
    );
    Step::generated(format!("create index {name} on each partition"), &query)
        .on([table])
        .doing(Work::Index)
}

/// Returns statements that create a UNIQUE constraint from its pieces.
pub(super) fn adopt_as_constraint(
    plan: &Plan,
    table: usize,
    name: &str,
    shape: &str,
) -> Vec<String> {
    // A constraint has no method, and names its treatment of NULL before its columns.
    let columns = shape.trim_start_matches("USING btree ");
    let columns = match columns.split_once(" NULLS NOT DISTINCT") {
        Some((before, after)) => format!("NULLS NOT DISTINCT {before}{after}"),
        None => columns.into(),
    };

    let constrain = "format('ALTER TABLE %s ADD UNIQUE USING INDEX %I', it.leaf, it.relname)";
    let on = Postgres.table(plan, table);
    let quoted = Postgres.quote(name);
    vec![
        execute_for_each(&pieces(plan, table, name), constrain),
        format!("ALTER TABLE {on} ADD CONSTRAINT {quoted} UNIQUE {columns}"),
    ]
}

/// Drops an index, or the pieces of an unfinished one. `exists_query` is a query that yields 1 if
/// the index exists.
pub(super) fn drop(plan: &Plan, table: usize, name: &str, exists_query: &str) -> Step {
    let on = Postgres.table(plan, table);
    let index = full_name(plan, table, name);
    let pieces = pieces(plan, table, name);

    let mut sql = lock(plan, &[table]);
    sql.push(do_block(&format!(
        "BEGIN IF EXISTS ({exists_query}) THEN ALTER TABLE {on} DROP CONSTRAINT IF EXISTS {}; DROP INDEX IF EXISTS {index}; END IF; END",
        Postgres.quote(name)
    )));
    sql.push(execute_for_each(&pieces, "format('DROP INDEX %s', it.piece)"));

    let done = format!("SELECT 1 WHERE NOT EXISTS ({exists_query}) AND NOT EXISTS ({pieces})");
    Step::exclusive(format!("drop index {name}"), sql).on([table]).unless(done)
}

/// Describes the index whose pieces will become a primary key on this side.
fn key_pieces(plan: &Plan, primary: &Index, side: Side) -> Index {
    let index = match side {
        Side::Old => plan.kept_index(primary),
        Side::New => plan.twin_index(primary),
    };
    Index { name: suffixed(&index.name, "_pk"), ..index }
}

/// The primary keys of partitioned tables that the migration replaces.
pub(super) fn partitioned_primaries(plan: &Plan) -> impl Iterator<Item = &Index> {
    plan.replaced().filter(|primary| plan.is_partitioned(primary.table))
}

/// Creates the pieces for `replace_key`. The twin's pieces cannot be reused, because an index
/// cannot be detached from the parent index that has adopted it.
pub(super) fn create_key_pieces(plan: &Plan, primary: &Index, side: Side) -> Step {
    let key = key_pieces(plan, primary, side);
    create_pieces(plan, &key, &format!("({})", Postgres.quote_all(&key.columns)))
}

/// Undoes `create_key_pieces` for the new ids.
pub(super) fn drop_key_pieces(plan: &Plan, primary: &Index) -> Step {
    // These pieces belong to no index of the whole table.
    let never_exists = "SELECT WHERE false";
    drop(plan, primary.table, &key_pieces(plan, primary, Side::New).name, never_exists)
}

/// Returns SQL that replaces a primary key with the pieces from `create_key_pieces`. The key of each
/// partition keeps its name.
pub(super) fn replace_key(plan: &Plan, primary: &Index, side: Side) -> String {
    let key = key_pieces(plan, primary, side);
    let keys = format!(
        "pg_constraint WHERE contype = 'p' AND conrelid IN {}",
        tree_of(plan, primary.table)
    );

    do_block(&fill(
        include_str!("sql/replace_partitioned_key.sql"),
        &[
            ("table", &Postgres.table(plan, primary.table)),
            ("name", &Postgres.quote(&primary.name)),
            ("columns", &Postgres.quote_all(&key.columns)),
            ("keys", &keys),
            ("pieces", &pieces(plan, primary.table, &key.name)),
        ],
    ))
}

/// Returns statements that pass the names of a table's indexes on to their twins, on the table and
/// on each partition. They must run just before the old columns are dropped.
pub(super) fn swap_index_names(plan: &Plan, table: usize) -> Vec<String> {
    if !plan.is_partitioned(table) {
        return Vec::new();
    }

    let originals = plan.indexes.iter().filter(|index| index.table == table && !index.primary);
    let hand_over_name = |original: &Index| {
        let [old, new] = [&original.name, &plan.twin_name(&original.name)]
            .map(|name| tree(&full_name(plan, table, name)));
        let pairs = format!(
            "SELECT c.oid::regclass::text AS original, c.relname, c.oid, n.indexrelid::regclass AS twin \
             FROM pg_index o JOIN pg_class c ON c.oid = o.indexrelid JOIN pg_index n USING (indrelid) \
             WHERE o.indexrelid IN {old} AND n.indexrelid IN {new} ORDER BY c.oid"
        );

        // The original gets a throwaway name first, which frees its name for the twin.
        let rename = "format('ALTER INDEX %s RENAME TO idgen_%s; ALTER INDEX %s RENAME TO %I', it.original, it.oid, it.twin, it.relname)";
        execute_for_each(&pairs, rename)
    };
    originals.map(hand_over_name).collect()
}
