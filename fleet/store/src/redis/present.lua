-- The server's time in microseconds. A Lua number is a double, which is precise enough for this
-- value. The scripts keep larger integers as text, so that they are not rounded.
local clock = redis.call('TIME')
local now = string.format('%.0f', clock[1] * 1000000 + clock[2])

-- The server's identity, which changes whenever writes may have been lost. A restart changes
-- `run_id`, and the promotion of a replica changes `master_replid`. Azure hides the second.
local run = string.match(redis.call('INFO', 'server'), 'run_id:(%w+)') .. '-'
local replication = redis.call('INFO', 'replication')
local server = run .. (string.match(replication, 'master_replid:(%w+)') or '')

-- Returns `recorded`, an identity from a record, if the server has lost no write since it had that
-- identity. Otherwise returns the present identity.
--
-- A primary also changes `master_replid` when it gets its first replica, such as `redis-cli --rdb`,
-- and an hour after the last one has left. Within one run, it loses writes only by loading another
-- server's data as a replica. That leaves two traces, and the server can forget either: the bytes
-- that it has received, and the `master_replid2` of its promotion. Redis 6 counts no such bytes.
local function identity_since(recorded)
    local has_lost_nothing = recorded and recorded ~= server
        and string.sub(recorded, 1, #run) == run
        and string.find(replication, 'role:master')
        and string.find(replication, 'master_replid2:0+%s')
        and string.find(redis.call('INFO', 'stats'), 'total_net_repl_input_bytes:0%s')
    return has_lost_nothing and recorded or server
end

-- Returns whether the server still has every write that the client relies on. The client's `token`
-- names an incarnation: a period in which the server loses no write. That incarnation must still be
-- the recorded one, and the server must have lost no write since it was recorded.
local function is_present(token)
    local incarnation, recorded = unpack(redis.call('HMGET', KEYS[1], 'incarnation', 'server'))
    return incarnation
        and string.match(incarnation, '^%d+') == token
        and identity_since(recorded) == recorded
end

