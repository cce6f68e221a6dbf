//! Prevents a second set of tables with the same prefix in one PostgreSQL database.
//!
//! Each role can have a schema of its own at the start of its search path. Without a check, each
//! would create its own tables there, and the two sets would grant the same node ids and numbers.
//!
//! If the address names a schema, the prefix of the tables begins with it: `"ids".idgen`.

use sqlx::{AssertSqlSafe, Connection, PgConnection, Postgres};

use super::engine::{TableLocation, schema};
use super::{Engine, OtherTables, Value, split_prefix};
use crate::check::Concern;
use crate::client::{Fault, Refusal};

/// The key of the advisory lock under which clients create tables: `idgen` in ASCII.
const LOCK: i64 = 0x69_6467_656e;

/// The schemas that hold idgen's tables, as quoted names.
pub(super) struct Schemas {
    target: TargetSchema,
    others: Vec<String>,
}

/// Where the tables of a connection belong.
enum TargetSchema {
    /// This schema has them, or it exists and the address names it.
    Usable(String),
    /// The address names this schema, which does not exist.
    Missing(String),
    /// The address names this schema, which has no tables, but the role's search path has some. An
    /// earlier release with the same address may be using those.
    Unconfirmed(String),
    /// The address names no schema, and the search path has no tables.
    Unnamed,
}

/// The schemas that hold a set of tables, as quoted names.
#[derive(Default)]
struct SchemasWithTables {
    all: Vec<String>,
    /// The set that the session's search path finds.
    on_search_path: Option<String>,
    /// The set in the prefix's schema.
    in_address: Option<String>,
}

impl SchemasWithTables {
    /// Reads the catalog, which also lists the schemas that the role has no right to use.
    async fn read(connection: &mut PgConnection, prefix: &str) -> sqlx::Result<Self> {
        let sql = "SELECT quote_ident(nspname), CAST(pg_table_is_visible(class.oid) AS text), \
            CAST(nspname = CAST($2 AS name) AS text) \
            FROM pg_class AS class JOIN pg_namespace AS space ON space.oid = relnamespace \
            WHERE relkind IN ('r', 'p') AND relpersistence <> 't' \
            AND CAST(relname AS text) IN ($1 || '_namespaces', $1 || '_nodes', $1 || '_sequences') \
            ORDER BY relname, nspname";
        let (in_address, prefix) = split_prefix(prefix);
        let values = [prefix.to_ascii_lowercase(), in_address.unwrap_or_default().into()];
        let rows = Postgres::rows(connection, sql, &values.map(Value::Text)).await?;

        let mut sets = Self::default();
        for row in &rows {
            let [Some(schema), is_visible, is_named] = row.texts() else { continue };
            sets.all.push(schema.into());
            if is_visible == Some("true") && sets.on_search_path.is_none() {
                sets.on_search_path = Some(schema.into());
            }
            if is_named == Some("true") {
                sets.in_address = Some(schema.into());
            }
        }

        sets.all.sort_unstable();
        sets.all.dedup();
        Ok(sets)
    }
}

impl Schemas {
    /// Finds the schema for this connection's tables, and the other schemas that have a set.
    ///
    /// `is_schema_explicit` says that the user's choice of a schema is known to take effect.
    ///
    /// For compatibility: an earlier release sent that choice as a login option, which a connection
    /// pooler can drop. Its processes then use the tables on the role's search path, and this
    /// release must not create a second set beside them.
    pub(super) async fn read(
        connection: &mut PgConnection,
        prefix: &str,
        is_schema_explicit: bool,
    ) -> sqlx::Result<Self> {
        let SchemasWithTables { all: mut others, on_search_path, in_address } =
            SchemasWithTables::read(connection, prefix).await?;
        let (schema_in_address, _) = split_prefix(prefix);

        let target = match schema_in_address {
            None => match on_search_path {
                Some(schema) => TargetSchema::Usable(schema),
                None => TargetSchema::from_search_path(connection, is_schema_explicit).await?,
            },
            Some(name) => match in_address {
                Some(schema) => TargetSchema::Usable(schema),
                None if on_search_path.is_some() && !is_schema_explicit => {
                    TargetSchema::Unconfirmed(name.into())
                }
                None => TargetSchema::from_name(connection, name).await?,
            },
        };

        if let TargetSchema::Usable(target) = &target {
            others.retain(|other| other != target);
        }
        Ok(Self { target, others })
    }

    /// If another schema already has the tables, returns a description of the conflict and its
    /// remedies.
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

