-- Returns the name and the fields of the record with one id, or nil.
local name, _, wrong_key = locate(argv[3], argv[4])
if wrong_key then return refuse_type(wrong_key) end
return name and { name, call('HGETALL', prefix .. name .. suffix) }
