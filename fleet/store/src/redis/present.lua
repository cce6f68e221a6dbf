-- The server's time in microseconds. A Lua number is a double, which is precise enough for this
-- value. The scripts keep larger integers as text, so that they are not rounded.
local clock = redis.call('TIME')
local now = string.format('%.0f', clock[1] * 1000000 + clock[2])

-- The server's identity, which changes whenever writes may have been lost. A restart changes
-- `run_id`, and the promotion of a replica changes `master_replid`.
local server = string.match(redis.call('INFO', 'server'), 'run_id:(%w+)')
    .. '-' .. string.match(redis.call('INFO', 'replication'), 'master_replid:(%w+)')

-- Returns whether the server still has every write that the client relies on. The client's `token`
-- names an incarnation: a period in which the server loses no write. That incarnation must still be
-- the recorded one, and the server's identity must not have changed since it was recorded.
local function is_present(token)
    local incarnation = redis.call('HGET', KEYS[1], 'incarnation')
    return incarnation
        and string.match(incarnation, '^%d+') == token
        and redis.call('HGET', KEYS[1], 'server') == server
end

