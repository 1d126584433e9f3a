#!lua flags=allow-oom
-- set_next_version: notes in a scope's meta which version of its SKU follows. A missing meta stays missing.
--
-- KEYS  1 meta
-- ARGV  1 next_version
-- reply 1 if it was noted, 0 if there is no meta

if redis.call('TYPE', KEYS[1]).ok ~= 'hash' then return 0 end
redis.call('HSET', KEYS[1], 'next_version', ARGV[1])
return 1
