//! Reads the rights, the comment and the statistics settings of columns, and copies those of an old
//! column to its new column.

use super::names::{block, literals};
use super::{Dialect, Postgres};
use crate::Error;
use crate::engine::Step;
use crate::schema::{Carrier, Plan, Setting};
use crate::session::Row;

/// Lists the settings of the columns of all tables, each after its table and column.
/// Some servers keep an option `pg_attver` for themselves, which changes when a dump is restored.
pub(super) const SETTINGS: &str = "
SELECT a.attrelid::bigint, a.attname::text, s.* FROM pg_attribute a JOIN pg_class c ON c.oid = a.attrelid, LATERAL (
    SELECT 'comment', '', '', description FROM pg_description
        WHERE objoid = a.attrelid AND classoid = 'pg_class'::regclass AND objsubid = a.attnum
    UNION ALL SELECT 'statistics', '', '', a.attstattarget::text WHERE a.attstattarget >= 0
    UNION ALL SELECT 'option', option_name, '', option_value FROM pg_options_to_table(a.attoptions)
        WHERE option_name ~ '^n_distinct'
    UNION ALL SELECT 'privilege', privilege_type, CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END,
        CASE WHEN bool_or(is_grantable) THEN 'WITH GRANT OPTION' ELSE '' END
        FROM aclexplode(a.attacl) GROUP BY privilege_type, grantee) AS s
WHERE c.relkind IN ('r', 'p') AND NOT c.relispartition AND c.oid >= 16384
    AND a.attnum > 0 AND NOT a.attisdropped";

/// Returns the setting in a row of [`SETTINGS`], with its value.
pub(super) fn setting(row: &Row) -> Result<(Setting, String), Error> {
    let setting = match row.text(2)?.as_str() {
        "comment" => Setting::Comment,
        "statistics" => Setting::StatisticsTarget,
        "option" => Setting::Option(row.text(3)?),
        _ => Setting::Privilege { privilege: row.text(3)?, grantee: row.text(4)? },
    };
    Ok((setting, row.text(5)?))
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

/// The statement that copies the rights.
pub(super) fn copy_privileges(plan: &Plan, carrier: &Carrier) -> String {
    let [on, old, new] = literals(plan, carrier);
    block(&format!(
        "DECLARE
    given record;
BEGIN
    FOR given IN SELECT x.* FROM pg_attribute a CROSS JOIN aclexplode(a.attacl) x
        WHERE a.attrelid = {on}::regclass AND a.attname = {old} LOOP
        EXECUTE format('GRANT %s (%I) ON %s TO %s%s', given.privilege_type, {new}, {on},
            CASE given.grantee WHEN 0 THEN 'PUBLIC' ELSE quote_ident(pg_get_userbyid(given.grantee)) END,
            CASE WHEN given.is_grantable THEN ' WITH GRANT OPTION' ELSE '' END);
    END LOOP;
END"
    ))
}

/// The statement that copies the comment, the statistics target and options such as `n_distinct`.
pub(super) fn copy_comment_and_statistics(plan: &Plan, carrier: &Carrier) -> String {
    let [on, old, new] = literals(plan, carrier);
    block(&format!(
        "DECLARE
    found record;
BEGIN
    SELECT col_description(attrelid, attnum) AS said, attstattarget AS target,
        (SELECT string_agg(it, ', ') FROM unnest(attoptions) it WHERE it ~ '^n_distinct') AS options INTO found
        FROM pg_attribute WHERE attrelid = {on}::regclass AND attname = {old};
    IF found.said IS NOT NULL THEN
        EXECUTE format('COMMENT ON COLUMN %s.%I IS %L', {on}, {new}, found.said);
    END IF;
    IF found.options <> '' THEN
        EXECUTE format('ALTER TABLE %s ALTER COLUMN %I SET (%s)', {on}, {new}, found.options);
    END IF;
    IF found.target >= 0 THEN
        EXECUTE format('ALTER TABLE %s ALTER COLUMN %I SET STATISTICS %s', {on}, {new}, found.target);
    END IF;
END"
    ))
}
