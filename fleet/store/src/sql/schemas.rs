//! Keeps a PostgreSQL database to one set of tables for each prefix.
//!
//! Each role can have a schema of its own at the start of its search path. Without a check, each
//! would create its own tables there, and the two sets would grant the same node ids and numbers.
//!
//! If the address names a schema, the prefix of the tables begins with it: `"ids".idgen`.

use sqlx::{Connection, PgConnection, Postgres};

use super::engine::{Whereabouts, schema};
use super::{Engine, OtherTables, Value, split_prefix};
use crate::check::Concern;
use crate::client::{Fault, Refusal};

/// The key of the advisory lock under which clients create tables: `idgen` in ASCII.
const LOCK: i64 = 0x69_6467_656e;

/// The schemas that hold idgen's tables, as quoted names.
pub(super) struct Schemas {
    own: Own,
    others: Vec<String>,
}

/// Where the tables of a connection belong.
enum Own {
    /// This schema has them, or it exists and the address names it.
    Schema(String),
    /// The address names this schema, which does not exist.
    Missing(String),
    /// The address names this schema, which has no tables. The role's search path has some, and no
    /// login has shown that the server honours the address's option.
    Unconfirmed(String),
    /// The address names no schema, and the search path has no tables.
    Unnamed,
}

/// The schemas that hold a set of tables, as quoted names.
#[derive(Default)]
struct Sets {
    all: Vec<String>,
    /// The set that the session's search path finds.
    visible: Option<String>,
    /// The set in the prefix's schema.
    named: Option<String>,
}

impl Sets {
    /// Reads the catalog, which also lists the schemas that the role has no right to use.
    async fn read(connection: &mut PgConnection, prefix: &str) -> sqlx::Result<Self> {
        let sql = "SELECT quote_ident(nspname), CAST(pg_table_is_visible(class.oid) AS text), \
            CAST(nspname = CAST($2 AS name) AS text) \
            FROM pg_class AS class JOIN pg_namespace AS space ON space.oid = relnamespace \
            WHERE relkind IN ('r', 'p') AND relpersistence <> 't' \
            AND CAST(relname AS text) IN ($1 || '_namespaces', $1 || '_nodes', $1 || '_sequences') \
            ORDER BY relname, nspname";
        let (named, prefix) = split_prefix(prefix);
        let values = [prefix.to_ascii_lowercase(), named.unwrap_or_default().into()];
        let rows = Postgres::rows(connection, sql, &values.map(Value::Text)).await?;

        let mut sets = Self::default();
        for row in &rows {
            let [Some(schema), is_visible, is_named] = row.texts() else { continue };
            sets.all.push(schema.into());
            if is_visible == Some("true") && sets.visible.is_none() {
                sets.visible = Some(schema.into());
            }
            if is_named == Some("true") {
                sets.named = Some(schema.into());
            }
        }

        sets.all.sort_unstable();
        sets.all.dedup();
        Ok(sets)
    }
}

impl Schemas {
    /// `is_chosen` says that the user has chosen the schema, so that every release would use it.
    pub(super) async fn read(
        connection: &mut PgConnection,
        prefix: &str,
        is_chosen: bool,
    ) -> sqlx::Result<Self> {
        let Sets { all: mut others, visible, named } = Sets::read(connection, prefix).await?;
        let (schema_in_address, _) = split_prefix(prefix);

        let own = match schema_in_address {
            None => match visible {
                Some(schema) => Own::Schema(schema),
                None => Own::from_search_path(connection, is_chosen).await?,
            },
            Some(name) => match named {
                Some(schema) => Own::Schema(schema),
                None if visible.is_some() && !is_chosen => Own::Unconfirmed(name.into()),
                None => Own::from_name(connection, name).await?,
            },
        };

        if let Own::Schema(own) = &own {
            others.retain(|other| other != own);
        }
        Ok(Self { own, others })
    }

    /// If another schema has the tables, returns that fact and the ways to go on.
    pub(super) fn conflict(&self, prefix: &str) -> Option<OtherTables> {
        let other = self.others.first()?;
        let all = self.others.join(", ");
        let (_, prefix) = split_prefix(prefix);
        let elsewhere = |why: String| {
            format!(
                "the tables {prefix}_* exist in the schema {all}, {why}; a second set would issue \
                 the same ids and numbers"
            )
        };

        let (fact, remedy) = match &self.own {
            Own::Schema(own) => (
                format!(
                    "this address uses the tables {prefix}_* in the schema {own}, and {all} has \
                     them too; the two sets can issue the same ids and numbers"
                ),
                "move one set into the other with `idgen store move`, then drop it".into(),
            ),
            Own::Missing(named) => (
                elsewhere(format!("and the schema {named} does not exist")),
                format!(
                    "to share them, name {other} instead; to move them with \
                     `idgen store move`, first create {named}"
                ),
            ),
            Own::Unconfirmed(named) => (
                elsewhere(format!(
                    "and the server or a pooler refuses a login that selects {named}"
                )),
                format!(
                    "to share them, remove the schema from the address; to move them to {named}, \
                     connect to the server itself"
                ),
            ),
            Own::Unnamed => (
                elsewhere("which this role does not search".into()),
                format!(
                    "to share them, add options[search_path]={other} to the address, and grant the \
                     role USAGE on {other} and SELECT, INSERT, UPDATE on the tables"
                ),
            ),
        };

        let remedy = format!(
            "{remedy}; for a separate fleet, whose ids may equal theirs, add ?idgen=NAME to the \
             address"
        );
        let has_own = matches!(self.own, Own::Schema(_));
        Some(OtherTables { has_own, schemas: all, concern: Concern { fact, remedy } })
    }
}

