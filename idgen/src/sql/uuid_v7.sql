-- Generates UUIDv7 (RFC 9562) in PostgreSQL 13 or later. Written by idgen. No extension or special role
-- is needed. PostgreSQL 18 has uuidv7() built in.
--
-- The function takes a random UUID, and replaces its first 64 bits: 48 with the milliseconds since 1970,
-- 4 with the version, and 12 with the fraction of the millisecond (section 6.2, method 3). So ids sort
-- by their microsecond, unless the clock steps back. The 62 random bits keep them apart.
--
-- Microseconds * 512 / 125 is the time in 4096ths of a millisecond, which has 15 hexadecimal digits. The
-- version goes before the last three. The body is one expression without a subquery, so that PostgreSQL
-- can inline it. It reads the clock once, so that the millisecond and its fraction belong together.
CREATE OR REPLACE FUNCTION {{function}}() RETURNS uuid
LANGUAGE sql VOLATILE PARALLEL SAFE
AS $idgen$
    SELECT {{expression}}
$idgen$;
