-- Generates UUIDv7 (RFC 9562) in PostgreSQL 13 or later. Written by idgen. No extension or special role
-- is needed. PostgreSQL 18 has uuidv7() built in.
--
-- The function takes a random UUID, and replaces its first 64 bits: 48 with the milliseconds since 1970,
-- 4 with the version, and 12 with the fraction of the millisecond (section 6.2, method 3). So ids sort
-- by their microsecond, unless the clock steps back. The 62 random bits keep them apart.
CREATE OR REPLACE FUNCTION {{function}}() RETURNS uuid
LANGUAGE sql VOLATILE PARALLEL SAFE
AS $idgen$
    SELECT encode(
        int8send(micros / 1000 * 65536 + 7 * 4096 + micros % 1000 * 4096 / 1000)
            || substring(uuid_send(gen_random_uuid()) FROM 9),
        'hex')::uuid
    FROM (SELECT (extract(epoch FROM clock_timestamp()) * 1000000)::bigint AS micros) AS now
$idgen$;
