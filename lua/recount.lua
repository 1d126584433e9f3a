#!lua flags=allow-oom
-- recount: replaces a scope's stock with numbers that a person has approved. The
-- scope must not be selling, and the stock must still be what the person saw. It
-- is compared as text, because a broken field may not be a number.
--
-- KEYS  1 meta  2 stock  3 soldout
-- ARGV  1 initial  2 available  3 reserved  4 released_total, as seen; '' for
--       a field that is not there
--       5 initial  6 available  7 reserved  8 released_total, as they shall be
--       9 now_ms (0: Redis TIME)
-- reply {code, initial, available, reserved}, the numbers being those after the
--       call, '' for one that is not there or is no number of the contract
--   0 RECOUNTED  1 ALREADY_SO: stock and soldout are as they shall be
--   3 NOT_STOPPED: the state is neither PAUSED nor CLOSED
--   5 CHANGED: the stock is not the one that was seen
--   6 BAD_SUM: the new initial is not available + reserved
--   7 REFUSED: stock missing, meta missing or incomplete, retention passed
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

if #KEYS ~= 3 or #ARGV ~= 9 then return wrong('ARGV') end
for i = 5, 9 do
  if not num(ARGV[i]) then return wrong('ARGV[' .. i .. ']') end
end
local bad = mistyped{'hash', 'hash', 'string'}
if bad then return wrong(bad) end

local meta = redis.call('HMGET', KEYS[1], 'state', 'retention_until_ms')
local stock = redis.call('HMGET', KEYS[2], 'initial', 'available', 'reserved', 'released_total')
local function reply(code)
  return {code, num(stock[1]) or '', num(stock[2]) or '', num(stock[3]) or ''}
end
if not (meta[1] and meta[2] and (stock[1] or stock[2] or stock[3])) then return reply(7) end
local retention = num(meta[2])
if not retention then return wrong(KEYS[1]) end
local clock = millis(redis.call('TIME'))
if retention <= math.max(num(ARGV[9]), clock) then return reply(7) end
if meta[1] ~= 'PAUSED' and meta[1] ~= 'CLOSED' then return reply(3) end
if num(ARGV[5]) ~= num(ARGV[6]) + num(ARGV[7]) then return reply(6) end

local new, seen, already = {}, true, true
for i = 1, 4 do
  new[i] = text(num(ARGV[4 + i]))
  seen = seen and (stock[i] or '') == ARGV[i]
  already = already and stock[i] == new[i]
end
local empty = num(ARGV[6]) == 0
if already and empty == (redis.call('EXISTS', KEYS[3]) == 1) then return reply(1) end
if not seen then return reply(5) end
local at = text(retention)
redis.call('HSET', KEYS[2], 'initial', new[1], 'available', new[2], 'reserved', new[3], 'released_total', new[4])
redis.call('PEXPIREAT', KEYS[2], at)
if empty then
  redis.call('SET', KEYS[3], '1', 'PXAT', at)
else
  redis.call('DEL', KEYS[3])
end
stock = new
return reply(0)
