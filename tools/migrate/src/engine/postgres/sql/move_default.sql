--- Moves a column's default or identity to its 64-bit copy. "a" is the original column, and "s" is
--- each sequence that the column owns or that its default uses.
DECLARE
    a record; s record; at record; given record; is_below_keys boolean;
BEGIN
    SELECT attrelid, attnum, atttypid, attidentity, f.oid AS of, pg_get_expr(adbin, adrelid) AS made INTO a FROM pg_attribute
        LEFT JOIN pg_attrdef f ON adrelid = attrelid AND adnum = attnum WHERE attrelid = {{table_literal}}::regclass AND attname = {{old_literal}};
    FOR s IN SELECT q.*, c.relacl, format('%s.%I', c.relnamespace::regnamespace, c.relname) AS name, own.deptype,
            obj_description(c.oid, 'pg_class') AS note
        FROM pg_sequence q JOIN pg_class c ON c.oid = q.seqrelid
        LEFT JOIN pg_depend own ON own.classid = 'pg_class'::regclass AND own.objid = c.oid
            AND own.refclassid = own.classid AND own.refobjid = a.attrelid AND own.refobjsubid = a.attnum
        WHERE own.objid IS NOT NULL OR c.oid IN (SELECT refobjid FROM pg_depend
            WHERE classid = 'pg_attrdef'::regclass AND objid = a.of AND refclassid = 'pg_class'::regclass) LOOP
        --- Lift a bound that comes from a narrow type, but keep one that the app has chosen.
        IF s.seqmax IN (32767, 2147483647) THEN s.seqmax := 9223372036854775807; END IF;
        IF s.seqincrement < 0 AND s.seqmin IN (-32768, -32767, -2147483648, -2147483647) THEN s.seqmin := -9223372036854775807; END IF;
        --- A sequence that ran out and was restarted below zero would climb into the old keys. It
        --- continues above the old type's range instead.
        is_below_keys := false;
        IF s.seqincrement > 0 AND s.seqmin < 0 AND a.atttypid <> 'bigint'::regtype THEN
            EXECUTE format('SELECT last_value < 0 AND coalesce((SELECT max(%I) FROM %s) > 0, false) FROM %s',
                {{old_literal}}, {{table_literal}}, s.name) INTO is_below_keys;
        END IF;
        IF is_below_keys THEN s.seqmax := 9223372036854775807; END IF;
        EXECUTE format('ALTER SEQUENCE %s AS bigint MINVALUE %s MAXVALUE %s', s.name, s.seqmin, s.seqmax);
        IF is_below_keys THEN
            EXECUTE format('ALTER SEQUENCE %s RESTART WITH %s', s.name, CASE a.atttypid WHEN 'smallint'::regtype THEN 32768 ELSE 2147483648 END);
        END IF;
        --- The sequence of a serial column only changes its owner.
        IF s.deptype = 'a' THEN
            EXECUTE format('ALTER SEQUENCE %s OWNED BY %s.%I', s.name, {{table_literal}}, {{new_literal}});
        --- That of an identity cannot move. Create it again, with its position and privileges.
        ELSIF s.deptype = 'i' THEN
            EXECUTE format('SELECT last_value, is_called FROM %s', s.name) INTO at;
            EXECUTE format('ALTER TABLE %s ALTER COLUMN %I DROP IDENTITY', {{table_literal}}, {{old_literal}});
            EXECUTE format('ALTER TABLE %s ALTER COLUMN %I ADD GENERATED %s AS IDENTITY (SEQUENCE NAME %s START %s INCREMENT %s MINVALUE %s MAXVALUE %s CACHE %s %s)',
                {{table_literal}}, {{new_literal}}, CASE a.attidentity WHEN 'a' THEN 'ALWAYS' ELSE 'BY DEFAULT' END, s.name, s.seqstart,
                s.seqincrement, s.seqmin, s.seqmax, s.seqcache, CASE WHEN s.seqcycle THEN 'CYCLE' ELSE 'NO CYCLE' END);
            EXECUTE format('COMMENT ON SEQUENCE %s IS %L', s.name, s.note);
            PERFORM setval(s.name::regclass, at.last_value, at.is_called);
            FOR given IN SELECT * FROM aclexplode(s.relacl) LOOP
                EXECUTE format('GRANT %s ON SEQUENCE %s TO %s%s', given.privilege_type, s.name,
                    CASE given.grantee WHEN 0 THEN 'PUBLIC' ELSE quote_ident(pg_get_userbyid(given.grantee)) END,
                    CASE WHEN given.is_grantable THEN ' WITH GRANT OPTION' ELSE '' END);
            END LOOP;
        END IF;
    END LOOP;
    --- An ordinary default is copied.
    IF a.made IS NOT NULL THEN
        EXECUTE format('ALTER TABLE %s ALTER COLUMN %I SET DEFAULT %s', {{table_literal}}, {{new_literal}}, a.made);
    END IF;
END
