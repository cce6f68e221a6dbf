-- Converts between {{scheme}} ids and times in MariaDB and MySQL. Written by idgen. All times are in UTC.
-- With a binary log, the user needs SUPER, or the server log_bin_trust_function_creators.

-- The time at which the id's tick begins.
DROP FUNCTION IF EXISTS {{time}};
CREATE FUNCTION {{time}}(id BIGINT) RETURNS DATETIME(6)
DETERMINISTIC NO SQL SQL SECURITY INVOKER
RETURN TIMESTAMP '1970-01-01 00:00:00'
    + INTERVAL CAST(id >> {{shift}} & {{tick_mask}} AS SIGNED) * {{tick_micros}} + ({{epoch_micros}}) MICROSECOND;

-- The least id whose time is not before `utc`. The ids of a period are those with
-- id >= first(start) AND id < first(end). If no such id fits a BIGINT, the result is the greatest BIGINT.
DROP FUNCTION IF EXISTS {{first}};
CREATE FUNCTION {{first}}(utc DATETIME(6)) RETURNS BIGINT
DETERMINISTIC NO SQL SQL SECURITY INVOKER
RETURN LEAST(9223372036854775807, CAST(
    (GREATEST(TIMESTAMPDIFF(MICROSECOND, '1970-01-01', utc) - ({{epoch_micros}}), 0) + {{tick_micros}} - 1)
        DIV {{tick_micros}} AS DECIMAL(40)) * {{weight}} + {{least}});
