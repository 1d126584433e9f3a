#!lua flags=allow-oom
-- return: gives back the unit of a cancelled order and deletes its reservation.
-- The caller has read the hash first and PostgreSQL second, and has seen that
-- the order is cancelled and the shop has its stock back.
--
-- Nothing is left that restore.lua would take for a deducted unit: no index
-- member, no marker, no accepting request result. So an order that becomes
-- active again takes a unit again.
--
-- KEYS  1 stock  2 request shard  3 user marker  4 reservation  5 send_pending
--       6 reservation_expiry  7 soldout
-- ARGV  1 reservation_id  2 updated_at_ms of the hash, as seen (0: it has none)
-- reply {code, available, marker_deleted, status}; available and status are
--       those after the call, '' where there are none
--   0 RETURNED  2 NOT_FOUND  3 NOT_RETURNABLE: the status is not ORDER_CREATED
--   4 INVARIANT  5 ID_CONFLICT: also when KEYS[2] or KEYS[3] belongs to another
--     request or user
--   6 CHANGED: the hash was written after it was seen
-- error WRONGDATA <key or ARGV[n]>, before any write

-- BEGIN helpers: `go generate` copies them from internal/helpers/helpers.lua
local function num(s)
  if s == '0' then return 0 elseif s == '1' then return 1 end
  local n = s and s:find('^[0-9]+$') and s + 0
  return n and n < 2^53 and n
end
local function text(n) return string.format('%.0f', n) end
local function wrong(what) return redis.error_reply('WRONGDATA ' .. what) end
local function mistyped(types)
  for i = 1, #types do
    local t = redis.call('TYPE', KEYS[i]).ok
    if t ~= 'none' and t ~= types[i] then return KEYS[i] end
  end
end
-- END helpers

if #KEYS ~= 7 or #ARGV ~= 2 then return wrong('ARGV') end
local rid, seen = ARGV[1], num(ARGV[2])
if rid == '' then return wrong('ARGV[1]') end
if not seen then return wrong('ARGV[2]') end
local bad = mistyped{'hash', 'hash', 'string', 'hash', 'zset', 'zset', 'string'}
if bad then return wrong(bad) end

local stock = redis.call('HMGET', KEYS[1], 'initial', 'available', 'reserved', 'returned_total', 'returned_after_release')
local initial, available, reserved = num(stock[1]), num(stock[2]), num(stock[3])
local shown = available or ''
if redis.call('EXISTS', KEYS[4]) == 0 then return {2, shown, 0, ''} end
local r = redis.call('HMGET', KEYS[4], 'reservation_id', 'status', 'user_id', 'request_id', 'updated_at_ms', 'released_at_ms')
local status, user, request = r[2] or '', r[3] or '', r[4] or ''
if r[1] ~= rid or user == '' or request == '' then return {5, shown, 0, status} end

-- A request's shard is FNV-1a modulo 256, so only the lowest byte matters.
local shard = 0xC5
for i = 1, #request do shard = bit.bxor(shard, request:byte(i)) * 0x93 % 256 end
local function ends(s, suffix) return s:sub(-#suffix) == suffix end
if not ends(KEYS[2], string.format('}:req:%03d', shard)) or not ends(KEYS[3], '}:user:' .. user) then
  return {5, shown, 0, status}
end
if status ~= 'ORDER_CREATED' then return {3, shown, 0, status} end
local returned, afterRelease = num(stock[4] or '0'), num(stock[5] or '0')
if not (initial and available and reserved and returned and afterRelease)
    or initial ~= available + reserved or reserved < 1 then
  return {4, shown, 0, status}
end
-- This check is the last, so that a call with a wrong time tries all the others.
if (num(r[5]) or 0) ~= seen then return {6, shown, 0, status} end

-- Another user may have taken over a lost request id. That result stays.
local kept = redis.call('HGET', KEYS[2], request)
if not kept or ends(kept, '|' .. user) or kept:match('^%d+|([^|]*)') == rid then
  redis.call('HSET', KEYS[2], request, '10|' .. rid .. '|-1|ORDER_CANCELLED|' .. user)
  local at = redis.call('PEXPIRETIME', KEYS[4])
  if at > 0 then redis.call('PEXPIREAT', KEYS[2], text(at), 'NX') end
end
local deleted = 0
if redis.call('GET', KEYS[3]) == rid then deleted = redis.call('DEL', KEYS[3]) end
redis.call('DEL', KEYS[4], KEYS[7])
redis.call('ZREM', KEYS[5], rid)
redis.call('ZREM', KEYS[6], rid)
redis.call('HSET', KEYS[1], 'available', text(available + 1), 'reserved', text(reserved - 1),
  'returned_total', text(returned + 1))
-- If an operator restored it after a release, its hash accounted for one of released_total.
if r[6] and r[6] ~= '' then redis.call('HSET', KEYS[1], 'returned_after_release', text(afterRelease + 1)) end
return {0, available + 1, deleted, ''}
