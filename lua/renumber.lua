#!lua flags=allow-oom
-- renumber: replaces a reservation's order_id, if it is still what the caller
-- saw. updated_at_ms stays, because it would count as a send attempt.
-- The number of an order that is lost moves to reconciler/lost_order_id, where
-- operators see it and buyers do not.
--
-- KEYS  1 reservation
-- ARGV  1 reservation_id  2 order_id seen ('': none)  3 order_id ('': it is lost)
-- reply {code, status}
--   0 RENUMBERED  1 ALREADY_RENUMBERED  2 NOT_FOUND
--   3 ORDER_CHANGED: the hash has neither of the two  4 ID_CONFLICT
-- error WRONGDATA <key or ARGV[n]>, before any write

-- BEGIN helpers: `go generate` copies them from internal/helpers/helpers.lua
local function wrong(what) return redis.error_reply('WRONGDATA ' .. what) end
-- END helpers

if #KEYS ~= 1 or #ARGV ~= 3 then return wrong('ARGV') end
local rid, seen, order = ARGV[1], ARGV[2], ARGV[3]
if rid == '' then return wrong('ARGV[1]') end
if order == '' and seen == '' then return wrong('ARGV[3]') end
local t = redis.call('TYPE', KEYS[1]).ok
if t == 'none' then return {2, ''} end
if t ~= 'hash' then return wrong(KEYS[1]) end

local r = redis.call('HMGET', KEYS[1], 'reservation_id', 'status', 'order_id')
local status = r[2] or ''
if r[1] ~= rid then return {4, status} end
if r[3] == order then return {1, status} end
if (r[3] or '') ~= seen then return {3, status} end
redis.call('HSET', KEYS[1], 'order_id', order)
if order == '' then redis.call('HSET', KEYS[1], 'reconciler/lost_order_id', seen) end
return {0, status}
