--- Saves the name of an old column's NOT NULL constraint until the transaction ends, and copies its
--- comment to the new column's constraint. Both names are NULL before PostgreSQL 18.
DECLARE
    original text := {{old_constraint}};
    twin text := {{new_constraint}};
    said text := (SELECT obj_description(oid, 'pg_constraint') FROM pg_constraint WHERE conrelid = {{table_literal}}::regclass AND conname = original);
BEGIN
    PERFORM set_config('idgen_migrate.not_null_{{number}}', coalesce(original, ''), true);
    IF said IS NOT NULL AND twin IS NOT NULL THEN
        EXECUTE format('COMMENT ON CONSTRAINT %I ON %s IS %L', twin, {{table_literal}}, said);
    END IF;
END
