//! Queries that find privilege problems if the role that runs a migration is not the table's owner.
//! For example, the owner's backups fail if it may not read the migration's tables.

use super::names::{is_migration_trigger, old_ids, positions, table_literal, view_positions};
use super::{Dialect, Postgres, SCHEMA, key_default};
use crate::engine::mapping;
use crate::schema::{Plan, ROOT};

/// See [`Dialect::grants_for_dump`].
///
/// All migrations share our schema and the state tables, so a GRANT on them can expose another
/// migration. The query looks for other migrations in the audit trail, because that also lists
/// forgotten ones, whose mapping tables may remain.
pub(super) fn grants_for_dump(plan: &Plan) -> String {
    let [_, default, _] = key_default::names(plan);
    let own = [default, mapping::table(plan), positions(plan), view_positions(plan), old_ids(plan)];
    let own = own.map(|name| format!("to_regclass({})", Postgres.literal(&name))).join(", ");

    // `who` is the table's owner, and `is_alone` says that the database has had no other migration,
    // and has no table that is hidden from `who`. A later migration of such a table would use the
    // same state tables.
    format!(
        "WITH o AS (SELECT relowner AS who, NOT EXISTS (SELECT FROM {audit} WHERE name <> {migration}) \
            AND NOT EXISTS (SELECT FROM pg_class t WHERE t.relkind IN ('r', 'p') AND t.relpersistence <> 't' \
                AND t.relnamespace::regnamespace::text NOT IN ('pg_catalog', 'information_schema', '{SCHEMA}') \
                AND NOT has_table_privilege(root.relowner, t.oid, 'SELECT')) AS is_alone \
            FROM pg_class root WHERE oid = to_regclass({table})) \
         SELECT format('GRANT USAGE ON SCHEMA {SCHEMA} TO %s', who::regrole) AS statement, is_alone AS is_safe FROM o \
            WHERE NOT has_schema_privilege(who, '{SCHEMA}', 'USAGE') \
         UNION ALL SELECT format('GRANT SELECT ON %s.%I TO %s', relnamespace::regnamespace, relname, who::regrole), \
            is_alone OR (c.oid IN ({own})) IS TRUE FROM o, pg_class c \
            WHERE relkind IN ('r', 'S') AND (relnamespace = '{SCHEMA}'::regnamespace OR c.oid IN ({own})) \
            AND NOT has_table_privilege(who, c.oid, 'SELECT')",
        audit = Postgres.own_name("audit"),
        migration = Postgres.literal(&plan.name),
        table = table_literal(plan, ROOT)
    )
}

/// See [`Dialect::other_ledger_readers`].
pub(super) fn other_ledger_readers(plan: &Plan) -> String {
    // This avoids `pg_roles`, which some servers hide. The grantee 0 is PUBLIC.
    format!(
        "SELECT DISTINCT a.grantee::regrole::text FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace, \
         aclexplode(c.relacl) a \
         WHERE n.nspname = '{SCHEMA}' AND c.relname = 'ledger' AND a.privilege_type = 'SELECT' \
         AND a.grantee NOT IN (0, c.relowner) AND NOT has_table_privilege(a.grantee, c.oid, 'INSERT') \
         AND NOT has_table_privilege(a.grantee, to_regclass({table}), 'SELECT') ORDER BY 1",
        table = table_literal(plan, ROOT)
    )
}

/// See [`Dialect::other_owners`].
pub(super) fn of_functions(plan: &Plan) -> String {
    format!(
        "SELECT DISTINCT proowner::regrole::text FROM pg_proc p \
         WHERE pronamespace = '{SCHEMA}'::regnamespace AND NOT pg_has_role(proowner, 'USAGE') \
         AND (starts_with(proname, {prefix}) \
         OR p.oid IN (SELECT tgfoid FROM pg_trigger g WHERE tgrelid = to_regclass({table}) AND {is_ours}))",
        prefix = Postgres.literal(&format!("{}_", plan.name)),
        table = table_literal(plan, ROOT),
        is_ours = is_migration_trigger()
    )
}
