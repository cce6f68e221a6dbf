--- Adds a NOT VALID foreign key to each partition that lacks it. A table without partitions has no
--- rows to validate, so it gets the foreign key itself.
DECLARE
    it regclass;
BEGIN
    FOR it IN SELECT leaf FROM {{leaves}} WHERE NOT EXISTS ({{key_of_partition}}) LOOP
        EXECUTE format('ALTER TABLE %s %s', it, {{clause_literal}});
    END LOOP;
    IF NOT EXISTS (SELECT FROM {{leaves}}) THEN
        {{add_to_whole}};
    END IF;
END
