--- Fails if a partition that the plan does not know has a row without its new id.
DECLARE
    late regclass; lacks boolean;
BEGIN
    FOR late IN SELECT leaf FROM {{leaves}} WHERE leaf::oid <> ALL ({{known_oids}}::oid[]) LOOP
        EXECUTE format('SELECT EXISTS (SELECT FROM %s WHERE %s)', late, {{lacks_literal}}) INTO lacks;
        IF lacks THEN
            RAISE EXCEPTION 'the partition % has just been attached, and lacks new ids: advance again', late;
        END IF;
    END LOOP;
END
