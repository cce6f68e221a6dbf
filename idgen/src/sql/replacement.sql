-- A function with another layout, epoch or tick gives the counter another meaning. If such a
-- function has made ids and still works, it is replaced only if the ids go on rising.
<<replacement>>
DECLARE
    former     record;
    old_id     bigint;
    old_fails  boolean := false;
    began      bigint;
    tick       bigint;
    last       bigint;
    claimed    bigint;
    problem    text;
BEGIN
    -- The functions of all releases have these two pieces of text, which hold the epoch, the tick
    -- and the layout. If there is no function, the fields are NULL.
    SELECT pg_catalog.strpos(p.prosrc, '{{tick_arithmetic}};') > 0
            AND pg_catalog.strpos(p.prosrc, 'RETURN {{id_expression}};') > 0 AS is_same,
        r.rolname = current_user OR r.rolsuper AS is_trusted
    INTO former
    FROM pg_catalog.pg_proc p JOIN pg_catalog.pg_roles r ON r.oid = p.proowner
    WHERE p.oid = pg_catalog.to_regprocedure({{signature_literal}});
    EXIT replacement WHEN former.is_same;

    IF NOT pg_catalog.has_sequence_privilege({{position_literal}}, 'SELECT, USAGE') THEN
        RAISE EXCEPTION 'idgen: this role cannot read the counter, so the script cannot check that {{scheme}} ids go on rising'
            USING ERRCODE = '42501', HINT = 'Run the script as the owner of the counter.';
    END IF;
    EXIT replacement WHEN pg_catalog.pg_sequence_last_value({{position_literal}}::pg_catalog.regclass) IS NULL;

    -- Compare both functions within one tick. Otherwise the new id could be greater only because it
    -- is later, and calls that overlap with the replacement could repeat an id.
    FOR attempt IN 1..100 LOOP
        began := {{clock_tick}};
        -- The old function runs with this role's rights, so do not call another role's code.
        IF former.is_trusted THEN
            BEGIN
                old_id := {{function}}();
            EXCEPTION
                -- These errors do not show that the function fails for its users.
                WHEN lock_not_available OR transaction_rollback THEN RAISE;
                WHEN insufficient_privilege THEN NULL;
                WHEN OTHERS THEN old_fails := true;
            END;
        END IF;
        last := pg_catalog.pg_sequence_last_value({{position_literal}}::pg_catalog.regclass);
        tick := {{clock_tick}};
        EXIT WHEN tick = began OR old_fails;
    END LOOP;

    IF tick NOT BETWEEN 0 AND {{last_tick}} THEN
        problem := pg_catalog.format('its calls would fail, because the clock''s tick %s is not in 0..={{last_tick}}', tick);
    ELSIF last / {{per_tick}} - tick > {{max_lead}} OR last >= {{last_position}} THEN
        problem := pg_catalog.format('its calls would fail, because the counter is %s ticks ahead of the clock',
            last / {{per_tick}} - tick);
    ELSE
        claimed := greatest(last + 1, tick * {{per_tick}});
        IF {{id_expression}} <= old_id THEN
            problem := pg_catalog.format('its next id %s is not greater than the last id %s', {{id_expression}}, old_id);
        END IF;
    END IF;

    IF former.is_same IS NULL THEN
        -- The function was dropped, so there is none to keep.
        IF problem IS NOT NULL THEN
            RAISE WARNING 'idgen: the function for {{scheme}} does not suit the existing counter: %', problem;
        END IF;
    ELSIF problem IS NOT NULL AND NOT old_fails THEN
        RAISE EXCEPTION 'idgen: the new function for {{scheme}} has another layout, epoch or tick, and %', problem
            USING ERRCODE = '55000',
            HINT = 'Keep the layout, epoch and tick, or change to a successor: see idgen plan --successor-of. Another name is safe only for another column.';
    ELSIF old_id IS NULL AND NOT old_fails THEN
        RAISE EXCEPTION 'idgen: the new function for {{scheme}} has another layout, epoch or tick, and its ids could not be compared with the old ones'
            USING ERRCODE = '42501', HINT = 'Run the script as the owner of the old function.';
    ELSE
        RAISE WARNING 'idgen: the new function for {{scheme}} has another layout, epoch or tick, and %',
            coalesce(problem, CASE WHEN old_fails THEN 'its ids could not be compared with the old ones'
                ELSE 'the old ids now decode wrongly' END);
    END IF;
END replacement;
