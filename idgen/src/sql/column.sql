-- Makes the function the column's default, unless the column's type would reject or change today's
-- ids. The check and the change are one statement, so they fail together in any client.
DO {{mark}}
DECLARE
    target   oid := {{table_literal}}::pg_catalog.regclass;
    holder   record;
    sample   record;
    kept     {{id_type}};
    problem  text;
    replaced oid;
    former   text;
    differs  boolean;
    present  text := pg_catalog.replace('{{scheme}}', '-', '_');
    -- If the scheme is a successor: the arithmetic of the layout that it was planned to follow.
    planned  text := {{predecessor_literal}};
BEGIN
    IF EXISTS (SELECT FROM pg_catalog.pg_attribute
        WHERE attrelid = target AND attname = {{column_literal}} AND attidentity <> '')
    THEN
        RAISE EXCEPTION 'idgen: an identity column cannot have a default; first run: ALTER TABLE % ALTER COLUMN % DROP IDENTITY',
            target::pg_catalog.regclass, pg_catalog.quote_ident({{column_literal}})
            USING ERRCODE = '55000', HINT = 'Run that statement and this script in one transaction, so that no insert lacks an id.';
    END IF;

{{node_check}}
    -- The column itself, and the columns whose foreign keys refer to it.
    FOR holder IN
        SELECT DISTINCT a.attrelid = target AND a.attnum = own.attnum AS is_target,
            pg_catalog.format('%s.%I', a.attrelid::pg_catalog.regclass, a.attname) AS name,
            pg_catalog.format_type(a.atttypid, a.atttypmod) AS type
        FROM pg_catalog.pg_attribute own
        LEFT JOIN pg_catalog.pg_constraint c ON c.confrelid = target AND own.attnum = ANY (c.confkey)
        JOIN pg_catalog.pg_attribute a ON (a.attrelid, a.attnum) IN (
            (target, own.attnum),
            (c.conrelid, c.conkey[pg_catalog.array_position(c.confkey, own.attnum)]))
        WHERE own.attrelid = target AND own.attname = {{column_literal}}
            AND a.atttypid <> '{{id_type}}'::pg_catalog.regtype
    LOOP
        FOR sample IN
            {{samples}}
        LOOP
            BEGIN
                EXECUTE pg_catalog.format('SELECT $1::%s', holder.type) USING sample.id;
                EXECUTE pg_catalog.format('SELECT $1::%s::{{cast_back}}', holder.type) INTO kept USING sample.id;
                CONTINUE WHEN kept = sample.id;
                problem := pg_catalog.format('%s becomes %s', sample.id, kept);
            EXCEPTION
                WHEN data_exception OR integrity_constraint_violation THEN
                    problem := pg_catalog.format('%s fails with: %s', sample.id, SQLERRM);
                -- The ALTER TABLE below refuses a type to which the id cannot be assigned.
                WHEN cannot_coerce THEN
                    CONTINUE;
            END;
            problem := pg_catalog.format('idgen: column %s of type %s cannot hold %s ids of {{scheme}}: %s',
                holder.name, holder.type, CASE WHEN sample.is_future THEN 'the future' ELSE 'the current' END, problem);
            IF holder.is_target AND NOT sample.is_future THEN
                RAISE EXCEPTION '%', problem USING ERRCODE = '42804',
                    HINT = 'Change the type of the column to {{id_type}}, and run this script again.';
            END IF;
            RAISE WARNING '%', problem USING HINT = 'Change the type of the column to {{id_type}}.';
            EXIT;
        END LOOP;
    END LOOP;

    SELECT d.oid, pg_catalog.substring(pg_catalog.pg_get_expr(d.adbin, d.adrelid), 'idgen_([a-z0-9_]+)_[0-9]+[(][)][)]?$')
    INTO replaced, former
    FROM pg_catalog.pg_attrdef d
    JOIN pg_catalog.pg_attribute a ON (a.attrelid, a.attnum) = (d.adrelid, d.adnum)
    WHERE d.adrelid = target AND a.attname = {{column_literal}};

    -- Other flags give another function, so the check of a replacement has not seen the old default.
    -- Compare the sources of both functions. In every release, the first pattern finds the epoch and the
    -- tick, and the second finds the layout without the node id.
    BEGIN
        SELECT pg_catalog.bool_or(pg_catalog.substring(was.prosrc, pattern) <> pg_catalog.substring(becomes.prosrc, pattern))
            AND pg_catalog.bool_or(pg_catalog.substring(was.prosrc, pattern) <> coalesce(pg_catalog.substring(planned, pattern), ''))
        INTO differs
        FROM pg_catalog.pg_depend uses
        JOIN pg_catalog.pg_proc was ON (was.tableoid, was.oid) = (uses.refclassid, uses.refobjid)
        JOIN pg_catalog.pg_proc becomes ON becomes.oid = pg_catalog.to_regprocedure({{signature_literal}}),
            (VALUES ('- [(]-?[0-9]+[)][)] / [0-9]+;'), ('[+] [(]claimed / [^;]+;')) patterns (pattern)
        WHERE uses.classid = 'pg_catalog.pg_attrdef'::pg_catalog.regclass AND uses.objid = replaced;
    EXCEPTION WHEN insufficient_privilege THEN
        differs := NULL;
    END;

    -- If the old source is hidden or not ours, the names decide. If flags set the layout, the epoch or
    -- the tick, the scheme's name ends in their hash.
    IF differs IS NULL THEN
        differs := former <> present AND (present ~ '_[0-9a-f]{8}$' OR former ~ ('^' || present || '_[0-9a-f]{8}$'));
    END IF;
    IF differs THEN
        IF EXISTS (SELECT FROM {{table}}) THEN
            RAISE EXCEPTION 'idgen: the column''s ids came from %, which has another layout, epoch or tick, so the new ids could repeat them', coalesce(former, 'its old default')
                USING ERRCODE = '55000',
                HINT = 'Keep the layout, epoch and tick, or change to a successor: see idgen plan --successor-of.';
        END IF;
    END IF;
    ALTER TABLE {{table}} ALTER COLUMN {{column}} SET DEFAULT {{expression}};
END
{{mark}};
