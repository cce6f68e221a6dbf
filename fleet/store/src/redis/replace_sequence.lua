-- Replaces a sequence's record, unless the record or the server's identity has changed. The
-- identity changes whenever the server may have lost writes, such as after a restart.
--
-- Arguments:
-- - 1: the server's identity, as the client read it
-- - 2: the sequence's key
-- - 3: the new record
-- - 4: the old record, if there was one
if server ~= ARGV[1] or (redis.call('HGET', KEYS[1], ARGV[2]) or nil) ~= ARGV[4] then return {} end
redis.call('HSET', KEYS[1], ARGV[2], ARGV[3])
return { now }
