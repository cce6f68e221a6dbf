--- The body of the function that returns the next new id. The variable p gets the counter's
--- position. It stays NULL if another session has the lock, and the function then waits for that
--- lock.
{{declarations}}BEGIN
    {{try_advance}}
    IF p IS NULL THEN
        BEGIN
            PERFORM pg_advisory_xact_lock({{lock}});
            p := {{advance}};
            -- Abort the subtransaction to release the lock. This does not undo setval.
            RAISE EXCEPTION USING ERRCODE = 'IDG01';
        EXCEPTION WHEN SQLSTATE 'IDG01' THEN
            NULL;
        END;
    END IF;
    RETURN {{id}};
END
