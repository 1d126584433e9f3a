#!lua flags=allow-oom
-- complete: gives a rebuilt scope's meta its end. Until then reserve answers CONFIG_MISSING, which it never stores.
--
-- KEYS  1 meta
-- ARGV  –
-- reply {1} if the scope was incomplete, otherwise {0}
-- error WRONGDATA <key>, before any write

-- BEGIN helpers: `go generate` copies them from internal/helpers/helpers.lua
local function wrong(what) return redis.error_reply('WRONGDATA ' .. what) end
-- END helpers

if #KEYS ~= 1 or #ARGV ~= 0 then return wrong('ARGV') end
local t = redis.call('TYPE', KEYS[1]).ok
if t ~= 'none' and t ~= 'hash' then return wrong(KEYS[1]) end
local meta = redis.call('HMGET', KEYS[1], 'ends_at_ms', 'pending_ends_at_ms')
if (meta[2] or '') == '' then return {0} end
-- An end that the shop's own tool has written stays. The released Redis users may not run HDEL, and an empty string counts as absent.
redis.call('HSET', KEYS[1], 'ends_at_ms', meta[1] or meta[2], 'pending_ends_at_ms', '')
return {1}
