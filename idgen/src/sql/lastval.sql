-- The column's default passes each id through this function, so that lastval() returns the new row's
-- key, as it does for a serial column. Drivers such as PDO rely on that. Only each session's own view of
-- the sequence matters, so it is unlogged where the server allows that.
DO {{outer_mark}}
DECLARE
    granted record;
BEGIN
    IF pg_catalog.to_regclass({{echo_literal}}) IS NULL THEN
        EXECUTE pg_catalog.format('CREATE %s SEQUENCE %s AS bigint MINVALUE 0 CYCLE',
            CASE WHEN pg_catalog.current_setting('server_version_num')::int >= 150000 THEN 'UNLOGGED' END,
            {{echo_literal}});
    END IF;

    -- Every role that may use the counter must be able to go on inserting.
    FOR granted IN
        SELECT DISTINCT acl.grantee
        FROM pg_catalog.pg_class c,
            pg_catalog.aclexplode(coalesce(c.relacl, pg_catalog.acldefault('s', c.relowner))) acl
        WHERE c.oid = {{position_literal}}::pg_catalog.regclass AND acl.privilege_type = 'UPDATE'
    LOOP
        EXECUTE pg_catalog.format('GRANT USAGE, UPDATE ON SEQUENCE %s TO %s', {{echo_literal}},
            CASE granted.grantee WHEN 0 THEN 'PUBLIC' ELSE granted.grantee::pg_catalog.regrole::text END);
    END LOOP;
END
{{outer_mark}};

CREATE OR REPLACE FUNCTION {{lastval}}(id bigint) RETURNS bigint
LANGUAGE plpgsql VOLATILE PARALLEL UNSAFE
AS {{mark}}
BEGIN
    PERFORM pg_catalog.nextval({{echo_literal}}::pg_catalog.regclass);
    RETURN pg_catalog.setval({{echo_literal}}::pg_catalog.regclass, id);
END
{{mark}};

GRANT EXECUTE ON FUNCTION {{lastval}}(bigint) TO PUBLIC;

-- A role that gets its privileges later also needs: GRANT USAGE, UPDATE ON SEQUENCE {{echo}} TO role;
