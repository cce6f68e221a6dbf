//! The queries of a rehearsal.
//!
//! A rehearsal runs a migration on a copy, and compares the results of these queries before and
//! after.

use crate::engine::rehearsing::Rehearsing;

/// Without the PROCESS privilege, a user sees only its own connections.
const OTHER_CLIENTS: &str = "SELECT count(*) FROM information_schema.processlist WHERE db = DATABASE() AND id <> CONNECTION_ID()";

pub(super) const QUERIES: Rehearsing = Rehearsing {
    is_replica: "SELECT CONCAT(@@read_only) NOT IN ('0', 'OFF')",
    has_other_clients: |session| Box::pin(async { Ok(session.number(OTHER_CLIENTS, &[]).await? > 0) }),
    database_name: "SELECT DATABASE()",
    objects: "
SELECT CONCAT('trigger ', trigger_name) AS what, NULL AS owning_column,
    concat_ws(' ', definer, action_timing, event_manipulation, event_object_table, action_statement) AS definition
    FROM information_schema.triggers WHERE trigger_schema = DATABASE();
SELECT CONCAT('check ', check_clause) AS what, NULL AS owning_column,
    'exists' AS definition FROM information_schema.check_constraints
    WHERE constraint_schema = DATABASE();
SELECT CONCAT('index ', index_name, ' of ', table_name) AS what, NULL AS owning_column,
    group_concat(concat_ws(' ', column_name, sub_part, collation, index_type, index_comment) ORDER BY seq_in_index) AS definition
    FROM information_schema.statistics WHERE table_schema = DATABASE() GROUP BY table_name, index_name;
SELECT CONCAT('comment of ', table_name, '.', column_name) AS what, NULL AS owning_column,
    column_comment AS definition FROM information_schema.columns
    WHERE table_schema = DATABASE() AND column_comment <> '';
SELECT CONCAT('settings of ', table_name, '.', column_name) AS what,
    concat_ws(', ', collation_name, extra, generation_expression) AS definition,
    CONCAT(table_name, '.', column_name) AS owning_column
    FROM information_schema.columns JOIN information_schema.tables USING (table_schema, table_name)
    WHERE table_schema = DATABASE() AND table_type <> 'VIEW';
SELECT CONCAT('rights of ', grantee, ' on ', table_name) AS what, NULL AS owning_column,
    group_concat(privilege_type, ' ', is_grantable ORDER BY privilege_type) AS definition
    FROM information_schema.table_privileges WHERE table_schema = DATABASE() GROUP BY grantee, table_name;
SELECT CONCAT('rights of ', grantee, ' on ', table_name, '.', column_name) AS what, NULL AS owning_column,
    group_concat(privilege_type ORDER BY privilege_type) AS definition
    FROM information_schema.column_privileges WHERE table_schema = DATABASE() GROUP BY grantee, table_name, column_name;
SELECT CONCAT('options of ', table_name) AS what, NULL AS owning_column,
    concat_ws(', ', definer, security_type, check_option) AS definition
    FROM information_schema.views WHERE table_schema = DATABASE();
SELECT CONCAT('options of ', table_name) AS what, NULL AS owning_column,
    concat_ws(', ', engine, table_collation, create_options, table_comment) AS definition
    FROM information_schema.tables WHERE table_schema = DATABASE() AND table_type <> 'VIEW'",
    callables: "
SELECT CONCAT('view ', table_name) AS what, CONCAT('SELECT * FROM `', replace(table_name, '`', '``'), '`') AS call_sql,
    0 AS argument_count
    FROM information_schema.views WHERE table_schema = DATABASE() ORDER BY 1;
SELECT CONCAT('routine ', routine_name) AS what, IF(routine_type = 'FUNCTION' AND integers = total
    AND sql_data_access IN ('NO SQL', 'READS SQL DATA'),
    CONCAT('SELECT `', replace(routine_name, '`', '``'), '`(', substr(repeat(',1', total), 2), ')'), NULL) AS call_sql,
    coalesce(total, 0) AS argument_count
    FROM information_schema.routines LEFT JOIN (SELECT specific_name, count(*) - 1 AS total,
        sum(ordinal_position > 0 AND data_type LIKE '%int') AS integers FROM information_schema.parameters
        WHERE specific_schema = DATABASE() AND routine_type = 'FUNCTION' GROUP BY specific_name) p USING (specific_name)
    WHERE routine_schema = DATABASE() ORDER BY 1",
    blocking: |_, _| Box::pin(async { Ok(Vec::new()) }),
};
