#!lua flags=allow-oom
-- confirm: turns a REJECTED or RELEASE_PENDING reservation into ORDER_CREATED,
-- because its order exists. No stock moves.
--
-- KEYS  1 reservation  2 send_pending  3 reservation_expiry
-- ARGV  1 reservation_id  2 order_id ('': unknown)  3 now_ms (0: Redis TIME)
-- reply {code, status}, with the status after the call
--   0 CONFIRMED  1 ALREADY_CONFIRMED  2 NOT_FOUND  3 NOT_CONFIRMABLE
--   4 ID_CONFLICT: another reservation_id, or another order_id is stored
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
local function millis(time)
  local ms = time[2] / 1000
  return time[1] * 1000 + (ms - ms % 1)
end
-- END helpers

if #KEYS ~= 3 or #ARGV ~= 3 then return wrong('ARGV') end
local rid, order, now = ARGV[1], ARGV[2], num(ARGV[3])
if rid == '' then return wrong('ARGV[1]') end
if not now then return wrong('ARGV[3]') end
local bad = mistyped{'hash', 'zset', 'zset'}
if bad then return wrong(bad) end

if redis.call('EXISTS', KEYS[1]) == 0 then return {2, ''} end
local r = redis.call('HMGET', KEYS[1], 'reservation_id', 'status', 'order_id')
local status = r[2] or ''
if r[1] ~= rid then return {4, status} end
local conflict = order ~= '' and r[3] and r[3] ~= '' and r[3] ~= order
if status == 'ORDER_CREATED' then return {conflict and 4 or 1, status} end
if status ~= 'REJECTED' and status ~= 'RELEASE_PENDING' then return {3, status} end
if conflict then return {4, status} end

if now == 0 then now = millis(redis.call('TIME')) end
redis.call('HSET', KEYS[1], 'status', 'ORDER_CREATED', 'updated_at_ms', text(now))
if order ~= '' then redis.call('HSET', KEYS[1], 'order_id', order) end
redis.call('ZREM', KEYS[2], rid)
redis.call('ZREM', KEYS[3], rid)
return {0, 'ORDER_CREATED'}
