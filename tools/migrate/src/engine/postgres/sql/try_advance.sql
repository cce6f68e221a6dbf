--- Advances the counter and sets p, or sets p to NULL if another session has the lock. The CASE
--- makes one expression lock, advance and unlock, in this order.
BEGIN
        p := CASE WHEN NOT pg_try_advisory_lock({{lock}}) THEN NULL
            WHEN {{advance}} IS NULL THEN NULL
            WHEN pg_advisory_unlock({{lock}}) THEN currval({{sequence_literal}}) END;
    EXCEPTION WHEN OTHERS OR query_canceled THEN
        PERFORM pg_advisory_unlock({{lock}});
        RAISE;
    END;
