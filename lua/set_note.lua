#!lua flags=allow-oom
-- set_note: writes a scope's note of which PostgreSQL decides it. The note expires with the stock. It runs even when
-- memory is full, since releases wait for it.
--
-- KEYS  1 postgres  2 stock
-- ARGV  1 the note that was read  2 the new one  3 "1" to overwrite any
-- reply 1 if it was written, 0 if another server has written one meanwhile

local function server(note) return string.match(note, '^%S*') end
if ARGV[3] ~= '1' then
  local named = server(redis.call('GET', KEYS[1]) or '')
  if named ~= server(ARGV[1]) and named ~= server(ARGV[2]) then return 0 end
end
local expiry = redis.call('PEXPIRETIME', KEYS[2])
if expiry > 0 then
  redis.call('SET', KEYS[1], ARGV[2], 'PXAT', string.format('%.0f', expiry))
elseif expiry == -1 then
  redis.call('SET', KEYS[1], ARGV[2])
else
  redis.call('SET', KEYS[1], ARGV[2], 'XX', 'KEEPTTL')
end
return 1
