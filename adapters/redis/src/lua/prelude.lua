-- Every script works on one kind of record. Its own arguments begin at ARGV[3].
local call, argv = redis.call, ARGV
local index, prefix, suffix = KEYS[1], ARGV[1], ARGV[2]
local NEW_ID = 'idgen:id'

-- Returns the name of the record that has an id, and its new id or false. Returns nothing if there
-- is no such record, and a third value, the key, if it is not a hash. `is_new` is '0' or '1'.
local function locate(is_new, id)
    -- A record from `contracted` has its new id in its key, and needs no entry in the index.
    local name = is_new == '1' and call('HGET', index, id) or id
    local key = prefix .. name .. suffix
    local new = redis.pcall('HGET', key, NEW_ID)

    if type(new) == 'table' then
        if not string.find(new.err, 'WRONGTYPE') then error(new) end
        if is_new == '0' then return nil, nil, key end
    elseif is_new == '1' then
        -- An entry of the index outlives a record that has expired.
        if new == id then return name, new end
    elseif new or call('EXISTS', key) == 1 then
        return name, new
    end
end

local function refuse_type(key)
    return redis.error_reply('IDGEN ' .. key .. ' is a ' .. call('TYPE', key).ok ..
        ', but records must be hashes; convert it, or use a key pattern that does not match it')
end

