--- Gives the new key a default that makes ids, unless the operator has given it one. The default's
--- sequence continues where the triggers' counter has stopped.
BEGIN
    IF EXISTS (SELECT FROM pg_attribute WHERE attrelid = {{table_literal}}::regclass AND attname = {{column_literal}} AND (atthasdef OR attidentity <> '')) THEN
        RETURN;
    END IF;
    CREATE SEQUENCE IF NOT EXISTS {{sequence}} AS bigint MINVALUE 0 START 0;
    PERFORM setval({{sequence_literal}}, greatest(0, {{sequence_last_value}}, {{triggers_last_value}}));
    {{create_function}};
    GRANT EXECUTE ON FUNCTION {{function}}() TO PUBLIC;
    ALTER TABLE {{table}} ALTER COLUMN {{column}} SET DEFAULT {{function}}();
END
