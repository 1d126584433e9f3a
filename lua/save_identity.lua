#!lua flags=allow-oom
-- save_identity: replaces the saved identity of a PostgreSQL server, "system,timeline,position". If another writer
-- came first with the same system and timeline, the higher position stays. Positions are compared as text, because
-- Lua has no 64-bit integers. It runs even when memory is full, since releases wait for it.
--
-- KEYS  1 the server's key
-- ARGV  1 the identity that was read  2 the new one  3 ttl_ms
-- reply 1 if it was saved, 0 if a later one stays

local current = redis.call('GET', KEYS[1])
if current and current ~= ARGV[1] then
  local history, position = string.match(current, '^(-?%d+,%d+),(%d+)$')
  local own, reached = string.match(ARGV[2], '^(-?%d+,%d+),(%d+)$')
  if own and history == own and (#position > #reached or #position == #reached and position > reached) then return 0 end
end
redis.call('SET', KEYS[1], ARGV[2], 'PX', ARGV[3])
return 1
