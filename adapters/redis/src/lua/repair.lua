-- Takes a reference's two fields, and then for each write a name, the two ids that were read, and
-- the two to store. '' stands for no id. Returns the number of references that were still as read.
local old_field, new_field = argv[3], argv[4]
local count = 0

local function change(key, field, read, id)
    if id == read then return end
    if id == '' then call('HDEL', key, field) else call('HSET', key, field, id) end
end

for i = 5, #argv, 5 do
    local key = prefix .. argv[i] .. suffix
    local stored = call('HMGET', key, old_field, new_field)
    local old, new = stored[1] or '', stored[2] or ''
    if old == argv[i + 1] and new == argv[i + 2] and (stored[1] or stored[2]) then
        change(key, old_field, old, argv[i + 3])
        change(key, new_field, new, argv[i + 4])
        count = count + 1
    end
end
return count
