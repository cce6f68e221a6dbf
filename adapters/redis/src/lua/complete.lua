-- Takes pairs of a name and a new id. Gives that id to each record that exists and has none, and
-- returns their number.
local count = 0
for i = 3, #argv, 2 do
    local name, new = argv[i], argv[i + 1]
    local key = prefix .. name .. suffix
    if call('EXISTS', key) == 1 and call('HSETNX', key, NEW_ID, new) == 1 then
        call('HSET', index, new, name)
        count = count + 1
    end
end
return count
