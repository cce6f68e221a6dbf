//! Keeps a PostgreSQL database to one set of tables for each prefix.
//!
//! Each role can have a schema of its own at the start of its search path. Without a check, each
//! would create its own tables there, and the two sets would grant the same node ids and numbers.

use sqlx::{Connection, PgConnection, Postgres};

use super::engine::schema;
use super::{Engine, OtherTables, Value};
use crate::client::{Fault, Refusal};

/// The key of the advisory lock under which clients create tables: `idgen` in ASCII.
const LOCK: i64 = 0x69_6467_656e;

/// The schemas that hold idgen's tables, as quoted names.
pub(super) struct Schemas {
    /// The schema whose tables this connection uses, or else the one that its address names.
    own: Option<String>,
    others: Vec<String>,
}

impl Schemas {
    /// Reads the catalog, which also lists the schemas that the role has no right to use.
    pub(super) async fn read(connection: &mut PgConnection, prefix: &str) -> sqlx::Result<Self> {
        let sql = "SELECT quote_ident(nspname), CAST(pg_table_is_visible(class.oid) AS text) \
            FROM pg_class AS class JOIN pg_namespace AS space ON space.oid = relnamespace \
            WHERE relkind IN ('r', 'p') AND relpersistence <> 't' \
            AND CAST(relname AS text) IN ($1 || '_namespaces', $1 || '_nodes', $1 || '_sequences') \
            ORDER BY relname, nspname";
        let prefix = Value::Text(prefix.to_ascii_lowercase());
        let rows = Postgres::rows(connection, sql, &[prefix]).await?;
        let visible = rows.iter().find(|row| row.text(1) == Some("true"));
        // These two sources are the address's options, and a `SET` by the program's own pool.
        let named = "SELECT quote_ident(current_schema()) FROM pg_settings \
            WHERE name = 'search_path' AND source IN ('client', 'session')";
        let named = match visible {
            Some(_) => Vec::new(),
            None => Postgres::rows(connection, named, &[]).await?,
        };
        let own = visible.or(named.first()).and_then(|row| row.text(0));
        let all = rows.iter().filter_map(|row| row.text(0));
        let mut others: Vec<String> = all.filter(|&it| Some(it) != own).map(Into::into).collect();
        others.sort_unstable();
        others.dedup();
        Ok(Self { own: own.map(Into::into), others })
    }

    /// If another schema has the tables, returns that fact and the ways to go on.
    pub(super) fn conflict(&self, prefix: &str) -> Option<OtherTables> {
        let (other, all) = (self.others.first()?, self.others.join(", "));
        let apart =
            "for a separate fleet, whose ids may equal theirs, add ?idgen=NAME to the address";
        let (fact, remedy) = match &self.own {
            Some(own) => (
                format!(
                    "this address uses the tables {prefix}_* in the schema {own}, and {all} has \
                     them too; the two sets can issue the same ids and numbers"
                ),
                format!(
                    "move one set into the other with `idgen store move`, then drop it; {apart}"
                ),
            ),
            None => (
                format!(
                    "the tables {prefix}_* exist in the schema {all}, which this role does not \
                     search; a second set would issue the same ids and numbers"
                ),
                format!(
                    "to share them, add {other} to the role's search_path, and grant it USAGE on \
                     {other} and SELECT, INSERT, UPDATE on the tables; {apart}"
                ),
            ),
        };
        Some(OtherTables { has_own: self.own.is_some(), fact, remedy })
    }
}

/// Creates the missing tables beside the existing ones. Begins a second set only in a schema that
/// the address names.
pub(super) async fn make_tables(connection: &mut PgConnection, prefix: &str) -> Result<(), Fault> {
    // At this level, the catalog shows the tables of the client that held the lock before.
    let mut transaction = connection.begin_with("BEGIN ISOLATION LEVEL READ COMMITTED").await?;
    let may_lock = "SELECT CAST(1 AS bigint) FROM pg_proc WHERE proname = 'pg_advisory_xact_lock' \
        AND pronargs = 1 AND has_function_privilege(oid, 'EXECUTE')";
    if !Postgres::rows(&mut transaction, may_lock, &[]).await?.is_empty() {
        let lock = "SELECT CAST(1 AS bigint) FROM pg_advisory_xact_lock($1)";
        Postgres::rows(&mut transaction, lock, &[LOCK.into()]).await?;
    }
    let schemas = Schemas::read(&mut transaction, prefix).await?;
    let qualified = match (&schemas.own, schemas.conflict(prefix)) {
        (Some(own), _) => format!("{own}.{prefix}"),
        (None, None) => prefix.into(),
        (None, Some(OtherTables { fact, remedy, .. })) => {
            transaction.rollback().await?;
            return Err(Refusal(format!("{fact}; {remedy}")).into());
        }
    };
    for sql in schema::<Postgres>(&qualified).split_terminator(";\n") {
        Postgres::rows(&mut transaction, sql, &[]).await?;
    }
    Ok(transaction.commit().await?)
}
