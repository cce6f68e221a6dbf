--- Creates the sequence through which lastval() returns a new row's key. Only each session's own view
--- of it matters, so it is unlogged where the server allows that. Each role that can insert may read it.
DECLARE
    inserter oid;
BEGIN
    EXECUTE format('CREATE %s SEQUENCE IF NOT EXISTS %s AS bigint MINVALUE 0 CYCLE',
        CASE WHEN current_setting('server_version_num')::int >= 150000 THEN 'UNLOGGED' END, {{echo_literal}});
    FOR inserter IN
        SELECT DISTINCT acl.grantee FROM pg_class c, aclexplode(coalesce(c.relacl, acldefault('r', c.relowner))) acl
        WHERE c.oid = {{table_literal}}::regclass AND acl.privilege_type = 'INSERT'
    LOOP
        EXECUTE format('GRANT SELECT ON SEQUENCE %s TO %s', {{echo_literal}},
            CASE inserter WHEN 0 THEN 'PUBLIC' ELSE inserter::regrole::text END);
    END LOOP;
END
