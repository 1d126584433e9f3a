#!lua flags=allow-oom
-- unindex: drops the leftover index members of a decided reservation.
--
-- With `orphan` it drops those of a reservation whose hash is gone. The caller
-- then has a person's approval and a claim FENCED or REJECTED. No stock moves.
--
-- KEYS  1 reservation  2 send_pending  3 reservation_expiry
-- ARGV  1 reservation_id  2 orphan (optional)
-- reply {code, status, removed}, removed being the number of members removed
--   0 REMOVED  1 NOT_INDEXED  2 NOT_FOUND  3 NOT_TERMINAL  4 ID_CONFLICT
-- error WRONGDATA <key or ARGV[n]>, before any write

-- BEGIN helpers: `go generate` copies them from internal/helpers/helpers.lua
local function wrong(what) return redis.error_reply('WRONGDATA ' .. what) end
local function mistyped(types)
  for i = 1, #types do
    local t = redis.call('TYPE', KEYS[i]).ok
    if t ~= 'none' and t ~= types[i] then return KEYS[i] end
  end
end
-- END helpers

if #KEYS ~= 3 or #ARGV ~= (ARGV[2] == 'orphan' and 2 or 1) then return wrong('ARGV') end
local rid = ARGV[1]
if rid == '' then return wrong('ARGV[1]') end
local bad = mistyped{'hash', 'zset', 'zset'}
if bad then return wrong(bad) end

local r = redis.call('HMGET', KEYS[1], 'reservation_id', 'status')
local status = r[2] or ''
if redis.call('EXISTS', KEYS[1]) == 1 then
  if r[1] ~= rid then return {4, status, 0} end
  if status ~= 'ORDER_CREATED' and status ~= 'RELEASED' then return {3, status, 0} end
elseif not ARGV[2] then
  return {2, '', 0}
end
local removed = redis.call('ZREM', KEYS[2], rid) + redis.call('ZREM', KEYS[3], rid)
return {removed > 0 and 0 or 1, status, removed}
