-- Inserts or changes one record for the app. After the named arguments come the fields to delete,
-- and then pairs of a field and its value.
local phase_key, phase, name, is_insert, deletions = unpack(argv, 3, 7)
local key = prefix .. name .. suffix
if (call('EXISTS', key) == 1) == (is_insert == '1') then return 0 end

-- The instance may have been frozen since it read its phase. If the record is lost, instances keep
-- writing until they are stale.
local record = call('GET', phase_key)
if record and not string.find(record, phase, 1, true) then return false end

-- Set first, because Redis removes a hash that has no fields.
for i = 8 + deletions, #argv, 2 do
    local field, value = argv[i], argv[i + 1]
    if field == NEW_ID and value ~= name then call('HSET', index, value, name) end
    call('HSET', key, field, value)
end
for i = 8, 7 + deletions do call('HDEL', key, argv[i]) end
return 1
