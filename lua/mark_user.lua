#!lua
-- mark_user: points a user's marker at a reservation, if the marker is still
-- what the caller saw. Any live reservation may take a missing marker. Only an
-- ORDER_CREATED one may take it from another reservation, and the caller has
-- checked that the other has no active order.
--
-- KEYS  1 reservation  2 user marker
-- ARGV  1 reservation_id  2 marker seen ('': none)
-- reply {code, marker}, with the marker after the call, '' for none
--   0 MARKED  1 ALREADY_MARKED  2 NOT_FOUND  3 NOT_LIVE
--   4 ID_CONFLICT: also when KEYS[2] is not the marker of the reservation's
--     own user
--   5 MARKER_CHANGED
-- error WRONGDATA <key or ARGV[n]>, before any write

-- BEGIN helpers: `go generate` copies them from internal/helpers/helpers.lua
local function wrong(what) return redis.error_reply('WRONGDATA ' .. what) end
local function mistyped(types)
  for i = 1, #types do
    local t = redis.call('TYPE', KEYS[i]).ok
    if t ~= 'none' and t ~= types[i] then return KEYS[i] end
  end
end
local function inherit_expiry(key, hash)
  if redis.call('PEXPIRETIME', key) ~= -1 then return end
  local at, time = redis.call('PEXPIRETIME', hash), redis.call('TIME')
  if at > time[1] * 1000 + time[2] / 1000 then redis.call('PEXPIREAT', key, ('%.0f'):format(at)) end
end
local function marker_of(key, user) return user and user ~= '' and key:sub(-#user - 5) == 'user:' .. user end
-- END helpers

if #KEYS ~= 2 or #ARGV ~= 2 then return wrong('ARGV') end
local rid, seen = ARGV[1], ARGV[2]
if rid == '' then return wrong('ARGV[1]') end
local bad = mistyped{'hash', 'string'}
if bad then return wrong(bad) end

local marker = redis.call('GET', KEYS[2]) or ''
if redis.call('EXISTS', KEYS[1]) == 0 then return {2, marker} end
local r = redis.call('HMGET', KEYS[1], 'reservation_id', 'status', 'user_id')
if r[1] ~= rid or not marker_of(KEYS[2], r[3]) then return {4, marker} end
local live = {RESERVED = true, SEND_UNKNOWN = true, ENQUEUED = true, REJECTED = true,
  RELEASE_PENDING = true, ORDER_CREATED = true}
if not live[r[2] or ''] then return {3, marker} end
if marker == rid then return {1, marker} end
if marker ~= seen then return {5, marker} end
if seen ~= '' and r[2] ~= 'ORDER_CREATED' then return {3, marker} end

-- A marker that has an expiry keeps it; a new one gets the hash's own.
redis.call('SET', KEYS[2], rid, 'KEEPTTL')
inherit_expiry(KEYS[2], KEYS[1])
return {0, rid}
