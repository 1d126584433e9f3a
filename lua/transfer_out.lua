#!lua flags=allow-oom
-- transfer_out: takes units out of a bucket for another bucket of the version.
-- The target is absolute and the marker records what was taken, so a repeated
-- call moves nothing.
--
-- The planned leg is `whole`: all or nothing. A later top-up is `partial`: as much
-- as there is. The caller has to say which, because a failover can lose the marker.
--
-- KEYS  1 meta  2 stock  3 transfer marker  4 soldout
-- ARGV  1 transfer_id  2 target  3 whole or partial  4 now_ms (0: Redis TIME)
--       5 label of a stock adjustment ('': none), kept in the stock as
--         adjustment:<transfer_id>, where it is found without the journal
-- reply {code, in_force, available, initial}: in_force is the amount taken so
--       far, after the call; '' for what is missing
--   0 TAKEN  1 ALREADY: target ≤ in force; never lowers
--   2 INSUFFICIENT (whole): nothing was taken
--   3 LIMITED (partial): less than asked for was taken, or nothing
--   4 WRONG_LEG: the marker is that of the other leg
--   5 INVARIANT  7 REFUSED: meta or stock missing, retention passed
-- error WRONGDATA <key or ARGV[n]>, before any write

-- BEGIN helpers: `go generate` copies them from internal/helpers/helpers.lua
local function num(s)
  if s == '0' then return 0 elseif s == '1' then return 1 end
  local n = s and s:find('^[0-9]+$') and s + 0
  return n and n < 2^53 and n
end
local function text(n) return string.format('%.0f', n) end
local function id(s) return #s <= 128 and s:find('^[a-z0-9A-Z_-]+$') end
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

if #KEYS ~= 4 or #ARGV ~= 5 then return wrong('ARGV') end
local transfer, target, mode, now = ARGV[1], num(ARGV[2]), ARGV[3], num(ARGV[4])
if not id(transfer) then return wrong('ARGV[1]') end
if not target then return wrong('ARGV[2]') end
if mode ~= 'whole' and mode ~= 'partial' then return wrong('ARGV[3]') end
if not now then return wrong('ARGV[4]') end
local suffix = ':transfer:' .. transfer
if string.sub(KEYS[3], -#suffix) ~= suffix then return wrong('ARGV[1]') end
local bad = mistyped{'hash', 'hash', 'hash', 'string'}
if bad then return wrong(bad) end

local leg, inForce = false, 0
if redis.call('EXISTS', KEYS[3]) == 1 then
  local marker = redis.call('HMGET', KEYS[3], 'leg', 'amount')
  leg, inForce = marker[1], num(marker[2])
  if not inForce or (leg ~= 'out' and leg ~= 'in') then return wrong(KEYS[3]) end
end
local meta = redis.call('HMGET', KEYS[1], 'state', 'retention_until_ms')
local stock = redis.call('HMGET', KEYS[2], 'initial', 'available', 'reserved')
if not (meta[1] and meta[2] and stock[1] and stock[2] and stock[3]) then
  return {7, inForce, num(stock[2]) or '', num(stock[1]) or ''}
end
local retention = num(meta[2])
if not retention then return wrong(KEYS[1]) end
local initial, available, reserved = num(stock[1]), num(stock[2]), num(stock[3])
if not (initial and available and reserved) then return wrong(KEYS[2]) end
local clock = millis(redis.call('TIME'))
if now == 0 then now = clock end
if retention <= math.max(now, clock) then return {7, inForce, available, initial} end
if leg == 'in' then return {4, inForce, available, initial} end
if target <= inForce then return {1, inForce, available, initial} end
if initial ~= available + reserved then return {5, inForce, available, initial} end

local units, code = target - inForce, 0
if units > available then
  if mode == 'whole' then return {2, inForce, available, initial} end
  units, code = available, 3
end
if units == 0 then return {code, inForce, available, initial} end
inForce, available, initial = inForce + units, available - units, initial - units
redis.call('HSET', KEYS[2], 'initial', text(initial), 'available', text(available))
if ARGV[5] ~= '' then redis.call('HSET', KEYS[2], 'adjustment:' .. transfer, ARGV[5]) end
redis.call('HSET', KEYS[3], 'leg', 'out', 'amount', text(inForce), 'updated_at_ms', text(now))
redis.call('PEXPIREAT', KEYS[3], text(retention))
if available == 0 then redis.call('SET', KEYS[4], '1', 'PXAT', text(retention)) end
return {code, inForce, available, initial}
