--- Renames a new column's NOT NULL constraint, if the wanted name is free, and every partition has
--- the constraint under the present name.
DECLARE
    present text := {{present_name}};
    wanted text := coalesce(nullif(current_setting('idgen_migrate.not_null_{{number}}', true), ''),
        CASE present WHEN {{derived_from_new}} THEN {{derived_from_old}} END);
BEGIN
    IF wanted IS NOT NULL AND NOT EXISTS (SELECT FROM pg_constraint WHERE conrelid IN {{tree}} AND conname = wanted)
        AND NOT EXISTS ({{tree}} EXCEPT SELECT conrelid::regclass FROM pg_constraint WHERE conname = present AND contype = 'n') THEN
        EXECUTE format('ALTER TABLE %s RENAME CONSTRAINT %I TO %I', {{table_literal}}, present, wanted);
    END IF;
END
