--- Fails if the reference t has an id, but no row has both of its ids.
    IF EXISTS (SELECT FROM {{table}} AS t WHERE {{is_this_row}} AND (t.{{old}} IS NOT NULL OR t.{{new}} IS NOT NULL){{refers}}
        AND NOT EXISTS (SELECT FROM {{root}} AS r WHERE r.{{id}} = t.{{old}} AND r.{{id_new}} = t.{{new}})) THEN
    {{refuse}}
    END IF;
