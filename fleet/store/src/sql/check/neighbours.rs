//! Notices that our tables stand beside an app's, where the app's schema tool may drop them.

use super::Database;
use super::rights::TABLES;
use crate::check::Finding;
use crate::sql::{Engine, split_prefix};

impl<DB: Engine> Database<'_, DB> {
    /// Reports tables of others in our schema. On PostgreSQL, also reports that new tables would go
    /// to `public` by default. Returns `None` if neither applies, or if the query fails.
    ///
    /// The level is `unknown`, because the server cannot show how a tool is configured.
    pub(super) async fn neighbours(&mut self) -> Option<Finding> {
        let rows = DB::rows(self.connection, &tables_beside::<DB>(self.prefix), &[]).await.ok()?;
        let schema = rows.first()?.text(0)?;
        let tables: Vec<_> = rows.iter().filter_map(|row| row.text(1)).collect();
        let (named_schema, prefix) = split_prefix(self.prefix);
        let is_postgres = DB::NAME == "PostgreSQL";
        let prefix = if is_postgres { prefix.to_ascii_lowercase() } else { prefix.into() };
        let is_new = !tables.contains(&&*format!("{prefix}_namespaces"));
        let may_choose_schema = is_postgres && is_new && named_schema.is_none();
        let use_own_schema = "for a schema of their own, set up with `idgen store setup --schema \
            idgen` (if this setup has created them, drop them first, before any process has used \
            them)";
        let Some(neighbour) = tables.iter().find(|table| !is_idgens(table, &tables)) else {
            // Flyway refuses its first migration in a schema that has any table.
            let fact = "they will be in the schema public, where an app's schema tool may drop \
                them or refuse to start";
            return (may_choose_schema && schema == "public")
                .then(|| Finding::unknown("tables", fact, use_own_schema));
        };
        let fact = format!(
            "the tables {prefix}_* {} {} with others, such as {neighbour}; an app's schema tool \
             may drop them",
            if is_new { "will share" } else { "share" },
            if is_postgres { format!("the schema {schema}") } else { "their database".into() }
        );
        let lines = protections(&prefix, is_postgres.then_some(schema), &tables);
        let remedy =
            if may_choose_schema { format!("{use_own_schema}; otherwise, {lines}") } else { lines };
        Some(Finding::unknown("tables", fact, remedy))
    }
}

/// A query for the schema that has or gets our tables, and for the name of each table in it.
fn tables_beside<DB: Engine>(prefix: &str) -> String {
    match DB::NAME {
        "PostgreSQL" => {
            let own = match split_prefix(prefix) {
                (Some(schema), _) => format!("to_regnamespace('\"{schema}\"')"),
                (None, _) => format!(
                    "COALESCE((SELECT relnamespace FROM pg_class \
                     WHERE oid = to_regclass('{prefix}_namespaces')), \
                     (SELECT oid FROM pg_namespace WHERE nspname = current_schema()))"
                ),
            };
            format!(
                "SELECT CAST(nspname AS text), CAST(relname AS text) FROM pg_namespace AS space \
                 LEFT JOIN pg_class ON relnamespace = space.oid AND relkind IN ('r', 'p') \
                 WHERE space.oid = {own} ORDER BY 2"
            )
        }
        "SQLite" => "SELECT 'main', name FROM sqlite_master \
            WHERE type = 'table' AND name NOT GLOB 'sqlite_*' ORDER BY 2"
            .into(),
        _ => "SELECT CONCAT(table_schema), CONCAT(table_name) FROM information_schema.tables \
            WHERE table_schema = DATABASE() AND table_type = 'BASE TABLE' ORDER BY 2"
            .into(),
    }
}

/// Whether a table belongs to a store, also to that of another fleet.
fn is_idgens(table: &str, all: &[&str]) -> bool {
    table.rsplit_once('_').is_some_and(|(prefix, suffix)| {
        TABLES.iter().any(|(ours, _)| *ours == suffix)
            && all.contains(&&*format!("{prefix}_namespaces"))
    })
}

/// The settings that keep schema tools from our tables. If a tool has left its history among
/// `tables`, only its setting is named.
fn protections(prefix: &str, schema: Option<&str>, tables: &[&str]) -> String {
    let schema = schema.map(|schema| format!("{schema}.")).unwrap_or_default();
    let external = TABLES.map(|(table, _)| format!("\"{schema}{prefix}_{table}\"")).join(", ");
    let all = [
        (
            "alembic_version",
            format!(
                "for Alembic, pass `include_name=lambda name, *_: not \
                 str(name).startswith(\"{prefix}_\")` to context.configure"
            ),
        ),
        ("__drizzle_migrations", format!("for Drizzle, set `tablesFilter: [\"!{prefix}_*\"]`")),
        (
            "flyway_schema_history",
            "for Flyway, set `baselineOnMigrate=true` and `baselineVersion=0` before its first \
             migration, and never run its `clean`"
                .into(),
        ),
        (
            "_prisma_migrations",
            format!(
                "for Prisma, set `experimental: {{ externalTables: true }}, tables: {{ external: \
                 [{external}] }}`"
            ),
        ),
    ];
    let is_known = all.iter().any(|(history, _)| tables.contains(history));
    let used = all.into_iter().filter(|(history, _)| !is_known || tables.contains(history));
    Vec::from_iter(used.map(|(_, line)| line)).join("; ")
}
