-- Updates a block's record for a renewal, a heartbeat or a release.
--
-- Arguments:
-- - 1: the incarnation token that the client last read. This token changes whenever the server may
--   have lost writes.
-- - 2: the block's field in the hash
-- - 3: the stamp and high-water mark that the record must still have, as 'stamp mark'. The stamp
--   identifies the holder and its latest window.
-- - 4: the new stamp and high-water mark, in the same form
-- - 5: the earliest server time at which the write is allowed, in microseconds
if not is_present(ARGV[1]) or tonumber(now) < tonumber(ARGV[5]) then return {} end
local record = redis.call('HGET', KEYS[1], ARGV[2])
if not record then return {} end
local read, term, holder = string.match(record, '^(%d+ %d+) (%d+) %-?%d+ (.*)$')
if read ~= ARGV[3] then return {} end
redis.call('HSET', KEYS[1], ARGV[2], ARGV[4] .. ' ' .. term .. ' ' .. now .. ' ' .. holder)
return { now }
