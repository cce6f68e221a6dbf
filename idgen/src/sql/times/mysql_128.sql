-- Converts between {{scheme}} ids and times in MariaDB and MySQL. Written by idgen. All times are in UTC.
-- With a binary log, the user needs SUPER, or the server log_bin_trust_function_creators.

-- The time at which the id's tick begins, or NULL for a UUID of another version. The id has 16 bytes.
-- For a UUID as text, pass UNHEX(REPLACE(id, '-', '')).
DROP FUNCTION IF EXISTS {{time}};
CREATE FUNCTION {{time}}(id VARBINARY(255)) RETURNS DATETIME(6)
DETERMINISTIC NO SQL SQL SECURITY INVOKER
RETURN IF(LENGTH(id) = 16 AND ASCII(SUBSTRING(id, 7)) >> 4 BETWEEN {{versions}},
    TIMESTAMP '1970-01-01 00:00:00'
        + INTERVAL CAST(CONV(HEX(LEFT(id, 6)), 16, 10) AS SIGNED) * {{tick_micros}} + ({{epoch_micros}}) MICROSECOND,
    NULL);

-- The least id whose time is not before `utc`. The ids of a period are those with
-- id >= first(start) AND id < first(end).
DROP FUNCTION IF EXISTS {{first}};
CREATE FUNCTION {{first}}(utc DATETIME(6)) RETURNS BINARY(16)
DETERMINISTIC NO SQL SQL SECURITY INVOKER
RETURN UNHEX(CONCAT(LPAD(HEX(LEAST({{tick_mask}},
    (GREATEST(TIMESTAMPDIFF(MICROSECOND, '1970-01-01', utc) - ({{epoch_micros}}), 0) + {{tick_micros}} - 1)
        DIV {{tick_micros}})), 12, '0'), '{{least_hex}}'));
