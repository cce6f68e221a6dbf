-- Returns the next cursor, the server's identity, and the entries of one page of sequences. If the
-- user may not run HSCAN, that page has all sequences.
--
-- Arguments:
-- - 1: the cursor
-- - 2: the page size

-- Ask first, because each denied command is logged as a security event. Redis 6 cannot be asked.
local can_ask, is_allowed = pcall(function() return redis.acl_check_cmd('HSCAN', KEYS[1], '0') end)
if is_allowed or not can_ask then
    local page = redis.pcall('HSCAN', KEYS[1], ARGV[1], 'COUNT', ARGV[2])
    if not page.err then return with_entries({ page[1], server }, page[2]) end
end
return with_entries({ '0', server }, redis.call('HGETALL', KEYS[1]))
