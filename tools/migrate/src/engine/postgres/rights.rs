//! Copies the rights, the comment and the statistics target of an old column to its new column.

use super::names::{block, literals};
use crate::schema::{Carrier, Plan};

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
        array_to_string(attoptions, ', ') AS options INTO found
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
