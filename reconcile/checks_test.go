package reconcile_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/seckill/reconciler/reconcile"
)

// fixedNodes are settings without a server.
type fixedNodes []reconcile.RedisNode

func (n fixedNodes) Nodes(context.Context) []reconcile.RedisNode { return n }

// setUp returns a correctly configured server with one change applied.
func setUp(but func(*reconcile.RedisNode)) reconcile.Nodes {
	n := reconcile.RedisNode{
		Addr: "10.0.0.1:6379", Role: "master", Replicas: 1, MinReplicas: true, EvictionPolicy: "noeviction", MaxMemory: 1 << 30,
		AppendOnly: true, LastAOFWriteOK: true, User: "reconciler",
	}
	but(&n)
	return fixedNodes{n}
}

// settingsOf lists the settings that the issues name.
func settingsOf(issues []reconcile.EnvironmentIssue) []string {
	var out []string
	for _, i := range issues {
		_, setting, _ := strings.Cut(strings.TrimPrefix(i.Subject, "redis "), " ")
		out = append(out, setting)
		if i.Message == "" || i.Remedy == "" {
			out = append(out, "says nothing")
		}
	}
	return out
}

func TestJudgeEnvironment(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		but  func(*reconcile.RedisNode)
		want []string
	}{
		"in order":                     {func(*reconcile.RedisNode) {}, nil},
		"eviction":                     {func(n *reconcile.RedisNode) { n.EvictionPolicy = "volatile-ttl" }, []string{"maxmemory-policy"}},
		"no limit":                     {func(n *reconcile.RedisNode) { n.MaxMemory = 0 }, []string{"maxmemory"}},
		"no replica":                   {func(n *reconcile.RedisNode) { n.Replicas, n.MinReplicas = 0, false }, []string{"replicas"}},
		"may be alone":                 {func(n *reconcile.RedisNode) { n.MinReplicas = false }, []string{"min-replicas-to-write"}},
		"no AOF":                       {func(n *reconcile.RedisNode) { n.AppendOnly = false }, []string{"appendonly"}},
		"AOF failed":                   {func(n *reconcile.RedisNode) { n.LastAOFWriteOK = false }, []string{"aof-write"}},
		"a replica":                    {func(n *reconcile.RedisNode) { n.Role, n.Replicas = "slave", 0 }, []string{"role"}},
		"default user":                 {func(n *reconcile.RedisNode) { n.User, n.AllRights = "default", true }, []string{"acl-user"}},
		"default user with few rights": {func(n *reconcile.RedisNode) { n.User = "default" }, nil},
		"INFO forbidden": {
			func(n *reconcile.RedisNode) {
				*n = reconcile.RedisNode{Addr: n.Addr, User: "x", Unread: map[string]string{"INFO": "NOPERM"}}
			}, []string{"INFO"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(c.want, settingsOf(reconcile.Environment(t.Context(), setUp(c.but), nil))); diff != "" {
				t.Errorf("issues (-want +got):\n%s", diff)
			}
		})
	}
}

// deaf is a PostgreSQL that does not answer.
type deaf struct{}

func (deaf) Server(context.Context) (reconcile.PostgresServer, error) {
	return reconcile.PostgresServer{}, errors.New("connection refused")
}

func TestEnvironmentOfAServerThatDoesNotAnswer(t *testing.T) {
	t.Parallel()
	issues := reconcile.Environment(t.Context(), nil, deaf{})
	if len(issues) != 1 || !issues[0].Unread || issues[0].Subject != "postgres settings" {
		t.Errorf("%+v", issues)
	}
}
