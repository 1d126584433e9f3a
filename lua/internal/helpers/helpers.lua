-- The helpers that the scripts share. Redis has no `require`, so `go generate ./lua`
-- copies into each script those that it calls, without these comments.
-- One helper is one paragraph, and may call only those above it.

-- The value of a string of digits below 2^53, where Lua still counts exactly.
local function num(s) return s and s:find('^%d+$') and s + 0 < 2^53 and s + 0 end

-- A number in full. Lua's own conversion rounds to 14 digits.
local function text(n) return string.format('%.0f', n) end

-- Whether s is an identifier. `more` lists further characters to allow.
local function id(s, more) return #s <= 128 and s:find('^[a-z0-9A-Z_%-' .. (more or '') .. ']+$') end

-- Whether s is a version or a bucket: a number without a leading zero.
local function decimal(s) return num(s) and (s == '0' or s:sub(1, 1) ~= '0') end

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
local function millis(time) return time[1] * 1000 + math.floor(time[2] / 1000) end
