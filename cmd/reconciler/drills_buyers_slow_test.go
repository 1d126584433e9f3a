//go:build slow

package main

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/dev/demo/answercheck"
	"github.com/seckill/reconciler/internal/dev/demo/buyer"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/rocketmq"
	"github.com/seckill/reconciler/reservation"
)

// drillBuyers are the apps of a drill. Those of its staged purchases poll and reload, and walk-ins keep arriving from
// the first sale to the end of the recovery.
type drillBuyers struct {
	apps       buyer.Crowd
	listed     []client.Sale // by SKU, the version on sale
	walkIns    sync.Map      // their purchases by reservation id, known before the first attempt
	doorClosed atomic.Bool   // no walk-in arrives
	turn       sync.Mutex    // held while the apps act
	stopApps   func()
	services   drillServices // if there are any, the apps use them instead of the library

	redisStopped time.Time // for its last restore
	ordersLost   int       // by the last restore of PostgreSQL
	reasons      []answercheck.Reason
	excuses      []answercheck.Excuse
}

const (
	walkInPrefix = "walk-in"
	maxWalkIns   = drillUnits - stagedUnits // so that no SKU sells out

	appTick = 50 * time.Millisecond
	// In ticks.
	arriveEvery, reloadEvery, refreshEvery, restartEvery = 5, 3, 20, 60
)

const drillKey = "the shop's key"

// drillGateways are the gateways behind a drill's apps.
type drillGateways interface {
	buyer.Shop
	Start(ctx context.Context) error
	Refresh(ctx context.Context)
}

func (s *drillShop) startApps() {
	activity := client.Activity{ID: s.sale.ActivityID, Key: []byte(drillKey)}
	for _, scope := range s.sales {
		s.listed = append(s.listed, client.Sale{ActivityID: scope.ActivityID, SKUID: scope.SKUID, Version: 1, Secret: activity.Secret(1)})
	}
	var gateways drillGateways = &s.services
	closeGateways := func() {}
	if len(s.services.instances) == 0 {
		gateways, closeGateways = s.startFleet(activity)
	}
	s.doorClosed.Store(true)
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	running.Go(func() { s.runApps(ctx, gateways) })
	s.stopApps = sync.OnceFunc(func() {
		cancel()
		running.Wait()
		closeGateways()
	})
	s.t.Cleanup(s.stopApps)
}

// startFleet starts gateways that use the library. Those with a listed catalog also list the version that a roll would open.
func (s *drillShop) startFleet(activity client.Activity) (fleet *buyer.Fleet, closeFleet func()) {
	settings := config.Default().RocketMQ
	settings.NameServers, settings.Topic = []string{s.stack.NameServer().Addr()}, s.route.topic
	sender, err := rocketmq.NewSender(settings)
	s.must(err)
	fleet = &buyer.Fleet{
		Redis: s.redis,
		// An attempt that timed out could still reach Redis after its retry.
		Options: client.Options{ReservationTTL: time.Hour, Budget: stacktest.Patience, QueueWait: stacktest.Patience, Timeout: stacktest.Patience, Orders: s.db},
		Send: func(ctx context.Context, r reservation.Reservation) reservation.SendResult {
			body := fmt.Appendf(nil, `{"reservation_id":%q}`, r.ID)
			sent := sender.Send(ctx, []rocketmq.Outgoing{{MessageID: r.MessageID, Key: r.MessageID, Body: body}})[0]
			return reservation.SendResult{Outcome: sent.Outcome, Position: sent.Position, Cause: sent.Cause}
		},
	}
	if !s.imported { // an imported sale must be listed
		fleet.RedisCatalog = func() (*client.RedisCatalog, error) { return client.NewRedisCatalog(s.redis, activity) }
	}
	for _, sale := range s.listed {
		s.must(fleet.List(sale, client.Sale{ActivityID: sale.ActivityID, SKUID: sale.SKUID, Version: 2, Secret: activity.Secret(2)}))
	}
	s.must(fleet.Start(s.t.Context()))
	s.must(fleet.Start(s.t.Context()))
	return fleet, func() {
		fleet.Close()
		_ = sender.Close(context.WithoutCancel(s.t.Context()))
	}
}

// runApps restarts a gateway every few seconds, so that some start in the middle of any incident.
func (s *drillShop) runApps(ctx context.Context, fleet drillGateways) {
	ticker := time.NewTicker(appTick)
	defer ticker.Stop()
	for tick, arrived := 0, 0; ctx.Err() == nil; tick++ {
		s.turn.Lock()
		if tick%restartEvery == 0 {
			if err := fleet.Start(ctx); err != nil {
				s.t.Error(err)
			}
		}
		if tick%refreshEvery == 0 {
			fleet.Refresh(ctx)
		}
		if !s.doorClosed.Load() && tick%arriveEvery == 0 && arrived < maxWalkIns {
			p := s.purchaseOf(arrived, fmt.Sprint(walkInPrefix, arrived))
			s.walkIns.Store(p.ID, p)
			s.apps.Arrive(ctx, fleet, requestOf(p))
			arrived++
		}
		if !s.doorClosed.Load() && tick%reloadEvery == 0 {
			s.apps.Reload(ctx, fleet, []answercheck.Call{answercheck.Poll, answercheck.Repeat}[tick%2])
		}
		s.apps.Continue(ctx, fleet)
		s.turn.Unlock()
		<-ticker.C
	}
}

