    -- Fails if a migration or another function generates keys of another table with node id {{node}}, in
    -- the same layout and epoch. It has a counter of its own, so both tables could get the same id.
    <<shared_ids>>
    DECLARE
        own_table oid := pg_catalog.to_regclass({{own_table_literal}});
        own_function oid := pg_catalog.to_regprocedure({{signature_literal}});
        other text;
        is_allowed boolean;
    BEGIN
        -- Running the script again changes nothing.
        EXIT shared_ids WHEN own_function IS NOT NULL AND (own_table IS NULL OR EXISTS (
            SELECT FROM pg_catalog.pg_attrdef d
            JOIN pg_catalog.pg_depend uses ON (uses.classid, uses.objid) = (d.tableoid, d.oid)
            WHERE d.adrelid = own_table AND uses.refobjid = own_function));

        SELECT pg_catalog.format('the function %s', p.oid::pg_catalog.regproc) INTO other
        FROM pg_catalog.pg_attrdef d
        JOIN pg_catalog.pg_depend uses ON (uses.classid, uses.objid) = (d.tableoid, d.oid)
        JOIN pg_catalog.pg_proc p ON (p.tableoid, p.oid) = (uses.refclassid, uses.refobjid)
        WHERE d.adrelid IS DISTINCT FROM own_table AND p.oid IS DISTINCT FROM own_function
            AND p.proname ~ '^idgen_[a-z0-9_]+_{{node}}$'
            AND pg_catalog.strpos(p.prosrc, '{{tick_arithmetic}};') > 0
            AND pg_catalog.strpos(p.prosrc, 'RETURN {{id_expression}};') > 0;

        BEGIN
            -- A migration has its plan in its state. Once it is forgotten or rolled back, its audit
            -- trail has the plan, or at least its table and its target.
            IF pg_catalog.to_regclass('idgen_migrate.audit') IS NOT NULL THEN
                WITH stored AS (
                    SELECT name, plan AS text FROM idgen_migrate.state
                    UNION ALL
                    SELECT name, detail FROM idgen_migrate.audit
                    WHERE event IN ('forgotten', 'has used its node ids', 'dropping the new ids') AND detail <> ''
                ), parsed AS (
                    SELECT name, text, coalesce(text::json -> 'plan', text::json) AS plan FROM stored
                )
                SELECT pg_catalog.bool_or(text LIKE '%"property subject shared-ids %' OR plan ->> 'allows_shared_ids' = 'true'),
                    coalesce(other, pg_catalog.min('the migration ' || name) FILTER (
                        WHERE '{{node}}' IN (plan #>> '{target,backfill_lane}', plan #>> '{target,trigger_lane}')
                            AND (plan #>> '{target,epoch_millis}')::numeric * 1000 = {{epoch_micros}}
                            AND plan #>> '{target,tick_nanos}' = '{{tick_nanos}}'
                            AND plan #>> '{target,layout}' ~ 'sequence[)]?={{sequence_bits}}(:|$)'
                            AND coalesce(plan ->> 'table', (plan #>> '{tables,0,schema}') || '.' || (plan #>> '{tables,0,name}'))
                                IS DISTINCT FROM (SELECT n.nspname || '.' || c.relname FROM pg_catalog.pg_class c
                                    JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace WHERE c.oid = own_table)))
                INTO is_allowed, other
                FROM parsed;
            END IF;
        EXCEPTION WHEN insufficient_privilege THEN
            other := coalesce(other, 'perhaps a migration that this role may not read');
        END;

        IF other IS NOT NULL AND is_allowed IS NOT TRUE THEN
            RAISE EXCEPTION 'idgen: node id {{node}} is also used by %, so rows of two tables could get the same id', other
                USING ERRCODE = '55000',
                HINT = 'Write the script with an unused --node. Only if ids need to be unique just within each table, add --accept shared-ids.';
        END IF;
    END;
