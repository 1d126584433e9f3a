//go:build slow

package daemon_test

import (
	"testing"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/dev/devstack"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
)

// onEach sends a command to each of the servers.
func (s *sale) onEach(servers []*devstack.Service, command ...any) {
	s.t.Helper()

	for _, server := range servers {
		client := stacktest.RedisTarget{Addrs: []string{server.Addr()}}.Client(s.t)
		s.must(client.Do(s.t.Context(), command...).Result())
	}
}

// stopReplication keeps all further writes from the replicas.
func (s *sale) stopReplication(servers []*devstack.Service) {
	s.t.Helper()

	s.onEach(servers, "acl", "setuser", "default", "-psync", "-sync")
	s.onEach(servers, "client", "kill", "type", "replica")
}

func TestSlowChangesThatAClusterFailoverLosesAreReappliedAtOnce(t *testing.T) {
	t.Parallel()

	stack := stacktest.PartlyOwn(t, devstack.Options{Cluster: true})
	cluster := stack.Cluster()
	s := newSale(t, stack, onlyAfterFailovers, func(c *config.Config) { c.Redis.Addrs = cluster.Addrs() })
	s.must(nil, cluster.BePatient(t.Context()))

	changes := s.awaitLostChanges()
	s.serve().awaitLog(1, logHolding)
	s.must(nil, cluster.AwaitReplicas(t.Context()))

	// As in production, the reconciliation's own pool knows the old masters.
	s.must(nil, s.operator().Jobs.RequestRun(t.Context(), daemon.JobReconcileQuick, "test"))
	stacktest.Await(t, "a reconciliation", func() bool {
		return saletest.Value[bool](t, s.db, `SELECT EXISTS (SELECT FROM seckill.reconcile_run WHERE verdict IS NOT NULL)`)
	})

	masters, err := cluster.Masters(t.Context())
	s.must(nil, err)
	s.stopReplication(cluster)
	changes.make()

	for _, master := range masters {
		s.must(cluster.TakeOver(t.Context(), master))
		s.must(nil, master.Kill())
	}
	s.redis = stacktest.RedisTarget{Cluster: true, Addrs: cluster.Addrs()}.Client(t)

	changes.wantReapplied()
}

func TestSlowChangesThatASentinelFailoverLosesAreReappliedAtOnce(t *testing.T) {
	t.Parallel()

	stack := stacktest.PartlyOwn(t, devstack.Options{Sentinel: true})
	group := stack.Sentinel()
	s := newSale(t, stack, onlyAfterFailovers, func(c *config.Config) { c.Redis.Addrs = []string{group.Servers[0].Addr()} })
	s.config.Redis.Addrs = group.SentinelAddrs()
	s.config.Redis.Sentinel.Master = devstack.SentinelMaster

	changes := s.awaitLostChanges()
	s.serve().awaitLog(1, logHolding)

	replica := stacktest.RedisTarget{Addrs: []string{group.Servers[1].Addr()}}.Client(t)
	s.must(s.redis.Set(t.Context(), "last", "x", 0).Result())
	s.eventually(patience, func() error { return replica.Get(t.Context(), "last").Err() })
	s.stopReplication(group.Servers)
	changes.make()

	s.must(nil, group.Servers[0].Kill())
	stacktest.Await(t, "a promotion", func() bool {
		master, _ := group.Master(t.Context())
		return master != nil && master.Addr() == group.Servers[1].Addr()
	})
	s.redis = replica

	changes.wantReapplied()
}