// purchaseOf spreads buyers over the SKUs by their number.
func (s *drillShop) purchaseOf(number int, user string) saletest.Purchase {
	sale := s.listed[number%len(s.listed)]
	return saletest.Purchase{Scope: sale.ScopeOf(user), ID: sale.ReservationID(user, user), UserID: user, RequestID: user}
}

func requestOf(p saletest.Purchase) client.Request {
	return client.Request{ActivityID: p.Scope.ActivityID, SKUID: p.Scope.SKUID, UserID: p.UserID, RequestID: p.RequestID}
}

// giveApp hands a staged purchase, which the script has answered with QUEUED, to an app.
func (s *drillShop) giveApp(p saletest.Purchase) {
	s.apps.Join(requestOf(p), answercheck.Answer{Gateway: "the script", Asked: time.Now(), Heard: time.Now(), Code: answercheck.Queued, ReservationID: p.ID})
}

// closeDoor ends the arrivals and reloads, and returns once every app has a final answer or has had its time.
func (s *drillShop) closeDoor() {
	s.turn.Lock()
	s.doorClosed.Store(true)
	s.turn.Unlock()
	for end := time.Now().Add(stacktest.Patience); len(s.apps.Waiting()) > 0 && time.Now().Before(end); time.Sleep(appTick) {
		s.consume()
	}
}

// awaitWalkIns leaves things as they are until a gateway has restarted, and buyers have come to each one.
func (s *drillShop) awaitWalkIns() {
	want := len(s.apps.Clicks()) + restartEvery/arriveEvery + 3
	s.await(func() error {
		if n := len(s.apps.Clicks()); n < want {
			return fmt.Errorf("%d buyers have arrived, want %d", n, want)
		}
		return nil
	})
}

func (s *drillShop) openDoor() { s.doorClosed.Store(false) }

// The operator's commands that give a reason for a refusal, and those that end it.
var refusalCommands = []struct {
	code        string
	begins, end *regexp.Regexp
}{
	{answercheck.NotActive, regexp.MustCompile(`^sale (pause|close) `), regexp.MustCompile(`^sale resume `)},
	{answercheck.Ended, regexp.MustCompile(`^sale reschedule .*--ends now`), regexp.MustCompile(`^sale reschedule .*--ends \+`)},
}

// noteCommand is called before a command runs, and its result afterwards.
func (s *drillShop) noteCommand(command string) (after func()) {
	for _, c := range refusalCommands {
		if c.begins.MatchString(command) {
			s.reasons = append(s.reasons, answercheck.Reason{From: time.Now(), Code: c.code})
		}
	}
	return func() {
		for _, c := range refusalCommands {
			for i, r := range s.reasons {
				if r.Code == c.code && r.Until.IsZero() && c.end.MatchString(command) {
					s.reasons[i].Until = time.Now()
				}
			}
		}
	}
}

// excuse covers these answers, within the period, for each click that is affected.
func (s *drillShop) excuse(cause answercheck.Cause, period answercheck.Period, affected func(answercheck.Click) bool, codes ...string) {
	for _, click := range s.apps.Clicks() {
		if affected(click) {
			s.excuses = append(s.excuses, answercheck.Excuse{Period: period, RequestID: click.RequestID, Cause: cause, Codes: codes})
		}
	}
}

// excuseLostExtension covers the buyers who have been told that the sale has ended since Redis lost its extension.
func (s *drillShop) excuseLostExtension() {
	s.turn.Lock()
	defer s.turn.Unlock()
	refused := func(c answercheck.Click) bool { return slices.ContainsFunc(c.Answers, answercheck.Answer.Refused) }
	s.excuse(answercheck.RedisLostWrite, answercheck.Period{From: s.redisStopped, Until: time.Now()}, refused, answercheck.Ended)
}

func (s *drillShop) orders() []answercheck.Order {
	orders, err := buyer.ReadOrders(s.t.Context(), s.db)
	s.must(err)
	return orders
}

// wantTrueAnswers stops the apps, and compares all that they were told with the orders.
func (s *drillShop) wantTrueAnswers() {
	s.stopApps()
	result := answercheck.Check(answercheck.History{Clicks: s.apps.Clicks(), Orders: s.orders(), Reasons: s.reasons, Excuses: s.excuses})
	if s.t.Log(result); result.Err() != nil {
		s.t.Errorf("buyers were not told the truth:\n%v", result.Err())
	}
}
