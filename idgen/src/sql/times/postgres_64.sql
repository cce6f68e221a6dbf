-- Converts between {{scheme}} ids and times in PostgreSQL 10 or later. Written by idgen.
-- Both functions are immutable, so they serve in an index and as the bounds of partitions.

-- The time at which the id's tick begins. The days are added apart, because an interval is
-- multiplied in floating point.
CREATE OR REPLACE FUNCTION {{time}}(id bigint) RETURNS timestamptz
LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE
AS $idgen$
    SELECT (timestamp 'epoch' + micros / 86400000000 * interval '1 day'
        + micros % 86400000000 * interval '1 microsecond') AT TIME ZONE 'UTC'
    FROM (SELECT (id >> {{shift}} & {{tick_mask}}) * {{tick_micros}} + ({{epoch_micros}}) AS micros) AS unix
$idgen$;

-- The least id whose time is not before `at`. The ids of a period are those with
-- id >= first(start) AND id < first(end). If no such id fits a bigint, as for 'infinity', the result is
-- the greatest bigint.
CREATE OR REPLACE FUNCTION {{first}}(at timestamptz) RETURNS bigint
LANGUAGE sql IMMUTABLE PARALLEL SAFE
AS $idgen$
    SELECT CASE WHEN at IS NOT NULL THEN least(9223372036854775807, div(
        least(greatest(extract(epoch FROM at AT TIME ZONE 'UTC') * 1000000, {{epoch_micros}}), 9e18)::bigint::numeric
            - ({{epoch_micros}}) + {{tick_micros}} - 1, {{tick_micros}}) * {{weight}} + {{least}})::bigint
    END
$idgen$;
