//! Keeps logical replication working for tables that are published, or that a subscription writes.
//!
//! **Invariant:** a table's replica identity (the columns by which subscribers find a row) stays on
//! the old ids until the last phase. There are two reasons. Subscribers know the rows by their old
//! ids. And a publication's column lists and row filters, which may name old ids, must agree with
//! the replica identity.

use serde::Deserialize;

use super::names::execute_for_each;
use super::partition_indexes::full_name;
use super::partitions::{tree, tree_of};
use super::{Dialect, Postgres};
use crate::check::RIGHTS;
use crate::schema::{Finding, Index, Plan};
use crate::session::Session;
use crate::{Error, Phase};

/// Returns a query that yields more than 0 if the server refuses to update a table. That happens if
/// the table's updates are published, but the table or a partition has no replica identity.
fn refuses_updates(plan: &Plan, table: usize) -> String {
    format!(
        "SELECT count(*) FROM {} AS tree (part) JOIN pg_class c ON c.oid = part JOIN pg_namespace n ON n.oid = c.relnamespace \
         JOIN pg_publication_tables t ON t.schemaname = n.nspname AND t.tablename = c.relname JOIN pg_publication p USING (pubname) \
         WHERE p.pubupdate AND c.relreplident <> 'f' AND pg_get_replica_identity_index(part) IS NULL",
        tree_of(plan, table)
    )
}

/// How a table takes part in logical replication.
#[derive(Deserialize)]
struct Replication {
    publications: Option<String>,
    subscriptions: Option<String>,
    has_identity_index: bool,
}

/// Reads a table's publications and subscriptions. Subscription names come from
/// `pg_stat_subscription`, because on PostgreSQL 13 an ordinary role cannot join `pg_subscription`.
async fn replication_of(
    session: &mut Session,
    plan: &Plan,
    table: usize,
) -> Result<Option<Replication>, Error> {
    let query = format!(
        "WITH c AS (SELECT c.oid, nspname, relname, relreplident FROM pg_class c \
         JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.oid IN {}) \
         SELECT (SELECT string_agg(DISTINCT pubname, ', ' ORDER BY pubname) FROM pg_publication_tables \
         JOIN c ON schemaname = nspname AND tablename = relname) AS publications, \
         (SELECT string_agg(DISTINCT s.subname, ', ') FROM pg_subscription_rel r \
         JOIN pg_stat_subscription s ON s.subid = r.srsubid JOIN c ON r.srrelid = c.oid) AS subscriptions, \
         bool_or(relreplident = 'i') AS has_identity_index FROM c HAVING count(*) > 0",
        tree_of(plan, table)
    );
    session.row_as(&query, &[]).await
}

/// Records in the plan which tables currently take part in logical replication.
pub(super) async fn refresh(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    for table in 0..plan.tables.len() {
        let Some(replication) = replication_of(session, plan, table).await? else { continue };
        let is_subscribed = replication.subscriptions.is_some();
        plan.postgres.tables[table].is_subscribed = is_subscribed;
        plan.postgres.tables[table].is_published = replication.publications.is_some();

        let takes_part =
            is_subscribed || replication.publications.is_some() || replication.has_identity_index;
        plan.postgres.tables[table].is_replicated = takes_part;
    }
    Ok(())
}

/// Adds findings about what the operator has to do for published and subscribed tables.
pub(super) async fn inspect(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    for table in 0..plan.tables.len() {
        let Some(replication) = replication_of(session, plan, table).await? else { continue };
        plan.details.tables[table].has_identity_index = replication.has_identity_index;

        let name = &plan.tables[table].name;
        if session.number(&refuses_updates(plan, table), &[]).await? > 0 {
            let what = "publishes updates and has no replica identity, so the server refuses the backfill: set REPLICA IDENTITY FULL first";
            plan.findings.push(Finding::stop(RIGHTS, format!("{name} {what}")));
        }

        if let Some(publications) = replication.publications {
            plan.findings.push(Finding::care(format!(
                "{name} is published by {publications}: add the new columns on the subscribers \
                 before the phase expanded, unless a column list leaves them out; the table's \
                 replica identity stays on the old ids until the last phase, so if you move a \
                 column list or a row filter to new ids, set REPLICA IDENTITY in the same \
                 transaction"
            )));
        }

        if let Some(subscriptions) = replication.subscriptions {
            plan.findings.push(Finding::care(format!(
                "{name} is written by the subscription {subscriptions}: its rows get their new ids \
                 in this database, so the publisher does not know these ids; the check before \
                 old-writes-stopped counts the subscription as a client that still writes old ids"
            )));
        }
    }

    if let Some(publications) = publications_of_own_tables(session).await? {
        plan.findings.push(Finding::care(format!(
            "the migration's own tables in the schema idgen_migrate are published by {publications}: \
             a subscriber that lacks one stops applying all changes, so right after `idgen migrate \
             start`, and again after the last phase, run the output of `pg_dump --schema-only \
             --no-owner --schema=idgen_migrate` on each subscriber \
             (docs/guides/migration/postgresql.md)"
        )));
    }
    Ok(())
}

/// Names the publications that include any table that we create.
async fn publications_of_own_tables(session: &mut Session) -> Result<Option<String>, Error> {
    let mut query =
        "SELECT string_agg(pubname, ', ' ORDER BY pubname) FROM pg_publication WHERE puballtables"
            .to_owned();

    // FOR TABLES IN SCHEMA exists from PostgreSQL 15 on.
    let has_schemas = "SELECT to_regclass('pg_catalog.pg_publication_namespace') IS NOT NULL";
    if session.number(has_schemas, &[]).await? != 0 {
        query += " OR oid IN (SELECT pnpubid FROM pg_publication_namespace \
            WHERE pnnspid = to_regnamespace('idgen_migrate'))";
    }
    session.text(&query, &[]).await
}

