//go:build slow

package examples

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/demo/answercheck"
	apps "github.com/seckill/reconciler/internal/demo/buyer"
	"github.com/seckill/reconciler/internal/devstack"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
)

func TestSlowServiceAnswersThroughARoll(t *testing.T) {
	t.Parallel()
	s := openServedSale(t, stacktest.Shared(t))
	s.awaitWinners()
	s.consumer.kill() // so that the roll leaves queued buyers behind, whose messages arrive after it
	s.awaitWinners()

	roll := answercheck.Period{From: time.Now()}
	s.run(stacktest.Program(t), "scope", "roll", "--activity", s.ActivityID, "--reason", "more buckets", "--buckets", "4", "--wait", "1s", "--yes")
	s.awaitWinners()
	roll.Until = time.Now()
	s.service.Kill() // the next instance has never seen the old version
	s.restartService()
	s.awaitWinners()
	s.start(s.consumer.cmd.Path)

	s.wantTrueAnswers(answercheck.Reason{Period: roll, Code: answercheck.NotActive}, answercheck.Reason{Period: roll, Code: "VERSION_MISMATCH"})
	if n := s.count("(SELECT DISTINCT activity_version FROM shop.orders) AS versions"); n != 2 {
		t.Errorf("%d versions have orders", n)
	}
}

func TestSlowServiceAnswersThroughRestartsAndABrokerOutage(t *testing.T) {
	t.Parallel()
	stack := stacktest.PartlyOwn(t, devstack.Options{Brokers: 1})
	s := openServedSale(t, stack)
	s.awaitWinners()
	s.service.Kill()
	s.restartService()
	s.awaitWinners()

	if s.service.Stop(); !s.service.Succeeds() {
		t.Error("the service did not stop gracefully")
	}
	s.restartService()
	s.awaitWinners()

	must(0, stack.Brokers()[0].Pause())
	outage := time.After(time.Minute)
	s.awaitWinners()
	s.service.Kill() // with messages that it could not send
	s.restartService()
	s.awaitWinners()
	<-outage
	must(0, stack.Brokers()[0].Resume())
	s.awaitWinners()

	s.wantTrueAnswers()
	if orders, buyers := s.count("shop.orders"), len(s.crowd.Clicks()); orders != int64(buyers) {
		t.Errorf("%d buyers have %d orders", buyers, orders)
	}
	s.awaitGuarantees()
}

// servedSale is a sale whose buyers keep arriving, polling and reloading through the gateway service. It never sells out.
type servedSale struct {
	*sale
	consumer   *process
	service    *stacktest.Server
	crowd      apps.Crowd
	doorClosed atomic.Bool
	arriving   sync.WaitGroup
	stopApps   func()
}

func openServedSale(t *testing.T, stack *devstack.Stack) *servedSale {
	t.Helper()
	s := &servedSale{sale: openSale(t, stack, []string{stack.Redis().Addr()}, 100_000, 2)}
	s.consumer = s.start(s.build("consumer"))
	s.start(stacktest.Program(t), "run")
	s.restartService()

	shop := apps.Service{Addr: s.gateway, Token: stacktest.GatewayToken}
	ctx, cancel := context.WithCancel(t.Context())
	s.arriving.Go(func() {
		for n := 0; !s.doorClosed.Load() && ctx.Err() == nil; n++ {
			request := client.Request{ActivityID: s.ActivityID, SKUID: sku, UserID: buyer(n), RequestID: requestOf(buyer(n))}
			s.arriving.Go(func() { s.crowd.Arrive(ctx, shop, request) })
			time.Sleep(50 * time.Millisecond)
		}
	})
	var asking sync.WaitGroup
	asking.Go(func() {
		for n := 0; ctx.Err() == nil; n++ {
			if !s.doorClosed.Load() {
				s.crowd.Reload(ctx, shop, []answercheck.Call{answercheck.Poll, answercheck.Repeat}[n%2])
			}
			s.crowd.Continue(ctx, shop)
			time.Sleep(50 * time.Millisecond)
		}
	})
	s.stopApps = func() {
		cancel()
		s.arriving.Wait()
		asking.Wait()
	}
	t.Cleanup(s.stopApps)
	return s
}

func (s *servedSale) restartService() {
	s.service = s.startService(s.gateway, stacktest.PatientGateway()...)
}

// awaitWinners returns once 20 buyers who arrive from now on hold a unit.
func (s *servedSale) awaitWinners() {
	s.t.Helper()
	since := time.Now()
	s.await("more winners", func() bool {
		winners := slices.DeleteFunc(s.crowd.Clicks(), func(c answercheck.Click) bool { return c.Answers[0].Asked.Before(since) || !c.Last().Accepted() })
		return len(winners) >= 20
	})
}

// wantTrueAnswers lets the apps finish, and compares all that they were told with the orders. No answer is excused.
func (s *servedSale) wantTrueAnswers(reasons ...answercheck.Reason) {
	s.t.Helper()
	s.doorClosed.Store(true)
	s.arriving.Wait()
	for end := time.Now().Add(waitLimit); len(s.crowd.Waiting()) > 0 && time.Now().Before(end); {
		time.Sleep(100 * time.Millisecond)
	}
	s.stopApps()
	result := answercheck.Check(answercheck.History{Clicks: s.crowd.Clicks(), Orders: must(apps.ReadOrders(s.t.Context(), s.db)), Reasons: reasons})
	if s.t.Log(result); result.Err() != nil {
		s.t.Errorf("buyers were not told the truth:\n%v", result.Err())
	}
}
