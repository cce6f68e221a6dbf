-- Deletes the record with one name, and its entry in the index.
local name = argv[3]
local key = prefix .. name .. suffix
local new = call('HGET', key, NEW_ID)
if new and call('HGET', index, new) == name then call('HDEL', index, new) end
return call('DEL', key)
