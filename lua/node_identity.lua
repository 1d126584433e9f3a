#!lua flags=no-writes
-- node_identity: tells one life of a master from the next. It is a script, so that a proxy passes it to the node that
-- holds the key, even if the proxy hides INFO or answers it itself.
--
-- KEYS  any key of the node; it is not read
-- reply "replication/process". The first part is master_replid, which changes with every restart and promotion. It is
--       empty if INFO is forbidden or removed. The second is the address of a Lua table, which the operating system
--       randomizes for each process.

local replication
local known, allowed = pcall(redis.acl_check_cmd, 'INFO', 'replication') -- a refused call would fill the ACL log
if known and allowed then
  local info = redis.pcall('INFO', 'replication')
  replication = type(info) == 'string' and string.match(info, 'master_replid:(%x+)')
end
return (replication or '') .. '/' .. string.match(tostring(redis), '%S+$')
