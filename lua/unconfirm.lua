#!lua flags=allow-oom
-- unconfirm: turns an ORDER_CREATED reservation into RELEASE_PENDING, so that
-- compensate can give its unit back. PostgreSQL has lost its order. The caller
-- has a person's approval and a claim FENCED or REJECTED. No stock moves.
--
-- KEYS  1 stock  2 reservation  3 reservation_expiry
-- ARGV  1 reservation_id  2 now_ms (0: Redis TIME)
-- reply {code, status}, with the status after the call, '' for none
--   0 UNCONFIRMED  2 NOT_FOUND  3 NOT_CONFIRMED  4 ID_CONFLICT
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
local function inherit_expiry(key, hash)
  if redis.call('PEXPIRETIME', key) ~= -1 then return end
  local at, time = redis.call('PEXPIRETIME', hash), redis.call('TIME')
  if at > time[1] * 1000 + time[2] / 1000 then redis.call('PEXPIREAT', key, ('%.0f'):format(at)) end
end
-- END helpers

if #KEYS ~= 3 or #ARGV ~= 2 then return wrong('ARGV') end
local rid, now = ARGV[1], num(ARGV[2])
if rid == '' then return wrong('ARGV[1]') end
if not now then return wrong('ARGV[2]') end
local bad = mistyped{'hash', 'hash', 'zset'}
if bad then return wrong(bad) end

if redis.call('EXISTS', KEYS[2]) == 0 then return {2, ''} end
local r = redis.call('HMGET', KEYS[2], 'reservation_id', 'status', 'released_at_ms')
local status = r[2] or ''
if r[1] ~= rid then return {4, status} end
if status ~= 'ORDER_CREATED' then return {3, status} end
local stock = redis.call('HMGET', KEYS[1], 'reserved', 'returned_after_release')
local earlier = num(stock[2] or '0')
if not (num(stock[1]) and earlier) then return wrong(KEYS[1]) end

if now == 0 then now = millis(redis.call('TIME')) end
redis.call('HSET', KEYS[2], 'status', 'RELEASE_PENDING', 'order_id', '', 'updated_at_ms', text(now))
-- Due at once, so that the compensator finishes the release if the caller dies.
redis.call('ZADD', KEYS[3], text(now), rid)
inherit_expiry(KEYS[3], KEYS[2])
-- If an operator restored it after a release, its hash accounted for one of released_total.
if r[3] and r[3] ~= '' then redis.call('HSET', KEYS[1], 'returned_after_release', text(earlier + 1)) end
return {0, 'RELEASE_PENDING'}
