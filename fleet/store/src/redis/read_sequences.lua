-- Returns the entries of some sequences.
--
-- Arguments:
-- - 1 onwards: their keys
local records = {}
for _, key in ipairs(ARGV) do
    records[#records + 1] = key
    records[#records + 1] = redis.call('HGET', KEYS[1], key) or ''
end
return with_entries({}, records)
