#!lua flags=allow-oom
-- finish: takes a group of reservations along one path to ORDER_CREATED or
-- RELEASED. For a release the caller holds a claim FENCED or REJECTED for each.
--
-- A reservation is finished only if transition and compensate would reply 0 at
-- every step, and it ends exactly as they would leave it. Any other is not
-- touched. The caller hands it to those two scripts, which say what is wrong.
--
-- KEYS  1 send_pending  2 reservation_expiry, and for a release 3 stock  4 soldout;
--       then for each: its reservation, and for a release its user marker
-- ARGV  1 the path: statuses, separated by spaces  2 now_ms (0: Redis TIME);
--       then for each of at most 16: its reservation_id, and its order_id or
--       release_reason ('': none)
-- reply for each reservation: 1 finished, 0 not touched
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
local function legal(from, to)
  local unsent = from == 'RESERVED' or from == 'SEND_UNKNOWN'
  return to == 'SEND_UNKNOWN' and from == 'RESERVED'
    or to == 'ENQUEUED' and unsent
    or (to == 'ORDER_CREATED' or to == 'REJECTED') and from == 'ENQUEUED'
    or to == 'RELEASE_PENDING' and (unsent or from == 'ENQUEUED' or from == 'REJECTED')
end
local function differs(given, stored) return given ~= '' and stored and stored ~= '' and stored ~= given end
local function optional(name, value, ...)
  if value == '' then return ... end
  return name, value, ...
end
local function marker_of(key, user) return user and user ~= '' and key:sub(-#user - 5) == 'user:' .. user end
-- END helpers

local call, try = redis.call, redis.pcall

local function may_step(from, to)
  return to == 'RELEASED' and (from == 'REJECTED' or from == 'RELEASE_PENDING') or legal(from, to)
end

-- 1. Arguments.
local count = #ARGV / 2 - 1
if count < 1 or count > 16 or count % 1 ~= 0 then return wrong('ARGV') end
local first, last
for status in ARGV[1]:gmatch('%S+') do
  if status == 'SEND_UNKNOWN' or last and not may_step(last, status) then return wrong('ARGV[1]') end
  first, last = first or status, status
end
local releasing, now = last == 'RELEASED', num(ARGV[2])
if not releasing and last ~= 'ORDER_CREATED' then return wrong('ARGV[1]') end
if not now then return wrong('ARGV[2]') end
if #KEYS ~= (releasing and 4 + 2 * count or 2 + count) then return wrong('ARGV') end
now = text(now == 0 and millis(call('TIME')) or now)

-- 2. The keys that the group shares.
local bad = mistyped(releasing and {'zset', 'zset', 'hash', 'string'} or {'zset', 'zset'})
if bad then return wrong(bad) end
local initial, available, reserved, released
if releasing then
  local stock = call('HMGET', KEYS[3], 'initial', 'available', 'reserved', 'released_total')
  initial, available, reserved, released = num(stock[1]), num(stock[2]), num(stock[3]), num(stock[4] or '0')
  if not (initial and available and reserved and released) or initial ~= available + reserved
      or reserved < count or released + count >= 2^53 then
    return wrong(KEYS[3])
  end
  -- An index without an expiry is left to transition, which gives it one.
  if call('PEXPIRETIME', KEYS[2]) == -1 then return wrong(KEYS[2]) end
end

-- 3. Each reservation. A key of another type reads as an error, which has no reservation_id.
local reply, finished, obsolete = {}, {}, {}

local function order(rid, orderID, hash)
  local stored = try('HMGET', hash, 'reservation_id', 'status', 'order_id')
  if stored[1] ~= rid or not may_step(stored[2], first) or differs(orderID, stored[3]) then return false end
  call('HSET', hash, 'status', last, 'updated_at_ms', now, optional('order_id', orderID))
  return true
end

local function release(rid, reason, hash, markerKey)
  local stored = try('HMGET', hash, 'reservation_id', 'status', 'user_id')
  if stored[1] ~= rid or not may_step(stored[2], first) or not marker_of(markerKey, stored[3]) then return false end
  local marker = try('GET', markerKey)
  if type(marker) == 'table' then return false end
  call('HSET', hash, 'status', last, 'released_at_ms', now, 'updated_at_ms', now, optional('release_reason', reason))
  if marker == rid then obsolete[#obsolete + 1] = markerKey end
  return true
end

for i = 1, count do
  local rid, detail, done = ARGV[2 * i + 1], ARGV[2 * i + 2], false
  if rid ~= '' and releasing then
    done = release(rid, detail, KEYS[2 * i + 3], KEYS[2 * i + 4])
  elseif rid ~= '' then
    done = order(rid, detail, KEYS[i + 2])
  end
  reply[i] = done and 1 or 0
  if done then finished[#finished + 1] = rid end
end
if #finished == 0 then return reply end

-- 4. The shared keys, once for all.
if releasing then
  call('HSET', KEYS[3], 'available', text(available + #finished), 'reserved', text(reserved - #finished),
    'released_total', text(released + #finished))
  call('DEL', KEYS[4], unpack(obsolete))
end
call('ZREM', KEYS[1], unpack(finished))
call('ZREM', KEYS[2], unpack(finished))
return reply
