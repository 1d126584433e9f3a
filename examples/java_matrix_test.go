//go:build matrix && slow

package examples

import (
	"sync"
	"testing"

	"github.com/seckill/reconciler/internal/devstack"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
)

// Lettuce must find the new master with the gateway's rights, and load the scripts there.
func TestMatrixJavaOnAClusterThatFailsOver(t *testing.T) {
	t.Parallel()
	const users = 120
	buildJava(t)
	stack := stacktest.PartlyOwn(t, devstack.Options{Cluster: true, RedisArgs: shippedUsers(t)})
	cluster := stack.Cluster()
	if err := cluster.BePatient(t.Context()); err != nil {
		t.Fatal(err)
	}
	s := openSale(t, stack, cluster.Addrs(), 1000, 5)
	s.start(stacktest.Program(t), "run")
	s.awaitLog(s.startJava("gateway,consumer,cluster", "--spring.data.redis.timeout=2s",
		"--spring.data.redis.username=seckill-gateway", "--spring.data.redis.password="+redisPassword), "Started Shop")

	var crowd sync.WaitGroup
	told := make([]string, users)
	s.rush(&crowd, told, 0, users/2)
	crowd.Wait()
	s.awaitPromises()

	if err := cluster.AwaitReplicas(t.Context()); err != nil {
		t.Fatal(err)
	}
	master := must(cluster.Owner(t.Context(), s.ScopeOf(buyer(users-1)).StockKey()))
	if err := master.Kill(); err != nil {
		t.Fatal(err)
	}
	must(cluster.TakeOver(t.Context(), master))
	s.rush(&crowd, told, users/2, users)
	crowd.Wait()
	s.redis = stacktest.RedisTarget{Addrs: cluster.Addrs(), Cluster: true}.Client(t)
	s.awaitPromises()
	s.checkAnswers(told)
}
