-- Returns the server's identity, followed by the record of the sequence in ARGV[1]. Without that
-- argument, the identity is followed by the key and record of every sequence.
if ARGV[1] then return { server, redis.call('HGET', KEYS[1], ARGV[1]) or nil } end
local answer = redis.call('HGETALL', KEYS[1])
table.insert(answer, 1, server)
return answer
