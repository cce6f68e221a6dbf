--- The body of the function that guards a view with its owner's rights. Its argument is the view's
--- table.
BEGIN
    IF pg_catalog.row_security_active($1) THEN
        RAISE insufficient_privilege USING MESSAGE =
            pg_catalog.format('%s has row security that its view lacks: run `idgen migrate views`', $1);
    END IF;
    RETURN true;
END
