package redisstore

import (
	"context"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// commandsNeeded has a valid call of each command that the daemon may need at some time. KEY is a key of a scope.
// The commands that only doctor's own checks use are left to those.
var commandsNeeded = []string{
	"evalsha x 0", "evalsha_ro x 0", "script load x", "scan 0", "publish CHANNEL x",
	"type KEY", "exists KEY", "get KEY", "set KEY x", "del KEY", "pexpireat KEY 1", "pexpiretime KEY", "pttl KEY",
	"hget KEY x", "hgetall KEY", "hmget KEY x", "hset KEY x x", "hincrby KEY x 1", "hlen KEY", "hscan KEY 0",
	"zadd KEY 1 x", "zcard KEY", "zcount KEY 0 1", "zrange KEY 0 1", "zrangebyscore KEY 0 1", "zrem KEY x", "zscan KEY 0", "zscore KEY x",
}

// rightsNeeded maps calls to the words of the ACL rule that allows each.
func rightsNeeded(c config.Redis, cluster bool) map[string]string {
	calls := slices.Clone(commandsNeeded)
	if cluster {
		calls = append(calls, "asking", "cluster slots", "cluster nodes")
	}
	if c.WaitReplicas > 0 {
		calls = append(calls, "wait 1 1")
	}
	if c.WaitAOF {
		calls = append(calls, "waitaof 1 1 1")
	}
	keys, scope := reservation.Keyspace(c.KeyPrefix), reservation.Scope{ActivityID: "1", SKUID: "1", Version: 1}
	rights := map[string]string{
		"set " + keys.CurrentVersion("1") + " x":           "+set ~" + keys.CurrentVersion("*"),
		"set " + keys.String() + "reconciler:postgres:x x": "+set ~" + keys.String() + "reconciler:*",
	}
	names := strings.NewReplacer("KEY", keys.Stock(scope), "CHANNEL", keys.Events(scope))
	for _, call := range calls {
		words := strings.Fields(call)
		rule := "+" + words[0]
		switch {
		case words[0] == "script" || words[0] == "cluster":
			rule += "|" + words[1]
		case slices.Contains(words, "KEY"):
			rule += " ~" + keys.String() + "{a:*}:*"
		case slices.Contains(words, "CHANNEL"):
			rule += " &" + keys.String() + "{a:*}:events"
		}
		rights[names.Replace(call)] = rule
	}
	return rights
}

// lackedRights returns the words that the login's ACL rule needs, so that no call of the daemon is forbidden.
func lackedRights(ctx context.Context, client *redis.Client, c config.Redis, cluster bool) ([]string, error) {
	rights := rightsNeeded(c, cluster)
	var calls []any
	for call := range rights {
		calls = append(calls, call)
	}
	denied, err := client.Eval(ctx, lua.DeniedCallsSource, nil, calls...).StringSlice()
	if redis.HasErrorPrefix(err, "NOPERM") {
		return []string{"+eval"}, nil
	}
	var words []string
	for _, call := range denied {
		words = append(words, strings.Fields(rights[call])...)
	}
	slices.Sort(words)
	return slices.Compact(words), err
}
