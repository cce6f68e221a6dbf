--- Fills in whichever id the reference t lacks, from the referenced row r. The setting tells the app's
--- triggers to skip these updates.
    PERFORM set_config('{{setting}}', pg_trigger_depth()::text, true);
    UPDATE {{table}} AS t SET {{new}} = r.{{id_new}} FROM {{root}} AS r
        WHERE {{is_this_row}} AND {{lacks_new}} AND r.{{id}} = t.{{old}} AND r.{{id_new}} IS NOT NULL;
    PERFORM set_config('{{setting}}', pg_trigger_depth()::text, true);
    UPDATE {{table}} AS t SET {{old}} = r.{{id}} FROM {{root}} AS r
        WHERE {{is_this_row}} AND {{lacks_old}} AND r.{{id_new}} = t.{{new}};
    PERFORM set_config('{{setting}}', '', true);
