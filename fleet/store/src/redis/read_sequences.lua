-- Returns four values for each sequence: its key, its record ('' if missing), the server's identity
-- since that record, and 'replica' if the server continues the replication of an earlier primary.
--
-- Arguments:
-- - 1 onwards (optional): the keys of the only sequences to read
local records = ARGV[1] and {} or redis.call('HGETALL', KEYS[1])
for _, key in ipairs(ARGV) do
    records[#records + 1] = key
    records[#records + 1] = redis.call('HGET', KEYS[1], key) or ''
end
local past = string.find(replication, 'master_replid2:0*[1-9a-f]') and 'replica' or ''
local answer, identities = {}, {}
for i = 1, #records, 2 do
    local recorded = string.match(records[i + 1], '"incarnation":"([%w-]+)"') or server
    identities[recorded] = identities[recorded] or identity_since(recorded)
    answer[#answer + 1] = records[i]
    answer[#answer + 1] = records[i + 1]
    answer[#answer + 1] = identities[recorded]
    answer[#answer + 1] = past
end
return answer
