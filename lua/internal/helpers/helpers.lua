-- The helpers that the scripts share. Redis has no `require`, so `go generate ./lua`
-- copies into each script those that it calls, without these comments.
-- One helper is one paragraph. None calls another: each such link costs time in every run of a script.

-- The value of a string of digits below 2^53, where Lua still counts exactly.
-- Matching and converting are slow, so the two most frequent values skip them.
local function num(s)
  if s == '0' then return 0 elseif s == '1' then return 1 end
  local n = s and s:find('^[0-9]+$') and s + 0
  return n and n < 2^53 and n
end

-- The field withheld of a stock, which may be negative. Anything but a number counts as 0, so that it shows as a wrong sum.
local function signed(s)
  local n = s and s:find('^%-?[0-9]+$') and s + 0
  return n and math.abs(n) < 2^53 and n or 0
end

-- A number in full. Lua's own conversion rounds to 14 digits.
local function text(n) return string.format('%.0f', n) end

-- A number as an argument of redis.call. Redis converts it far faster than text() does,
-- but the first releases of 7.2 write a very round one as 1e+8.
local function exact(n) return n % 1e6 ~= 0 and n or ('%.0f'):format(n) end

-- Whether s is an identifier. The most frequent characters come first, which is faster.
local function id(s) return #s <= 128 and s:find('^[a-z0-9A-Z_-]+$') end

-- Whether s is a user id that reserve takes.
local function user_id(s) return #s <= 128 and s:find('^[a-z0-9A-Z_@.+:/=-]+$') end

-- Whether s is an activity or SKU id, which may have dots, but not only dots.
local function sale_id(s) return #s <= 128 and s:find('^[a-z0-9A-Z_.-]+$') and s:find('[^.]') end

-- Whether s is a user or request id as a shop's own scripts may use it.
local function buyer_id(s) return s ~= '' and #s <= 128 and not s:find('[{}|]') end

-- Whether s is a version or a bucket: a number without a leading zero.
local function decimal(s) return s == '0' or s:find('^[1-9]%d*$') and (#s < 16 or s + 0 < 2^53) end

-- The reply to a key or an argument that breaks the contract.
local function wrong(what) return redis.error_reply('WRONGDATA ' .. what) end

-- The first of KEYS that exists with another type than the list gives for it.
local function mistyped(types)
  for i = 1, #types do
    local t = redis.call('TYPE', KEYS[i]).ok
    if t ~= 'none' and t ~= types[i] then return KEYS[i] end
  end
end

-- The reply of TIME in milliseconds.
local function millis(time)
  local ms = time[2] / 1000
  return time[1] * 1000 + (ms - ms % 1)
end

-- Whether transition may take this step. Tables would have to be built in every call.
local function legal(from, to)
  local unsent = from == 'RESERVED' or from == 'SEND_UNKNOWN'
  return to == 'SEND_UNKNOWN' and from == 'RESERVED'
    or to == 'ENQUEUED' and unsent
    or (to == 'ORDER_CREATED' or to == 'REJECTED') and from == 'ENQUEUED'
    or to == 'RELEASE_PENDING' and (unsent or from == 'ENQUEUED' or from == 'REJECTED')
end

-- Whether a given id contradicts the stored one. An empty one contradicts nothing.
local function differs(given, stored) return given ~= '' and stored and stored ~= '' and stored ~= given end

-- A field for an HSET, or nothing if its value is empty, followed by any further arguments.
local function optional(name, value, ...)
  if value == '' then return ... end
  return name, value, ...
end

-- Gives a key without an expiry that of the hash. An index that ZADD has just created has none.
local function inherit_expiry(key, hash)
  if redis.call('PEXPIRETIME', key) ~= -1 then return end
  local at, time = redis.call('PEXPIRETIME', hash), redis.call('TIME')
  if at > time[1] * 1000 + time[2] / 1000 then redis.call('PEXPIREAT', key, ('%.0f'):format(at)) end
end

-- Whether key is the marker of this user.
local function marker_of(key, user) return user and user ~= '' and key:sub(-#user - 5) == 'user:' .. user end
