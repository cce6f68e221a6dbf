    -- Fails if something else already generates ids with node id {{node}} for the table. It would have a
    -- counter of its own, so both could generate the same id.
    DECLARE
        other text;
    BEGIN
        SELECT pg_catalog.format('the default of the column %I', a.attname) INTO other
        FROM pg_catalog.pg_attrdef d
        JOIN pg_catalog.pg_attribute a ON (a.attrelid, a.attnum) = (d.adrelid, d.adnum)
        JOIN pg_catalog.pg_depend uses ON (uses.classid, uses.objid) = (d.tableoid, d.oid)
        JOIN pg_catalog.pg_proc p ON (p.tableoid, p.oid) = (uses.refclassid, uses.refobjid)
        WHERE d.adrelid = target AND a.attname <> {{column_literal}}
            AND p.proname ~ '^idgen_[a-z0-9_]+_{{node}}$'
            AND p.oid IS DISTINCT FROM pg_catalog.to_regprocedure({{signature_literal}});

        -- From format 2 on, a stored plan is wrapped in another object.
        BEGIN
            IF other IS NULL AND pg_catalog.to_regclass('idgen_migrate.state') IS NOT NULL THEN
                SELECT pg_catalog.format('the running migration %s', running.name) INTO other
                FROM idgen_migrate.state running,
                    LATERAL (SELECT coalesce(running.plan::json -> 'plan', running.plan::json) AS plan) parsed,
                    pg_catalog.pg_class c
                JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
                WHERE c.oid = target AND running.phase <> 'contracted'
                    AND parsed.plan #>> '{tables,0,schema}' = n.nspname
                    AND parsed.plan #>> '{tables,0,name}' = c.relname
                    AND parsed.plan #>> '{target,layout}' IS NOT NULL
                    AND '{{node}}' IN (parsed.plan #>> '{target,backfill_lane}', parsed.plan #>> '{target,trigger_lane}');
            END IF;
        EXCEPTION WHEN insufficient_privilege THEN
            -- A running migration has triggers on the table, which every role can see.
            SELECT 'a migration that this role may not read' INTO other
            FROM pg_catalog.pg_trigger WHERE tgrelid = target AND tgname ~ '^zz_idgen_';
        END;

        IF other IS NOT NULL THEN
            RAISE EXCEPTION 'idgen: % already uses node id {{node}} for this table, so ids could repeat', other
                USING ERRCODE = '55000', HINT = 'Finish the migration first, or write the script with another --node.';
        END IF;
    END;
