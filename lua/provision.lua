#!lua
-- provision: creates a scope's meta and stock. Existing keys are never refilled.
--
-- KEYS  1 meta  2 stock
-- ARGV  1 activity_id  2 sku_id  3 bucket_id  4 activity_version  5 state
--       6 starts_at_ms  7 ends_at_ms  8 retention_until_ms  9 schema_version
--       10 initial  11 now_ms (0: Redis TIME)
--       12... name and value of each optional field of meta. If the first is
--       pending_ends_at_ms, it replaces ends_at_ms: see complete.lua
-- reply {code}
--   0 CREATED  1 SAME (meta is equal; initial and the optional fields are not compared)
--   2 DIFFERENT  3 PARTIAL (one of the two keys is there)
--   7 REFUSED: retention passed
-- error WRONGDATA <key or ARGV[n]>, before any write

-- BEGIN helpers: `go generate` copies them from internal/helpers/helpers.lua
local function num(s)
  if s == '0' then return 0 elseif s == '1' then return 1 end
  local n = s and s:find('^[0-9]+$') and s + 0
  return n and n < 2^53 and n
end
local function text(n) return string.format('%.0f', n) end
local function sale_id(s) return #s <= 128 and s:find('^[a-z0-9A-Z_.-]+$') and s:find('[^.]') end
local function decimal(s) return s == '0' or s:find('^[1-9]%d*$') and (#s < 16 or s + 0 < 2^53) end
local function wrong(what) return redis.error_reply('WRONGDATA ' .. what) end
local function millis(time)
  local ms = time[2] / 1000
  return time[1] * 1000 + (ms - ms % 1)
end
-- END helpers

if #KEYS ~= 2 or #ARGV < 11 or #ARGV % 2 == 0 then return wrong('ARGV') end
local states = {PREPARED = true, ACTIVE = true, PAUSED = true, CLOSED = true}
for i = 1, 11 do
  local right = true
  if i <= 2 then right = sale_id(ARGV[i])
  elseif i <= 4 then right = decimal(ARGV[i])
  elseif i == 5 then right = states[ARGV[5]]
  else right = num(ARGV[i]) end
  if not right then return wrong('ARGV[' .. i .. ']') end
end
local starts, ends, retention, now = num(ARGV[6]), num(ARGV[7]), num(ARGV[8]), num(ARGV[11])
if starts >= ends then return wrong('ARGV[7]') end
if ends > retention then return wrong('ARGV[8]') end
for i = 1, 2 do
  local t = redis.call('TYPE', KEYS[i]).ok
  if t ~= 'none' and t ~= 'hash' then return wrong(KEYS[i]) end
end

local there = redis.call('EXISTS', KEYS[1]) + redis.call('EXISTS', KEYS[2])
if there == 1 then return {3} end
local fields = {'activity_id', 'sku_id', 'bucket_id', 'version', 'state', 'starts_at_ms', 'ends_at_ms',
  'retention_until_ms', 'schema_version'}
if ARGV[12] == 'pending_ends_at_ms' then fields[7] = ARGV[12] end
if there == 2 then
  local meta = redis.call('HMGET', KEYS[1], unpack(fields))
  for i = 1, #fields do
    if meta[i] ~= ARGV[i] then return {2} end
  end
  return {1}
end

local clock = millis(redis.call('TIME'))
if retention <= math.max(now, clock) then return {7} end
local set = {unpack(ARGV, 12)} -- first, so that they cannot overwrite a required field
for i, field in ipairs(fields) do
  set[#set + 1] = field
  set[#set + 1] = ARGV[i]
end
redis.call('HSET', KEYS[1], unpack(set))
redis.call('PEXPIREAT', KEYS[1], text(retention))
redis.call('HSET', KEYS[2], 'initial', ARGV[10], 'available', ARGV[10], 'reserved', '0', 'released_total', '0')
redis.call('PEXPIREAT', KEYS[2], text(retention))
return {0}
