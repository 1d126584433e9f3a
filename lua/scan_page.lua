#!lua flags=no-writes
-- scan_page: reads a page of a hash, of a sorted set or of a scope's key names,
-- and names the server process that answered. A cursor is valid only in the
-- process that gave it. In another one, after a failover or a restart, it
-- silently skips members.
--
-- While a slot moves, no node has all of its keys. SCAN therefore takes a second
-- key: the cluster then replies TRYAGAIN.
--
-- KEYS  1 hash (HSCAN), sorted set (ZSCAN) or pattern (SCAN)  2 stock (SCAN only)
-- ARGV  1 HSCAN, ZSCAN or SCAN  2 cursor ('0': from the start)  3 about how many members
-- reply {server, cursor, items}: the run_id of the process; the cursor of the
--       next page, '0' at the end; field, value, … or member, score, … or key, …
-- error WRONGDATA <key or ARGV[n]>; NOSCAN <why> if the server refuses SCAN

-- BEGIN helpers: `go generate` copies them from internal/helpers/helpers.lua
local function wrong(what) return redis.error_reply('WRONGDATA ' .. what) end
-- END helpers

if #KEYS ~= (ARGV[1] == 'SCAN' and 2 or 1) or #ARGV ~= 3 then return wrong('ARGV') end
local types = {HSCAN = 'hash', ZSCAN = 'zset', SCAN = 'none'}
if not types[ARGV[1]] then return wrong('ARGV[1]') end
if not string.find(ARGV[2], '^%d+$') then return wrong('ARGV[2]') end
if not string.find(ARGV[3], '^[1-9]%d*$') then return wrong('ARGV[3]') end
local t = redis.call('TYPE', KEYS[1]).ok
if t ~= 'none' and t ~= types[ARGV[1]] then return wrong(KEYS[1]) end

local server = string.match(redis.call('INFO', 'server'), 'run_id:(%x+)')
if not server then return redis.error_reply('ERR INFO server names no run_id') end
local page
if ARGV[1] == 'SCAN' then
  page = redis.pcall('SCAN', ARGV[2], 'MATCH', KEYS[1], 'COUNT', ARGV[3])
  if page.err then return redis.error_reply('NOSCAN ' .. page.err) end
else
  page = redis.call(ARGV[1], KEYS[1], ARGV[2], 'COUNT', ARGV[3])
end
return {server, page[1], page[2]}
