package doctor

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/seckill/reconciler/internal/probe"
	"github.com/seckill/reconciler/lua"
)

const (
	scriptsCheck  = "scripts"
	scriptRights  = "allow SCRIPT LOAD, EVALSHA and EVALSHA_RO to the daemon's user, and the commands and keys of deploy/redis/users.acl"
	scriptsHarm   = ", so buyers or repairs fail: "
	scriptProxies = "on Alibaba Cloud set the instance's parameter script_check_enable to 0; " +
		"or give gateways, consumers and redis.addrs the direct address instead of the proxy's"
)

// Scripts judges whether each master takes and runs the scripts. err says why the masters could not be listed.
func Scripts(masters []probe.Scripts, err error) []Row {
	all := &rows{area: AreaRedis}
	if err != nil {
		all.unread(scriptsCheck, err, "see the other rows of Redis")
	}
	for _, m := range masters {
		r := &rows{area: AreaRedis, subject: m.Addr}
		r.scripts(m)
		all.list = append(all.list, r.list...)
	}
	return all.list
}

func (r *rows) scripts(m probe.Scripts) {
	failure := cmp.Or(m.LoadErr, m.RunErr)
	if failure == nil {
		r.ok(scriptsCheck, fmt.Sprintf("all %d are loaded, and a reading one ran", m.Total))
		return
	}
	why := "a script that only reads fails" + scriptsHarm + failure.Error()
	if m.LoadErr != nil {
		why = fmt.Sprintf("%d of %d scripts are refused, such as %s.lua%s%v", len(m.Refused), m.Total, m.Refused[0], scriptsHarm, failure)
	}
	switch {
	case errors.Is(m.RunErr, lua.ErrStandaloneClient):
		r.add(scriptsCheck, Broken, "it is a node of a cluster, but is used as a single server: sales on the other nodes are not repaired",
			"set redis.mode to auto or cluster")
	case lacksRight(m.LoadErr, "script") && lacksRight(m.RunErr, "evalsha"):
		r.add(scriptsCheck, Warning, "this login may run no scripts, so they were not tried, and the daemon could repair nothing with it",
			"if it is meant only for reading, run this again with the daemon's login; else "+scriptRights)
	case lacksRight(failure, "") || errors.Is(m.RunErr, lua.ErrScriptFailed):
		r.add(scriptsCheck, Broken, why, scriptRights)
	case passing(m.RunErr) || !m.Answered:
		r.unread(scriptsCheck, failure, "see the other rows of this server, then try again")
	default:
		r.add(scriptsCheck, Broken, why, scriptProxies)
	}
}

// lacksRight reports whether err is NOPERM and mentions the command.
func lacksRight(err error, command string) bool {
	if err == nil {
		return false
	}
	_, reply, denied := strings.Cut(err.Error(), "NOPERM ")
	return denied && strings.Contains(reply, command)
}

// passing reports whether the failure says nothing about the scripts: the server is away, busy or refuses the login.
func passing(err error) bool {
	return errors.Is(err, lua.ErrOutcomeUnknown) || errors.Is(err, lua.ErrNoPermission) ||
		lua.Classify(err) == lua.ClassNotExecuted && !errors.Is(err, lua.ErrNoScript)
}
