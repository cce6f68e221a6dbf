-- Takes pairs of `is_new` and an id. Returns each record's name and new id, or two nils.
local found = {}
for i = 3, #argv, 2 do
    local name, new, wrong_key = locate(argv[i], argv[i + 1])
    if wrong_key then return refuse_type(wrong_key) end
    found[i - 2], found[i - 1] = name or false, new or false
end
return found
