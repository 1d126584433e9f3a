#!lua flags=allow-oom
-- set_rolling: notes in a scope's meta whether its close is part of a roll. A missing meta stays missing, and a missing
-- field means 0.
--
-- KEYS  1 meta
-- ARGV  1 rolling: 1 or 0
-- reply 1 if it has changed, otherwise 0

if redis.call('TYPE', KEYS[1]).ok ~= 'hash' then return 0 end
if (redis.call('HGET', KEYS[1], 'rolling') or '0') == ARGV[1] then return 0 end
redis.call('HSET', KEYS[1], 'rolling', ARGV[1])
return 1
