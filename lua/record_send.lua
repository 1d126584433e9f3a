#!lua flags=allow-oom
-- record_send: records a send attempt before it is made, and the message's
-- position afterwards. A message counts as absent only once `settle` has passed
-- since last_sent_at_ms.
--
-- An early resend of an absent, consumed or passed message also counts in
-- reconciler/early_absent, early_consumed or early_passed. Until another send follows,
-- early_since has its kind, of which consumed outranks the others, and sent_before_ms
-- has the earlier last_sent_at_ms. A retry stands in for an early resend that no
-- broker took, and counts nowhere.
--
-- KEYS  1 reservation
-- ARGV  1 reservation_id  2 expected status  3 send, absent, consumed, passed, retry, resend or stored
--       4 mq_position (stored only; '' before)  5 now_ms (0: Redis TIME)
-- reply {code, send_count, resend_count}; a count that is not there is ''
--   0 RECORDED  2 NOT_FOUND  3 STATUS_CHANGED  4 ID_CONFLICT
-- error WRONGDATA <key or ARGV[n]>, before any write

-- BEGIN helpers: `go generate` copies them from internal/helpers/helpers.lua
local function num(s)
  if s == '0' then return 0 elseif s == '1' then return 1 end
  local n = s and s:find('^[0-9]+$') and s + 0
  return n and n < 2^53 and n
end
local function text(n) return string.format('%.0f', n) end
local function wrong(what) return redis.error_reply('WRONGDATA ' .. what) end
local function millis(time)
  local ms = time[2] / 1000
  return time[1] * 1000 + (ms - ms % 1)
end
-- END helpers

if #KEYS ~= 1 or #ARGV ~= 5 then return wrong('ARGV') end
local rid, expected, kind, position, now = ARGV[1], ARGV[2], ARGV[3], ARGV[4], num(ARGV[5])
if rid == '' then return wrong('ARGV[1]') end
local early = kind == 'absent' or kind == 'consumed' or kind == 'passed'
if not early and kind ~= 'send' and kind ~= 'retry' and kind ~= 'resend' and kind ~= 'stored' then return wrong('ARGV[3]') end
if (kind == 'stored') ~= (position ~= '') then return wrong('ARGV[4]') end
if not now then return wrong('ARGV[5]') end
local t = redis.call('TYPE', KEYS[1]).ok
if t == 'none' then return {2, '', ''} end
if t ~= 'hash' then return wrong(KEYS[1]) end

local count, since, before = 'reconciler/early_' .. kind, 'reconciler/early_since', 'reconciler/sent_before_ms'
local r = redis.call('HMGET', KEYS[1], 'reservation_id', 'status', 'send_count', 'resend_count', 'last_sent_at_ms', count, since)
local sends, resends, last, made = num(r[3] or '0'), num(r[4] or '0'), num(r[5] or '0'), num(r[6] or '0')
if not (sends and resends and last and made) or math.max(sends + resends, made) >= 2^53 - 2 then return wrong(KEYS[1]) end
local function reply(code) return {code, r[3] and sends or '', r[4] and resends or ''} end
if r[1] ~= rid then return reply(4) end
if (r[2] or '') ~= expected then return reply(3) end

if kind == 'stored' then
  redis.call('HSET', KEYS[1], 'mq_position', position)
  return reply(0)
end
if now == 0 then now = millis(redis.call('TIME')) end
-- never back: after a failover to a node whose clock is behind, the later time is the safe one
local sent = text(math.max(now, last))
redis.call('HSET', KEYS[1], 'last_sent_at_ms', sent)
if kind == 'retry' then return reply(0) end
local inSeries = (r[7] or '') ~= ''
if early then
  redis.call('HSET', KEYS[1], count, text(made + 1))
  if not inSeries then redis.call('HSET', KEYS[1], before, text(last)) end
  if r[7] ~= 'consumed' then redis.call('HSET', KEYS[1], since, kind) end
elseif inSeries then
  redis.call('HSET', KEYS[1], since, '')
end
if kind ~= 'resend' then
  r[3], sends = true, sends + 1
  redis.call('HSET', KEYS[1], 'send_count', text(sends))
else
  r[4], resends = true, resends + 1
  redis.call('HSET', KEYS[1], 'resend_count', text(resends))
end
return reply(0)