impl Own {
    /// For a connection whose search path has no tables.
    async fn from_search_path(
        connection: &mut PgConnection,
        is_chosen: bool,
    ) -> sqlx::Result<Self> {
        // The source `client` is an option of the login. The source `session` is a `SET`, which can
        // come from the program's own pool, but also from a pooler or from one of its other clients.
        let sql = format!(
            "SELECT quote_ident(current_schema()) FROM pg_settings \
             WHERE name = 'search_path' AND (source = 'client' OR source = 'session' AND {is_chosen})"
        );
        let rows = Postgres::rows(connection, &sql, &[]).await?;
        match rows.first().and_then(|row| row.text(0)) {
            Some(schema) => Ok(Self::Schema(schema.into())),
            None => Ok(Self::Unnamed),
        }
    }

    /// For a named schema that has no tables.
    async fn from_name(connection: &mut PgConnection, name: &str) -> sqlx::Result<Self> {
        let sql =
            "SELECT quote_ident($1), count(*) FROM pg_namespace WHERE nspname = CAST($1 AS name)";
        let rows = Postgres::rows(connection, sql, &[Value::Text(name.into())]).await?;
        let [quoted, count] = rows.first().ok_or(sqlx::Error::RowNotFound)?.columns();

        let quoted = quoted.text().unwrap_or(name).into();
        Ok(if count.number() == Some(0) { Self::Missing(quoted) } else { Self::Schema(quoted) })
    }
}

/// See [`Engine::whereabouts`].
pub(super) async fn whereabouts(
    connection: &mut PgConnection,
    prefix: &str,
) -> sqlx::Result<Whereabouts> {
    Ok(match Sets::read(connection, prefix).await? {
        Sets { named: Some(_), .. } => Whereabouts::Named,
        Sets { visible: Some(schema), .. } => Whereabouts::SearchPath(schema),
        _ => Whereabouts::Nowhere,
    })
}

/// Creates the missing tables beside the existing ones. Begins a second set only in an existing
/// schema that the address names. Creates a named schema only for the database's first set.
pub(super) async fn make_tables(
    connection: &mut PgConnection,
    prefix: &str,
    is_chosen: bool,
) -> Result<(), Fault> {
    // At READ COMMITTED, the catalog shows the tables of the client that held the lock before.
    let begin = format!("{}; SET LOCAL lock_timeout = '20s'", Postgres::BEGIN);
    let mut transaction = connection.begin_with(begin).await?;

    let may_lock = "SELECT CAST(1 AS bigint) FROM pg_proc WHERE proname = 'pg_advisory_xact_lock' \
        AND pronargs = 1 AND has_function_privilege(oid, 'EXECUTE')";
    // Without the lock, two roles that start together could each create a set. Some servers lack or
    // forbid the function.
    if !Postgres::rows(&mut transaction, may_lock, &[]).await?.is_empty() {
        let lock = "SELECT CAST(1 AS bigint) FROM pg_advisory_xact_lock($1)";
        Postgres::rows(&mut transaction, lock, &[LOCK.into()]).await?;
    }

    let schemas = Schemas::read(&mut transaction, prefix, is_chosen).await?;
    if let Some(others) = schemas.conflict(prefix)
        && !others.has_own
    {
        transaction.rollback().await?;
        return Err(Refusal(others.concern.to_string()).into());
    }

    // `IF NOT EXISTS` would need the right to create schemas even if this one exists.
    if let Own::Missing(named) = &schemas.own {
        Postgres::rows(&mut transaction, &format!("CREATE SCHEMA {named}"), &[]).await?;
    }

    let (_, unqualified) = split_prefix(prefix);
    let qualified = match &schemas.own {
        Own::Schema(own) => format!("{own}.{unqualified}"),
        _ => prefix.into(),
    };
    for sql in schema::<Postgres>(&qualified).split_terminator(";\n") {
        Postgres::rows(&mut transaction, sql, &[]).await?;
    }
    Ok(transaction.commit().await?)
}
