//go:build slow

package main

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/dev/devstack"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// The dead master is the one that holds current_version.
func TestSlowPauseAndDaemonWorkWithARedisNodeDown(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	stack := stacktest.PartlyOwn(t, devstack.Options{Cluster: true})
	cluster := stack.Cluster()
	for _, node := range cluster {
		client := redis.NewClient(&redis.Options{Addr: node.Addr(), ReadTimeout: stacktest.Patience})
		if err := errors.Join(client.ConfigSet(ctx, "cluster-node-timeout", "600000").Err(), client.Close()); err != nil { // no failover
			t.Fatal(err)
		}
	}
	s := newOwnShop(t, 1)
	s.run(exitDone, "sale close $SKU")
	s.scope.ActivityID = "campaign" // a fixed name, for fixed slots
	s.redis = stacktest.RedisTarget{Addrs: cluster.Addrs()}.Client(t)
	s.env = append(s.env, "RECONCILER_REDIS_ADDRS="+strings.Join(cluster.Addrs(), ","))
	s.run(exitDone, "sale create $SKU --version 1 --total 80 --buckets 8 --starts now --ends +1h")
	s.program("run", "--once") // as before any restart, a daemon has saved PostgreSQL's identity
	dead, err := cluster.Owner(ctx, reservation.DefaultKeyspace.CurrentVersion(s.scope.ActivityID))
	if err != nil {
		t.Fatal(err)
	}
	var healthy []reservation.Scope
	for bucket := range int64(8) {
		if owner, _ := cluster.Owner(ctx, reservation.DefaultKeyspace.Meta(s.at(1, bucket))); owner.Addr() != dead.Addr() {
			healthy = append(healthy, s.at(1, bucket))
		}
	}
	if err := dead.Kill(); err != nil {
		t.Fatal(err)
	}

	for _, named := range []string{"$ACTIVITY", "$SKU --version 1"} {
		s.run(exitIncomplete, "sale pause "+named, "SKU "+s.scope.SKUID+": skipped")
		for _, scope := range healthy {
			s.wantStock(scope, "PAUSED", 10, 0)
		}
		s.run(exitIncomplete, "sale resume $ACTIVITY --version 1")
	}

	if status, _, _ := s.program("run", "--once"); status == exitDone {
		t.Error("a pass that could not read a node reports success")
	}
	s.run(exitDone, "sale resume "+texts.BucketFlags(healthy[0]))
	id := saletest.NewPurchase(healthy[0], "ann", "click").Reserve(t, saletest.Scripts(t, s.redis), time.Millisecond, reservation.StatusEnqueued, reservation.StatusRejected)
	s.startDaemon()
	awaitText(t, func() string {
		return s.redis.HGet(ctx, reservation.DefaultKeyspace.Reservation(healthy[0], id), "status").Val()
	}, "RELEASED")

	s.run(exitIncomplete, "sale close $ACTIVITY --version 1 --lost --yes", "cannot tell")
	s.run(exitIncomplete, "sale close $ACTIVITY --sku mistyped --version 1", "also: ")
	s.run(exitIncomplete, "sale reschedule $SKU --version 1 --longer-by 1h")
	s.run(exitIncomplete, "sale close $ACTIVITY --version 1 --yes", "skipped")
	s.wantStock(healthy[0], "CLOSED", 10, 0)
}
