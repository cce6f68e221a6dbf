-- Creates or replaces a namespace's record, unless it has changed since the client read it.
--
-- Arguments:
-- - 1: the incarnation token that the client read, or '' if there was no record
-- - 2, 3, 4: the format, the scheme's description and the margins
-- - 5: the new token
-- - 6: the server's identity, as the client read it
-- - 7: when the incarnation was first seen, in microseconds, or 'never'
-- - 8: 'loss' if the server may have lost writes; that time must then not lie in the past
local known = redis.call('HGET', KEYS[1], 'incarnation')
if (known and string.match(known, '^%d+') or '') ~= ARGV[1] then return {} end
local seen = ARGV[7]
if ARGV[8] == 'loss' and (tonumber(seen) or 0) < tonumber(now) then seen = now end
redis.call('HSET', KEYS[1], 'format', ARGV[2], 'realm', ARGV[3], 'margins', ARGV[4],
    'incarnation', ARGV[5] .. ' ' .. seen, 'server', ARGV[6])
return { now }
