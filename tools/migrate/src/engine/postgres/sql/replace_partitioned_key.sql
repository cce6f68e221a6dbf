--- Replaces the primary key of a partitioned table. Each partition turns its prepared index into
--- its key, the whole table adopts those keys, and they get the names of their predecessors.
DECLARE
    it record;
    names jsonb := (SELECT jsonb_object_agg(conrelid::text, conname) FROM {{keys}});
BEGIN
    ALTER TABLE {{table}} DROP CONSTRAINT {{name}};
    FOR it IN {{pieces}} LOOP
        EXECUTE format('ALTER TABLE %s ADD PRIMARY KEY USING INDEX %I', it.leaf, it.relname);
    END LOOP;
    ALTER TABLE {{table}} ADD CONSTRAINT {{name}} PRIMARY KEY ({{columns}});
    FOR it IN SELECT conindid::regclass AS key, names ->> conrelid::text AS name FROM {{keys}} AND conname <> names ->> conrelid::text LOOP
        EXECUTE format('ALTER INDEX %s RENAME TO %I', it.key, it.name);
    END LOOP;
END
