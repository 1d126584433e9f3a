#!lua
-- raise_version: sets an activity's current version, unless the key holds a higher number. The later expiry
-- stays, because the SKUs of an activity may end at different times.
--
-- KEYS  1 current_version
-- ARGV  1 version  2 expires_at_ms
-- reply 1 if the version was set, 0 if a higher one stays

local current = redis.call('GET', KEYS[1])
local kept = redis.call('PEXPIRETIME', KEYS[1])
local expiry = ARGV[2]
if kept > tonumber(expiry) then expiry = string.format('%.0f', kept) end
if current and (tonumber(current) or 0) > tonumber(ARGV[1]) then
  if kept > 0 then redis.call('PEXPIREAT', KEYS[1], expiry) end
  return 0
end
redis.call('SET', KEYS[1], ARGV[1], 'PXAT', expiry)
return 1
