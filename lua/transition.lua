#!lua flags=allow-oom
-- transition: moves a reservation one step along the legal path. It never
-- changes stock. Only compensate sets RELEASED, and only confirm leads from
-- REJECTED or RELEASE_PENDING to ORDER_CREATED.
--
-- KEYS  1 reservation  2 send_pending  3 reservation_expiry
-- ARGV  1 reservation_id  2 target  3 now_ms (0: Redis TIME)
--       4 next_retry_at_ms (SEND_UNKNOWN only)  5 message_id ('': not compared)
--       6 order_id ('': not compared)  7 error_code ('': none)
--       8 mq_position (optional; '': none; written on 0 only)
-- reply {code, current, target}, current being the status before the call
--   0 UPDATED  1 IDEMPOTENT  2 NOT_FOUND  3 ILLEGAL_TRANSITION  4 ID_CONFLICT
-- error WRONGDATA <key or ARGV[n]>, before any write

-- BEGIN helpers: `go generate` copies them from internal/helpers/helpers.lua
local function num(s)
  if s == '0' then return 0 elseif s == '1' then return 1 end
  local n = s and s:find('^[0-9]+$') and s + 0
  return n and n < 2^53 and n
end
local function exact(n) return n % 1e6 ~= 0 and n or ('%.0f'):format(n) end
local function wrong(what) return redis.error_reply('WRONGDATA ' .. what) end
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
local function inherit_expiry(key, hash)
  if redis.call('PEXPIRETIME', key) ~= -1 then return end
  local at, time = redis.call('PEXPIRETIME', hash), redis.call('TIME')
  if at > time[1] * 1000 + time[2] / 1000 then redis.call('PEXPIREAT', key, ('%.0f'):format(at)) end
end
-- END helpers

local call, try = redis.call, redis.pcall

if #KEYS ~= 3 or (#ARGV ~= 7 and #ARGV ~= 8) then return wrong('ARGV') end
local hash, pending, expiry = KEYS[1], KEYS[2], KEYS[3]
local rid, target, nowArg, retryArg, message, order, errorCode, position = unpack(ARGV)
local now, retry = num(nowArg), num(retryArg)
if rid == '' then return wrong('ARGV[1]') end
if not now then return wrong('ARGV[3]') end
if not retry and (target == 'SEND_UNKNOWN' or retryArg ~= '') then return wrong('ARGV[4]') end

-- Reading a key checks its type, at half the cost of TYPE.
local stored = try('HMGET', hash, 'reservation_id', 'status', 'message_id', 'order_id')
for i = 1, 3 do
  local read = i == 1 and stored or try('ZSCORE', KEYS[i], '')
  if read and read.err then return read.err:find('WRONGTYPE') and wrong(KEYS[i]) or error(read.err) end
end

local current = stored[2] or ''
if stored[1] ~= rid then return {call('EXISTS', hash) == 0 and 2 or 4, current, target} end
if current == target then
  if target == 'SEND_UNKNOWN' then
    -- Otherwise a message that keeps failing stays due and is retried in a hot loop.
    call('ZADD', pending, 'GT', exact(retry), rid)
    inherit_expiry(pending, hash)
  end
  return {1, current, target}
end
if not legal(current, target) then return {3, current, target} end
if differs(message, stored[3]) or differs(order, stored[4]) then return {4, current, target} end

now = exact(now == 0 and millis(call('TIME')) or now)
if message == stored[3] then message = '' end
call('HSET', hash, 'status', target, 'updated_at_ms', now, optional('message_id', message,
  optional('order_id', order, optional('error_code', errorCode, optional('mq_position', position or '')))))

if target == 'SEND_UNKNOWN' then
  call('ZADD', pending, exact(retry), rid)
  inherit_expiry(pending, hash)
else
  call('ZREM', pending, rid)
end
if target == 'ORDER_CREATED' then
  call('ZREM', expiry, rid)
elseif target == 'REJECTED' or target == 'RELEASE_PENDING' then
  -- Due at once, so that the compensator need not wait for the old expiry.
  call('ZADD', expiry, now, rid)
  inherit_expiry(expiry, hash)
end
return {0, current, target}
