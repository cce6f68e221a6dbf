--- Grants on a new column each privilege that its old column has.
DECLARE
    given record;
BEGIN
    FOR given IN SELECT x.* FROM pg_attribute a CROSS JOIN aclexplode(a.attacl) x
        WHERE a.attrelid = {{table_literal}}::regclass AND a.attname = {{old_literal}} LOOP
        EXECUTE format('GRANT %s (%I) ON %s TO %s%s', given.privilege_type, {{new_literal}}, {{table_literal}},
            CASE given.grantee WHEN 0 THEN 'PUBLIC' ELSE quote_ident(pg_get_userbyid(given.grantee)) END,
            CASE WHEN given.is_grantable THEN ' WITH GRANT OPTION' ELSE '' END);
    END LOOP;
END
