--- Copies the comment, the n_distinct options and the statistics target of an old column to its new
--- column.
DECLARE
    found record;
BEGIN
    SELECT col_description(attrelid, attnum) AS said, attstattarget AS target,
        (SELECT string_agg(it, ', ') FROM unnest(attoptions) it WHERE it ~ '^n_distinct') AS options INTO found
        FROM pg_attribute WHERE attrelid = {{table_literal}}::regclass AND attname = {{old_literal}};
    IF found.said IS NOT NULL THEN
        EXECUTE format('COMMENT ON COLUMN %s.%I IS %L', {{table_literal}}, {{new_literal}}, found.said);
    END IF;
    IF found.options <> '' THEN
        EXECUTE format('ALTER TABLE %s ALTER COLUMN %I SET (%s)', {{table_literal}}, {{new_literal}}, found.options);
    END IF;
    IF found.target >= 0 THEN
        EXECUTE format('ALTER TABLE %s ALTER COLUMN %I SET STATISTICS %s', {{table_literal}}, {{new_literal}}, found.target);
    END IF;
END
