-- Takes the number of reference fields, these fields, and names. Returns for each record its new id
-- and those fields. The new id is '' if the record has none, and nil if the record is gone.
local width = tonumber(argv[3])
local fields = { NEW_ID, unpack(argv, 4, 3 + width) }
local found, count = {}, 0
for i = 4 + width, #argv do
    local name = argv[i]
    local key = prefix .. name .. suffix
    local values = redis.pcall('HMGET', key, unpack(fields))
    if values.err then
        return string.find(values.err, 'WRONGTYPE') and refuse_type(key) or values
    end

    local new = values[1]
    if not new then
        values[1] = call('EXISTS', key) == 1 and ''
    elseif new ~= name and call('HGET', index, new) ~= name then
        return redis.error_reply('IDGEN the index ' .. index .. ' does not lead from the new id ' ..
            new .. ' to ' .. key .. '; if that record is a copy, delete its field ' .. NEW_ID ..
            ', and otherwise run `HSET ' .. index .. ' ' .. new .. ' ' .. name .. '`')
    end

    for j = 1, width + 1 do found[count + j] = values[j] end
    count = count + width + 1
end
return found
