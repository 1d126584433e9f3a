#!lua flags=no-writes
-- denied_calls: tells which calls the user's ACL forbids, without making them. Unlike ACL DRYRUN, it needs no
-- administrator's right.
--
-- ARGV  one call each, with blanks between its words
-- reply the calls that are forbidden. A command that the server does not have is not among them.

local denied = {}
for _, call in ipairs(ARGV) do
  local words = {}
  for word in string.gmatch(call, '%S+') do words[#words + 1] = word end
  local known, allowed = pcall(redis.acl_check_cmd, unpack(words))
  if known and not allowed then denied[#denied + 1] = call end
end
return denied
