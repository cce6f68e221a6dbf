-- Converts between {{scheme}} ids and times in PostgreSQL 10 or later. Written by idgen.
-- Both functions are immutable, so they serve in an index and as the bounds of partitions.

-- The time at which the id's tick begins, or NULL for a UUID of another version. The days are added
-- apart, because an interval is multiplied in floating point.
CREATE OR REPLACE FUNCTION {{time}}(id uuid) RETURNS timestamptz
LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE
AS $idgen$
    SELECT (timestamp 'epoch' + micros / 86400000000 * interval '1 day'
        + micros % 86400000000 * interval '1 microsecond') AT TIME ZONE 'UTC'
    FROM (SELECT ('x' || left(encode(uuid_send(id), 'hex'), 12))::bit(48)::bigint
        * {{tick_micros}} + ({{epoch_micros}}) AS micros) AS unix
    WHERE get_byte(uuid_send(id), 6) >> 4 BETWEEN {{versions}}
$idgen$;

-- The least id whose time is not before `at`. The ids of a period are those with
-- id >= first(start) AND id < first(end). A time after the last tick, such as 'infinity', counts as that tick.
CREATE OR REPLACE FUNCTION {{first}}(at timestamptz) RETURNS uuid
LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE
AS $idgen$
    SELECT (lpad(to_hex(least(tick, {{tick_mask}})), 12, '0') || '{{least_hex}}')::uuid
    FROM (SELECT (least(greatest(extract(epoch FROM at AT TIME ZONE 'UTC') * 1000000, {{epoch_micros}}), 9e18)::bigint
        - ({{epoch_micros}}) + {{tick_micros}} - 1) / {{tick_micros}} AS tick) AS counted
$idgen$;
