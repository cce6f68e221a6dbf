
-- Makes the function the column's default, unless the column's type would reject or change today's
-- ids. The check and the change are one statement, so they fail together in any client.
DO {{mark}}
DECLARE
    target   oid := {{table_literal}}::pg_catalog.regclass;
    today    bigint := least({{last_tick}}, greatest(1,
        ((extract(epoch FROM {{clock}}) * 1000000)::bigint - ({{epoch_micros}})) / {{tick_micros}}));
    holder   record;
    tick     bigint;
    claimed  bigint;
    id       bigint;
    kept     bigint;
    problem  text;
BEGIN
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
            AND a.atttypid <> 'pg_catalog.int8'::pg_catalog.regtype
    LOOP
        <<ticks>>
        FOREACH tick IN ARRAY ARRAY[today - 1, today, {{last_tick}}] LOOP
            -- Try the last two ids of the tick. A type that rounds cannot keep both.
            FOR back IN 0..least(1, {{sequence_mask}})::integer LOOP
                claimed := tick * {{per_tick}} + {{sequence_mask}} - back;
                id := {{id_expression}};
                BEGIN
                    EXECUTE pg_catalog.format('SELECT $1::%s', holder.type) USING id;
                    EXECUTE pg_catalog.format('SELECT $1::%s::bigint', holder.type) INTO kept USING id;
                    CONTINUE WHEN kept = id;
                    problem := pg_catalog.format('%s becomes %s', id, kept);
                EXCEPTION
                    WHEN data_exception OR integrity_constraint_violation THEN
                        problem := pg_catalog.format('%s fails with: %s', id, SQLERRM);
                    -- The ALTER TABLE below refuses a type to which a bigint cannot be assigned.
                    WHEN cannot_coerce THEN
                        CONTINUE;
                END;
                problem := pg_catalog.format('idgen: column %s of type %s cannot hold %s ids of {{scheme}}: %s',
                    holder.name, holder.type, CASE WHEN tick > today THEN 'the future' ELSE 'the current' END, problem);
                IF holder.is_target AND tick <= today THEN
                    RAISE EXCEPTION '%', problem USING ERRCODE = '42804',
                        HINT = 'Change the type of the column to bigint, and run this script again.';
                END IF;
                RAISE WARNING '%', problem USING HINT = 'Change the type of the column to bigint.';
                EXIT ticks;
            END LOOP;
        END LOOP;
    END LOOP;
    ALTER TABLE {{table}} ALTER COLUMN {{column}} SET DEFAULT {{function}}();
END
{{mark}};
