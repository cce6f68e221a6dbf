-- A promotion sets `master_replid2`. So does the start of a primary from a snapshot, since Redis 7.
-- But that primary has received no bytes, and its backlog has none from before the new id.
local function was_promoted()
    if not string.find(replication, 'master_replid2:0*[1-9a-f]') then return false end
    local function number(name) return tonumber(string.match(replication, name .. ':(%d+)')) or 0 end
    return number('repl_backlog_active') == 0
        or number('repl_backlog_first_byte_offset') < number('second_repl_offset')
        or not string.find(redis.call('INFO', 'stats'), 'total_net_repl_input_bytes:0%s')
end

-- `records` lists keys and records in turn. Appends four values for each to `answer`: its key, its
-- record ('' if missing), the server's identity since that record, and 'replica' if the server was
-- promoted from a replica.
local function with_entries(answer, records)
    local past = was_promoted() and 'replica' or ''
    local identities = {}
    for i = 1, #records, 2 do
        local recorded = string.match(records[i + 1], '"incarnation":"([%w-]+)"') or server
        identities[recorded] = identities[recorded] or identity_since(recorded)
        answer[#answer + 1] = records[i]
        answer[#answer + 1] = records[i + 1]
        answer[#answer + 1] = identities[recorded]
        answer[#answer + 1] = past
    end
    return answer
end