        let (fact, remedy) = match &self.target {
            TargetSchema::Usable(target) => (
                format!(
                    "this address uses the tables {prefix}_* in the schema {target}, and {all} has \
                     them too; the two sets can issue the same ids and numbers"
                ),
                "move one set into the other with `idgen store move`, then drop it".into(),
            ),
            TargetSchema::Missing(in_address) => (
                elsewhere(format!("and the schema {in_address} does not exist")),
                format!(
                    "to share them, name {other} instead; to move them with \
                     `idgen store move`, first create {in_address}"
                ),
            ),
            TargetSchema::Unconfirmed(in_address) => (
                elsewhere(format!(
                    "and the server or a pooler refuses a login that selects {in_address}"
                )),
                format!(
                    "to share them, remove the schema from the address; to move them to {in_address}, \
                     connect to the server itself"
                ),
            ),
            TargetSchema::Unnamed => (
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
        let has_own_schema = matches!(self.target, TargetSchema::Usable(_));
        Some(OtherTables { has_own_schema, schemas: all, concern: Concern { fact, remedy } })
    }
}

impl TargetSchema {
    /// For a connection whose search path has no tables. Its first schema is usable only if the
    /// user has set the path deliberately; a role's default path does not count.
    async fn from_search_path(
        connection: &mut PgConnection,
        is_schema_explicit: bool,
    ) -> sqlx::Result<Self> {
        // The source `client` is an option of our login, and always counts. The source `session` is
        // a `SET`. That can be left over from another client of a pooler, so it counts only if we
        // know of the user's choice, as with the program's own pool.
        let sql = format!(
            "SELECT quote_ident(current_schema()) FROM pg_settings \
             WHERE name = 'search_path' AND (source = 'client' OR source = 'session' AND {is_schema_explicit})"
        );
        let rows = Postgres::rows(connection, &sql, &[]).await?;
        match rows.first().and_then(|row| row.text(0)) {
            Some(schema) => Ok(Self::Usable(schema.into())),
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
        Ok(if count.number() == Some(0) { Self::Missing(quoted) } else { Self::Usable(quoted) })
    }
}

/// See [`Engine::find_tables`].
pub(super) async fn find_tables(
    connection: &mut PgConnection,
    prefix: &str,
) -> sqlx::Result<TableLocation> {
    Ok(match SchemasWithTables::read(connection, prefix).await? {
        SchemasWithTables { in_address: Some(_), .. } => TableLocation::NamedSchema,
        SchemasWithTables { on_search_path: Some(schema), .. } => TableLocation::SearchPath(schema),
        _ => TableLocation::Nowhere,
    })
}

/// Creates the missing tables beside the existing ones. Begins a second set only in an existing
/// schema that the address names. Creates a named schema only for the database's first set.
pub(super) async fn make_tables(
    connection: &mut PgConnection,
    prefix: &str,
    is_schema_explicit: bool,
) -> Result<(), Fault> {
    // At READ COMMITTED, the catalog shows the tables of the client that held the lock before.
    let begin = format!("{}; SET LOCAL lock_timeout = '20s'", Postgres::BEGIN);
    let mut transaction = connection.begin_with(AssertSqlSafe(begin)).await?;

    let may_lock = "SELECT CAST(1 AS bigint) FROM pg_proc WHERE proname = 'pg_advisory_xact_lock' \
        AND pronargs = 1 AND has_function_privilege(oid, 'EXECUTE')";
    // The lock keeps two roles that start together from each creating a set. If the server lacks or
    // forbids the function, go on without it.
    if !Postgres::rows(&mut transaction, may_lock, &[]).await?.is_empty() {
        let lock = "SELECT CAST(1 AS bigint) FROM pg_advisory_xact_lock($1)";
        Postgres::rows(&mut transaction, lock, &[LOCK.into()]).await?;
    }

    let schemas = Schemas::read(&mut transaction, prefix, is_schema_explicit).await?;
    if let Some(others) = schemas.conflict(prefix)
        && !others.has_own_schema
    {
        transaction.rollback().await?;
        return Err(Refusal(others.concern.to_string()).into());
    }

    // `IF NOT EXISTS` would need the right to create schemas even if this one exists.
    if let TargetSchema::Missing(in_address) = &schemas.target {
        Postgres::rows(&mut transaction, &format!("CREATE SCHEMA {in_address}"), &[]).await?;
    }

    let (_, unqualified) = split_prefix(prefix);
    let qualified = match &schemas.target {
        TargetSchema::Usable(target) => format!("{target}.{unqualified}"),
        _ => prefix.into(),
    };
    for sql in schema::<Postgres>(&qualified).split_terminator(";\n") {
        Postgres::rows(&mut transaction, sql, &[]).await?;
    }
    Ok(transaction.commit().await?)
}
