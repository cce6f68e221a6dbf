//! Warns if idgen's tables share a schema with an app's, whose migration tool may drop them.

use super::Database;
use super::rights::TABLES;
use crate::check::Finding;
use crate::sql::{Dialect, Engine, Row, split_prefix};

const USE_OWN_SCHEMA: &str = "for a schema of their own, set up with `idgen store setup --schema \
    idgen` (if this setup has created them, drop them first, before any process has used them)";

/// A tool that manages an app's tables.
struct SchemaTool {
    /// The table in which the tool records its migrations.
    history_table: &'static str,
    /// How to make it leave our tables alone.
    advice: String,
}

impl<DB: Engine> Database<'_, DB> {
    /// Whether the copies of our tables in other PostgreSQL schemas have never had a row, as when an
    /// app clones a template for each tenant. Their sizes show that without a privilege.
    pub(super) async fn are_other_sets_empty(&mut self) -> bool {
        let (_, prefix) = split_prefix(self.prefix);
        let prefix = prefix.to_ascii_lowercase();
        let all_empty = format!(
            "CAST(bool_and(relkind = 'r' AND pg_relation_size(oid) = 0) AS text) FROM pg_class \
             WHERE relkind IN ('r', 'p') AND relnamespace <> {} AND CAST(relname AS text) \
             IN ('{prefix}_namespaces', '{prefix}_nodes', '{prefix}_sequences')",
            own_schema(self.prefix)
        );
        self.try_select(&all_empty).await.as_deref() == Some("true")
    }

    /// Reports tables of others in our schema. On PostgreSQL, also reports that new tables would go
    /// to `public` by default. Returns `None` if neither applies, or if the query fails.
    ///
    /// The level is `unknown`, because the server cannot show how a tool is configured.
    pub(super) async fn check_shared_schema(&mut self) -> Option<Finding> {
        let rows = self.try_rows(&tables_beside::<DB>(self.prefix)).await?;
        let [Some(schema), _table] = rows.first()?.texts() else { return None };
        let tables: Vec<_> =
            rows.iter().map(Row::texts).filter_map(|[_schema, table]| table).collect();

        let (named_schema, prefix) = split_prefix(self.prefix);
        let is_postgres = DB::DIALECT == Dialect::Postgres;
        let prefix = if is_postgres { prefix.to_ascii_lowercase() } else { prefix.into() };
        let is_new = !has_store(&tables, &prefix);
        let may_choose_schema = is_postgres && is_new && named_schema.is_none();

        let Some(neighbour) = tables.iter().find(|table| !is_idgens(table, &tables)) else {
            if may_choose_schema && schema == "public" {
                // Flyway refuses its first migration in a schema that has any table.
                let fact = "they will be in the schema public, where an app's schema tool may drop \
                    them or refuse to start";
                return Some(Finding::unknown("tables", fact, USE_OWN_SCHEMA));
            }
            return None;
        };

        let share = if is_new { "will share" } else { "share" };
        let place =
            if is_postgres { format!("the schema {schema}") } else { "their database".into() };
        let fact = format!(
            "the tables {prefix}_* {share} {place} with others, such as {neighbour}; an app's \
             schema tool may drop them"
        );

        let qualifier = if is_postgres { format!("{schema}.") } else { String::new() };
        let mut remedy = protections(&prefix, &qualifier, &tables);
        if may_choose_schema {
            remedy = format!("{USE_OWN_SCHEMA}; otherwise, {remedy}");
        }
        Some(Finding::unknown("tables", fact, remedy))
    }
}

/// A query for the schema that has or gets our tables, and for the name of each table in it.
fn tables_beside<DB: Engine>(prefix: &str) -> String {
    match DB::DIALECT {
        Dialect::Postgres => {
            let own = own_schema(prefix);
            format!(
                "SELECT CAST(nspname AS text), CAST(relname AS text) FROM pg_namespace AS space \
                 LEFT JOIN pg_class ON relnamespace = space.oid AND relkind IN ('r', 'p') \
                 WHERE space.oid = {own} ORDER BY 2"
            )
        }
        Dialect::Sqlite => "SELECT 'main', name FROM sqlite_master \
            WHERE type = 'table' AND name NOT GLOB 'sqlite_*' ORDER BY 2"
            .into(),
        _ => "SELECT CONCAT(table_schema), CONCAT(table_name) FROM information_schema.tables \
            WHERE table_schema = DATABASE() AND table_type = 'BASE TABLE' ORDER BY 2"
            .into(),
    }
}

/// An SQL expression for the oid of the PostgreSQL schema that has or gets our tables.
pub(super) fn own_schema(prefix: &str) -> String {
    match split_prefix(prefix) {
        (Some(schema), _) => format!("to_regnamespace('\"{schema}\"')"),
        (None, _) => format!(
            "COALESCE((SELECT relnamespace FROM pg_class \
             WHERE oid = to_regclass('{prefix}_namespaces')), \
             (SELECT oid FROM pg_namespace WHERE nspname = current_schema()))"
        ),
    }
}

/// Whether a table belongs to a store, also to that of another fleet.
fn is_idgens(table: &str, all: &[&str]) -> bool {
    let Some((prefix, suffix)) = table.rsplit_once('_') else { return false };
    TABLES.iter().any(|(ours, _)| *ours == suffix) && has_store(all, prefix)
}

fn has_store(tables: &[&str], prefix: &str) -> bool {
    tables.contains(&format!("{prefix}_namespaces").as_str())
}

/// The settings that keep schema tools from our tables. If a tool has left its history among
/// `tables`, only its setting is named. `qualifier` is the schema with a dot, or empty.
fn protections(prefix: &str, qualifier: &str, tables: &[&str]) -> String {
    let external = TABLES.map(|(table, _)| format!("\"{qualifier}{prefix}_{table}\"")).join(", ");
    let mut tools = vec![
        SchemaTool {
            history_table: "alembic_version",
            advice: format!(
                "for Alembic, pass `include_name=lambda name, *_: not \
                 str(name).startswith(\"{prefix}_\")` to context.configure"
            ),
        },
        SchemaTool {
            history_table: "__drizzle_migrations",
            advice: format!("for Drizzle, set `tablesFilter: [\"!{prefix}_*\"]`"),
        },
        SchemaTool {
            history_table: "flyway_schema_history",
            advice: "for Flyway, set `baselineOnMigrate=true` and `baselineVersion=0` before its \
                first migration, and never run its `clean`"
                .into(),
        },
        SchemaTool {
            history_table: "_prisma_migrations",
            advice: format!(
                "for Prisma, set `experimental: {{ externalTables: true }}, tables: {{ external: \
                 [{external}] }}`"
            ),
        },
    ];

    let is_in_use = |tool: &SchemaTool| tables.contains(&tool.history_table);
    if tools.iter().any(is_in_use) {
        tools.retain(is_in_use);
    }
    Vec::from_iter(tools.into_iter().map(|tool| tool.advice)).join("; ")
}