/// Says what a subscriber must do before the next change of columns. In the phase `contracted`,
/// that change is the rename. In any earlier `phase`, it is the drop of the old columns. A
/// subscriber matches columns by name: if it kept its old columns, it would take the renamed new
/// ids for old ones, find no row, and skip updates and deletes.
pub(super) fn subscriber_steps(plan: &Plan, phase: Phase) -> Option<String> {
    let is_published = |table: usize| plan.postgres.tables[table].is_published;
    if plan.keep_key || !(0..plan.tables.len()).any(is_published) {
        return None;
    }

    // References come first, because their foreign keys depend on the key.
    let carriers = plan.carriers.iter().rev().filter(|carrier| is_published(carrier.table));
    let alter = |table| format!("ALTER TABLE {}", Postgres.table(plan, table));
    let mut sql = Vec::new();
    let (step, rest) = if phase == Phase::Contracted {
        sql.extend(carriers.map(|carrier| Postgres.rename_statement(plan, carrier)));
        ("the rename", "rename here")
    } else {
        for carrier in carriers {
            let old = Postgres.quote(&carrier.column.name);
            sql.push(format!("{} DROP COLUMN {old}", alter(carrier.table)));
        }
        for primary in plan.primaries().filter(|primary| is_published(primary.table)) {
            let columns = Postgres.quote_all(&plan.twin_index(primary).columns);
            sql.push(format!("{} ADD PRIMARY KEY ({columns})", alter(primary.table)));
        }
        ("the last phase", "recreate its other indexes and constraints on ids, advance here")
    };

    Some(format!(
        "a logical subscriber stops or silently diverges unless it follows {step}: just before it, \
         pause writes, let the subscriber catch up, and there run: {}; then {rest}, and resume writes",
        sql.join("; ")
    ))
}

/// Returns SQL that sets a table's replica identity to `index`, or to DEFAULT if `index` is `None`.
/// Returns `None` if the table takes no part in replication and has no explicit identity index.
///
/// The SQL changes the identity only if `condition` is true. In `condition`, `c` is the table or
/// a partition, and `i` is its current identity index. `i` is NULL if there is no such index, or it
/// was dropped.
fn set_identity(plan: &Plan, table: usize, condition: &str, index: Option<&str>) -> Option<String> {
    if !plan.postgres.tables[table].is_replicated {
        return None;
    }

    let tables = format!(
        "SELECT c.oid::regclass FROM pg_class c LEFT JOIN pg_index i ON i.indrelid = c.oid AND i.indisreplident \
         WHERE c.oid IN {} AND {condition}",
        tree_of(plan, table)
    );
    let to = match index {
        None => "'DEFAULT'".into(),
        Some(index) => format!(
            "(SELECT format('USING INDEX %I', relname) FROM pg_index JOIN pg_class ON oid = indexrelid \
             WHERE indrelid = it.oid AND indexrelid IN {})",
            tree(&full_name(plan, table, index))
        ),
    };
    let set = format!("format('ALTER TABLE %s REPLICA IDENTITY %s', it.oid, {to})");
    Some(execute_for_each(&tables, &set))
}

/// Returns SQL that keeps the replica identity on the old ids when the primary key moves to the new
/// ids. If the identity was the primary key, the SQL sets it to the unique index that remains on
/// the old ids.
pub(super) fn keep_identity(plan: &Plan, primary: &Index) -> Option<String> {
    // The old primary key has just been dropped. It was the identity if that is DEFAULT (`d`), or
    // is an index (`i`) that no longer exists.
    let was_key = "c.relreplident IN ('d', 'i') AND i.indexrelid IS NULL";
    set_identity(plan, primary.table, was_key, Some(&plan.kept_name(&primary.name)))
}

/// Returns SQL that makes the primary key the replica identity again, after a rollback has moved
/// the key back to the old ids.
pub(super) fn restore_identity(plan: &Plan, primary: &Index) -> Option<String> {
    let is_key = "c.relreplident = 'i' AND (i.indexrelid IS NULL OR i.indisprimary)";
    set_identity(plan, primary.table, is_key, key_as_identity(plan, primary))
}

/// Returns SQL that moves the replica identity from `index` to the matching index on the new ids.
/// It runs before the old ids are dropped, and does nothing unless `index` is the identity.
pub(super) fn move_identity(plan: &Plan, index: &Index) -> Option<String> {
    if !index.unique {
        return None;
    }

    let twin = plan.twin_name(&index.name);

    // For a primary key, `keep_identity` has moved the identity to the index that was kept on the
    // old ids. It now returns to the primary key, which is on the new ids.
    let (from, to) = match index.primary {
        true => (plan.kept_name(&index.name), key_as_identity(plan, index)),
        false => (index.name.clone(), Some(twin.as_str())),
    };
    let is_identity = format!("i.indexrelid IN {}", tree(&full_name(plan, index.table, &from)));
    set_identity(plan, index.table, &is_identity, to)
}

/// Returns the name of the primary key's index if the table had REPLICA IDENTITY USING INDEX before
/// the migration. Otherwise returns `None`, which stands for REPLICA IDENTITY DEFAULT.
fn key_as_identity<'a>(plan: &Plan, primary: &'a Index) -> Option<&'a str> {
    plan.details.tables[primary.table].has_identity_index.then_some(&primary.name)
}
