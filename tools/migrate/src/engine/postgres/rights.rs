//! Reads the privileges, the comment and the statistics settings of columns, and copies those of an old
//! column to its new column.

use serde::Deserialize;

use super::names::column_block;
use super::{Dialect, Postgres};
use crate::engine::Step;
use crate::schema::{Carrier, Plan, Setting};

/// Lists the settings of the columns of all tables, each after its table and column.
/// Some servers keep an option `pg_attver` for themselves, which changes when a dump is restored.
pub(super) const SETTINGS: &str = "
SELECT a.attrelid::bigint AS table_oid, a.attname::text AS column_name, s.*
FROM pg_attribute a JOIN pg_class c ON c.oid = a.attrelid, LATERAL (
    SELECT 'comment', '', '', description FROM pg_description
        WHERE objoid = a.attrelid AND classoid = 'pg_class'::regclass AND objsubid = a.attnum
    UNION ALL SELECT 'statistics', '', '', a.attstattarget::text WHERE a.attstattarget >= 0
    UNION ALL SELECT 'option', option_name, '', option_value FROM pg_options_to_table(a.attoptions)
        WHERE option_name ~ '^n_distinct'
    UNION ALL SELECT 'privilege', privilege_type, CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END,
        CASE WHEN bool_or(is_grantable) THEN 'WITH GRANT OPTION' ELSE '' END
        FROM aclexplode(a.attacl) GROUP BY privilege_type, grantee) AS s (kind, name, grantee, value)
WHERE c.relkind IN ('r', 'p') AND NOT c.relispartition AND c.oid >= 16384
    AND a.attnum > 0 AND NOT a.attisdropped";

/// A row of [`SETTINGS`].
#[derive(Deserialize)]
pub(super) struct SettingRow {
    pub(super) table_oid: i64,
    pub(super) column_name: String,
    kind: String,
    /// The name of an option or a privilege.
    name: String,
    grantee: String,
    pub(super) value: String,
}

impl SettingRow {
    pub(super) fn setting(&self) -> Setting {
        match self.kind.as_str() {
            "comment" => Setting::Comment,
            "statistics" => Setting::StatisticsTarget,
            "option" => Setting::Option(self.name.clone()),
            _ => Setting::Privilege { privilege: self.name.clone(), grantee: self.grantee.clone() },
        }
    }
}

/// Returns the step that gives a new column a setting. Without a value, the step removes the setting.
pub(super) fn set(plan: &Plan, carrier: &Carrier, setting: &Setting, value: Option<&str>) -> Step {
    let table = Postgres.table(plan, carrier.table);
    let column = Postgres.quote(&carrier.new);
    let alter = format!("ALTER TABLE {table} ALTER COLUMN {column}");
    let literal = value.map(|value| Postgres.literal(value));

    let sql = match setting {
        Setting::Comment => {
            vec![format!(
                "COMMENT ON COLUMN {table}.{column} IS {}",
                literal.as_deref().unwrap_or("NULL")
            )]
        }
        Setting::StatisticsTarget => {
            vec![format!("{alter} SET STATISTICS {}", value.unwrap_or("-1"))]
        }
        Setting::Option(name) => vec![match literal {
            Some(value) => format!("{alter} SET ({name} = {value})"),
            None => format!("{alter} RESET ({name})"),
        }],
        Setting::Privilege { privilege, grantee } => {
            let right = format!("{privilege} ({column}) ON {table}");
            let grant = value.map(|option| format!("GRANT {right} TO {grantee} {option}"));
            [format!("REVOKE {right} FROM {grantee} CASCADE")].into_iter().chain(grant).collect()
        }
    };

    let title = format!("copy {setting} to {}.{}", plan.tables[carrier.table].name, carrier.new);
    Step::exclusive(title, sql).on([carrier.table])
}

/// The statement that copies the privileges.
pub(super) fn copy_privileges(plan: &Plan, carrier: &Carrier) -> String {
    column_block(include_str!("sql/copy_privileges.sql"), plan, carrier)
}

/// The statement that copies the comment, the statistics target and options such as `n_distinct`.
pub(super) fn copy_comment_and_statistics(plan: &Plan, carrier: &Carrier) -> String {
    column_block(include_str!("sql/copy_comment_and_statistics.sql"), plan, carrier)
}
