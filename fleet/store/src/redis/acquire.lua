-- Takes a block of node ids, unless an overlapping record has changed since the client read it.
--
-- Arguments:
-- - 1: the incarnation token that the client read; it is invalid if the server may have lost writes
--   since then
-- - 2, 3: the first and last node id of the block
-- - 4: the block's field in the hash
-- - 5: the new 'stamp mark term'
-- - 6: the holder
-- - 7 onwards: for each overlapping record, its field and the 'stamp mark' that the client read
if not is_present(ARGV[1]) then return {} end
local first, last = tonumber(ARGV[2]), tonumber(ARGV[3])

local read, count = {}, 0
for i = 7, #ARGV, 2 do
    read[ARGV[i]] = ARGV[i + 1]
    count = count + 1
end

local overlapping = {}
local all = redis.call('HGETALL', KEYS[1])
for i = 1, #all, 2 do
    local begins, ends = string.match(all[i], '^node (%d+) %d+ (%d+)$')
    if begins and tonumber(begins) <= last and tonumber(ends) >= first then
        if string.match(all[i + 1], '^%d+ %d+') ~= read[all[i]] then return {} end
        overlapping[all[i]] = all[i + 1]
        count = count - 1
    end
end
if count ~= 0 then return {} end

-- Remove the holders of overlapping blocks, larger or smaller, but keep their high-water marks.
for field, record in pairs(overlapping) do
    redis.call('HSET', KEYS[1], field, (string.gsub(record, '^%d+', '0')))
end
redis.call('HSET', KEYS[1], ARGV[4], ARGV[5] .. ' ' .. now .. ' ' .. ARGV[6])
return { now }
