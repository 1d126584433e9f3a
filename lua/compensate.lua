#!lua flags=allow-oom
-- compensate: gives back the unit of a REJECTED or RELEASE_PENDING reservation,
-- once. The caller holds a claim FENCED or REJECTED for it. A missing
-- reservation never adds stock.
--
-- KEYS  1 stock  2 user marker  3 reservation  4 send_pending
--       5 reservation_expiry  6 soldout
-- ARGV  1 reservation_id  2 release_reason  3 now_ms (0: Redis TIME)
-- reply {code, available, marker_deleted, status}; available and status are
--       those after the call, '' where there are none
--   0 RELEASED  1 ALREADY_RELEASED  2 RESERVATION_NOT_FOUND
--   3 NOT_COMPENSATABLE
--   4 INVARIANT_VIOLATION: also wrong data in any key, and wrong arguments
--   5 RESERVATION_ID_CONFLICT: also when KEYS[2] is not the marker of the
--     reservation's own user

-- BEGIN helpers: `go generate` copies them from internal/helpers/helpers.lua
local function num(s)
  if s == '0' then return 0 elseif s == '1' then return 1 end
  local n = s and s:find('^[0-9]+$') and s + 0
  return n and n < 2^53 and n
end
local function exact(n) return n % 1e6 ~= 0 and n or ('%.0f'):format(n) end
local function millis(time)
  local ms = time[2] / 1000
  return time[1] * 1000 + (ms - ms % 1)
end
local function optional(name, value, ...)
  if value == '' then return ... end
  return name, value, ...
end
local function marker_of(key, user) return user and user ~= '' and key:sub(-#user - 5) == 'user:' .. user end
-- END helpers

local call = redis.call

if #KEYS ~= 6 or #ARGV ~= 3 then return {4, '', 0, ''} end
local stockKey, markerKey, hash, pending, expiry, soldoutKey = unpack(KEYS)
local rid, reason, now = ARGV[1], ARGV[2], num(ARGV[3])
if rid == '' or not now then return {4, '', 0, ''} end

-- Reading a key checks its type, at half the cost of TYPE.
local ok, stock, marker, stored, inPending, inExpiry, soldout = pcall(function()
  return call('HMGET', KEYS[1], 'initial', 'available', 'reserved', 'released_total'),
    call('GET', KEYS[2]),
    call('HMGET', KEYS[3], 'reservation_id', 'status', 'user_id'),
    call('ZCARD', KEYS[4]),
    call('ZCARD', KEYS[5]),
    call('GET', KEYS[6])
end)
if not ok then
  local failure = stock
  return failure:find('WRONGTYPE') and {4, '', 0, ''} or error(failure)
end

local initial, available, reserved = num(stock[1]), num(stock[2]), num(stock[3])
local released = num(stock[4] or '0') -- the first release creates the field
local shown, status = available or '', stored[2] or ''
if stored[1] ~= rid then return {call('EXISTS', hash) == 0 and 2 or 5, shown, 0, status} end
if not marker_of(markerKey, stored[3]) then return {5, shown, 0, status} end
if status == 'RELEASED' then return {1, shown, 0, status} end
if status ~= 'REJECTED' and status ~= 'RELEASE_PENDING' then return {3, shown, 0, status} end
if not (initial and available and reserved and released) or initial ~= available + reserved
    or reserved < 1 or released + 1 >= 2^53 then
  return {4, shown, 0, status}
end

now = exact(now == 0 and millis(call('TIME')) or now)
call('HSET', hash, 'status', 'RELEASED', 'released_at_ms', now, 'updated_at_ms', now, optional('release_reason', reason))
call('HSET', stockKey, 'available', exact(available + 1), 'reserved', exact(reserved - 1),
  'released_total', exact(released + 1))
local deleted = marker == rid and call('DEL', markerKey) or 0
if inPending > 0 then call('ZREM', pending, rid) end
if inExpiry > 0 then call('ZREM', expiry, rid) end
if soldout then call('DEL', soldoutKey) end
return {0, available + 1, deleted, 'RELEASED'}
