//go:build slow

package examples

import (
	"testing"
	"time"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/dev/demo/answercheck"
	apps "github.com/seckill/reconciler/internal/dev/demo/buyer"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
)

// Unlike the plain shop's, the reference shop's backend marks first attempts.
func TestSlowServiceAnswersThroughARoll(t *testing.T) {
	t.Parallel()

	stack := stacktest.Shared(t)
	s := openSale(t, stack, []string{stack.Redis().Addr()}, 100_000, 2)
	consumerProgram := s.build("consumer")
	consumer := s.start(consumerProgram)
	s.start(stacktest.Program(t), "run")
	service := s.startService(s.gateway, stacktest.PatientGateway()...)

	instance := apps.Service{Addr: s.gateway, Token: stacktest.GatewayToken}
	buyers := startTraffic(t, instance, func() apps.Service { return instance }, func(n int) client.Request {
		return client.Request{ActivityID: s.ActivityID, SKUID: sku, UserID: buyer(n), RequestID: requestOf(buyer(n))}
	})
	buyers.awaitWinners()
	buyers.awaitOrders()
	consumer.kill() // so that the roll meets queued buyers
	buyers.awaitWinners()
	s.start(consumerProgram)

	roll := answercheck.Period{From: time.Now()}
	s.run(stacktest.Program(t), "sale", "roll", "--activity", s.ActivityID, "--reason", "more buckets", "--buckets", "4", "--yes")
	buyers.awaitWinners()
	roll.Until = time.Now()

	service.Kill() // the next instance has never seen the old version
	s.startService(s.gateway, stacktest.PatientGateway()...)
	buyers.awaitWinners()

	clicks := buyers.finish()
	wantTrueAnswers(t, answercheck.History{Clicks: clicks, Orders: must(apps.ReadOrders(t.Context(), s.db)), Reasons: refusalsOfARoll(roll)})

	if n := s.count("(SELECT DISTINCT activity_version FROM shop.orders) AS versions"); n != 2 {
		t.Errorf("%d versions have orders", n)
	}
}

func refusalsOfARoll(roll answercheck.Period) []answercheck.Reason {
	return []answercheck.Reason{{Period: roll, Code: answercheck.NotActive}, {Period: roll, Code: "VERSION_MISMATCH"}}
}
