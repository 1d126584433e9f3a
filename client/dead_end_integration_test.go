//go:build integration

package client_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/reservation"
)

const mismatch = client.State("VERSION_MISMATCH")

// Whatever the gateway has seen and whatever is left of the activity, only the registry decides.
func TestAnswersOfASaleThatRedisLacks(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		registry         string
		purchase, lookup client.State
	}{
		"selling":               {`SELECT`, unknown, unknown},
		"ended":                 {`UPDATE seckill.scope SET ends_at = now()`, unknown, unknown},
		"closed":                {closeAll, unknown, unknown},
		"drained":               {drainAll, notOnSale, nothing},
		"ended and drained":     {endAndDrainAll, notOnSale, nothing},
		"past retention":        {expireAll, notOnSale, nothing},
		"drained, on a standby": {drainAll + "; " + asOnAStandby, unknown, unknown},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSoldShop(t)
			running := s.newGateway(s.consumer)
			s.wantLookup(running, "queued", client.StateQueued)
			s.loseSale()
			s.exec(c.registry)
			check := func(when string) {
				var asking sync.WaitGroup
				for kind, g := range map[string]*client.Gateway{
					"running": running, "restarted": s.newGateway(s.consumer), "listed": s.gateway(s.rdb, client.Options{Orders: s.consumer}),
				} {
					asking.Go(func() { s.want(g, "winner", client.StateOrderCreated, client.StateOrderCreated, when, kind) })
					asking.Go(func() { s.want(g, "queued", c.purchase, c.lookup, when, kind) })
				}
				asking.Wait()
			}
			check("the activity is left")
			s.must(s.rdb.Del(t.Context(), reservation.DefaultKeyspace.CurrentVersion(s.ActivityID)).Err())
			check("nothing is left")
			s.makeCurrent(s.Version + 1)
			check("another round has begun")
		})
	}
}

// NOT_ON_SALE would tell such a buyer that the click has bought nothing.
func TestAWinnerInALostEndedSaleIsNeverRefused(t *testing.T) {
	t.Parallel()

	for name, c := range map[string]struct {
		change string
		want   client.State
	}{
		"the order is paid":         {`UPDATE shop.orders SET status = 'PAID'`, client.StateOrderCreated},
		"the order is cancelled":    {`UPDATE shop.orders SET status = 'CANCELLED'`, client.StateOrderCancelled},
		"the order is archived":     {`DELETE FROM shop.orders`, unknown},
		"the orders are unreadable": {`ALTER TABLE seckill.reservation_claim RENAME outcome TO hidden`, unknown},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := newSoldShop(t)
			s.loseSale()
			s.exec(endAndDrainAll + "; " + c.change)

			s.want(s.newGateway(s.consumer), "winner", c.want, c.want, "a catalog in Redis")
			s.want(s.gateway(s.rdb, client.Options{Orders: s.consumer}), "winner", c.want, c.want, "a listed catalog")
		})
	}
}

func TestALookupByUserInADrainedSaleIsBusyUnlessTheOrdersSettleIt(t *testing.T) {
	t.Parallel()

	for name, c := range map[string]struct {
		change         string
		winner, queued client.State
	}{
		"the orders are readable": {`SELECT`, client.StateOrderCreated, nothing},
		"the order is archived":   {`DELETE FROM shop.orders`, unknown, nothing},
		"the orders are not":      {`ALTER TABLE seckill.reservation_claim RENAME user_id TO hidden`, unknown, unknown},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := newSoldShop(t)
			s.loseSale()
			s.exec(endAndDrainAll + "; " + c.change)
			g := s.newGateway(s.consumer)

			for buyer, want := range map[string]client.State{"winner": c.winner, "queued": c.queued} {
				var got client.State

				stacktest.Await(t, "an answer other than SYSTEM_BUSY", func() bool {
					found, err := g.Lookup(t.Context(), client.Query{ActivityID: s.ActivityID, SKUID: s.SKUID, UserID: buyer})
					got = heard(found.State, err)

					return got != unknown || want == unknown
				})

				if got != want {
					t.Errorf("%s is answered %s, want %s", buyer, got, want)
				}
			}
		})
	}
}

func TestOnlyTheBuyersOfADrainedBucketAreRefused(t *testing.T) {
	t.Parallel()
	s := newSoldShop(t)
	s.loseSale()
	s.exec(drainAll + ` WHERE bucket_id = 0`)
	g := s.newGateway(s.consumer)
	for i := range 4 {
		if s.ScopeOf(user(i)).Bucket == 0 {
			s.want(g, user(i), notOnSale, nothing)
		} else {
			s.want(g, user(i), unknown, unknown)
		}
	}
}

func TestEveryVersionThatRedisLacksMustBeOver(t *testing.T) {
	t.Parallel()
	for _, open := range []int64{1, 2} {
		s := newSoldShop(t)
		running := s.newGateway(s.consumer)
		s.wantLookup(running, "queued", client.StateQueued)
		s.loseSale()
		s.register(2)
		s.exec(fmt.Sprint(drainAll, ` WHERE activity_version <> `, open))
		for _, g := range []*client.Gateway{running, s.newGateway(s.consumer), s.gateway(s.rdb, client.Options{Orders: s.consumer})} {
			s.want(g, "queued", unknown, unknown, "open:", open)
		}
	}
}

func TestASKUThatNoStoreKnowsIsNotOnSale(t *testing.T) {
	t.Parallel()
	s := newSoldShop(t)
	g := s.newGateway(s.consumer)
	typo, otherActivity := *s.sale, *s.sale
	typo.SKUID += "-typo"
	otherActivity.ActivityID += "-typo"
	for _, link := range []*sale{&typo, &otherActivity} {
		link.want(g, "bob", notOnSale, notOnSale)
		link.want(s.newGateway(nil), "bob", unknown, unknown, "no login")
		link.want(s.newGateway(saletest.Pool(t, "postgres://nobody@"+stacktest.DeadAddr(t))), "bob", unknown, unknown, "PostgreSQL is down")
	}

	// No refusal is cached.
	typo.provision(typo.Sale, 10)
	typo.accept(g, "bob")

	s.loseSale()
	s.exec(`DELETE FROM seckill.scope; DELETE FROM seckill.scope_allocation`)
	s.want(s.newGateway(s.consumer), "winner", client.StateOrderCreated, client.StateOrderCreated, "only the order is left")

	s.exec(`DROP FUNCTION seckill.sale_versions`)
	otherActivity.want(g, "bob", unknown, unknown, "the query fails")
}

func TestAnUnregisteredSaleThatRedisHasOrHadIsBusy(t *testing.T) {
	t.Parallel()
	for name, hide := range map[string]func(*soldShop){
		"no bucket count": func(s *soldShop) { s.rdb.HDel(t.Context(), s.metaKey(0), "buckets") },
		"no current_version": func(s *soldShop) {
			s.rdb.Del(t.Context(), reservation.DefaultKeyspace.CurrentVersion(s.ActivityID))
		},
		"unreadable": func(s *soldShop) { s.loseSale(); s.rdb.Set(t.Context(), s.metaKey(0), "of the wrong type", time.Hour) },
	} {
		s := newSoldShop(t)
		s.exec(`DELETE FROM seckill.scope; DELETE FROM seckill.scope_allocation`)
		running := s.newGateway(s.consumer)
		s.wantLookup(running, "queued", client.StateQueued)
		hide(s)
		s.want(s.newGateway(s.consumer), "queued", unknown, unknown, name)
		s.loseSale()
		s.want(running, "queued", unknown, unknown, name, "and then lost")
	}
}

func TestASkippedSearchProvesNothing(t *testing.T) {
	t.Parallel()
	s := newSoldShop(t)
	s.exec(`DELETE FROM seckill.scope; DELETE FROM seckill.scope_allocation`)
	s.makeCurrent(100) // two searches use up the budget
	g := s.newGateway(s.consumer)
	for i := range 3 {
		_, _ = g.Reserve(t.Context(), client.Request{ActivityID: s.ActivityID, SKUID: fmt.Sprint("made-up-", i), UserID: "u", RequestID: "q", FirstAttempt: true})
	}
	s.want(g, "queued", client.StateQueued, client.StateQueued)
}

func TestASKUThatALaterVersionLeftBehind(t *testing.T) {
	t.Parallel()
	for _, current := range []int64{2, 20261231} {
		s := newSoldShop(t)
		s.makeCurrent(current)
		var orders client.Querier
		if current > 100 { // only the registry knows where to look
			orders = s.consumer
		}
		g := s.newGateway(orders)
		s.want(g, "late", mismatch, nothing, current)
		s.wantLookup(s.g, "late", mismatch, "it is stored")
		s.want(g, "winner", client.StateOrderCreated, client.StateOrderCreated, current)
		s.want(g, "queued", client.StateQueued, client.StateQueued, current)
		s.wantUnits(8, 2)

		s.must(s.rdb.HSet(t.Context(), s.metaKey(0), "next_version", 2).Err())
		s.register(2)
		for _, g := range []*client.Gateway{g, s.newGateway(s.consumer)} {
			s.wantRetry(g, "late", unknown, "Redis has lost the successor")
			s.wantLookup(g, "late", unknown, "Redis has lost the successor")
		}
		s.exec(drainAll + ` WHERE activity_version = 2`)
		s.want(s.newGateway(s.consumer), "late", notOnSale, mismatch, "the successor is drained")
	}
}

func TestARedisCatalogDoesNotOfferASKUThatWasLeftBehind(t *testing.T) {
	t.Parallel()
	s := on(t, "standalone", 1, 1)
	s.makeCurrent(s.Version + 1)
	catalog, _ := s.redisCatalog()
	if sale, err := catalog.Sale(s.ActivityID, s.SKUID); err == nil {
		t.Errorf("version %d is on sale", sale.Version)
	}
}

// watchedOrders calls a function before each query.
type watchedOrders struct {
	client.Querier

	before func(sql string)
}

func (o watchedOrders) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	o.before(sql)
	return o.Querier.Query(ctx, sql, args...)
}

func TestOrdersAreReadAfterTheRegistry(t *testing.T) {
	t.Parallel()
	s := newSoldShop(t)
	_, m := s.sent("last")
	s.lose(s.Sale, "last")
	s.loseSale()
	var drain sync.Once
	g := s.gateway(s.rdb, client.Options{Orders: watchedOrders{s.consumer, func(sql string) {
		if strings.Contains(sql, "sale_versions") {
			drain.Do(func() {
				_, err := s.order(m, "o-2")
				s.must(err)
				s.exec(drainAll)
			})
		}
	}}})
	s.wantLookup(g, "last", client.StateOrderCreated)
}

// The sale is created at another gateway while this one's read of Redis is on its way back.
func TestAReadThatBeganBeforeTheRequestRefusesNobody(t *testing.T) {
	t.Parallel()
	s := newSoldShop(t)
	s.SKUID += "-new"
	s.makeCurrent(s.Version)
	held, release := make(chan struct{}), make(chan struct{})
	var hold sync.Once
	rdb := s.connect()
	rdb.AddHook(onMetaReads(func(reads int) {
		if reads == 7 { // the last read of a search
			hold.Do(func() { close(held); <-release })
		}
	}))
	catalog, err := client.NewRedisCatalogOfAll(rdb, s.activity.Key)
	s.must(err)
	g := s.gatewayOf(s.rdb, catalog, client.Options{Orders: s.consumer})
	var early sync.WaitGroup
	defer early.Wait()
	early.Go(func() { _, _ = g.Reserve(t.Context(), s.click("early")) })
	<-held
	s.Buckets = 1
	s.provision(s.Sale, 1)
	s.accept(s.gateway(s.rdb, client.Options{}), "ann")
	time.AfterFunc(50*time.Millisecond, func() { close(release) }) // if the lookup comes later, it makes a read of its own
	found, err := g.Lookup(t.Context(), client.Query{ActivityID: s.ActivityID, SKUID: s.SKUID, UserID: "ann", RequestID: "q-ann"})
	if got := heard(found.State, err); got != unknown && got != client.StateQueued {
		t.Errorf("the winner hears %s", got)
	}
}

func TestDeadEndsShareAtMostTwentyQueriesPerSecond(t *testing.T) {
	t.Parallel()
	s := newSoldShop(t)
	s.loseSale()
	s.exec(drainAll)
	var queries atomic.Int64
	g := s.newGateway(watchedOrders{s.consumer, func(string) { queries.Add(1) }})
	began := time.Now()
	var crowd sync.WaitGroup
	for i := range 300 {
		link, lookup := *s.sale, nothing
		if i%2 == 0 {
			link.ActivityID, link.SKUID, lookup = fmt.Sprint(s.ActivityID, "-", i%3), fmt.Sprint("typo-", i%5), notOnSale
		}
		crowd.Go(func() { link.want(g, user(i), notOnSale, lookup) })
	}
	crowd.Wait()
	if most := 2 + int64(18*time.Since(began).Seconds()); queries.Load() > most {
		t.Errorf("%d queries, want at most %d", queries.Load(), most)
	}
}

// The gateway remembers both versions, so a retry would first ask about the earlier one.
func TestDeadEndsOfARolledSaleShareTheSameQueries(t *testing.T) {
	t.Parallel()
	s := newSoldShop(t)
	next := s.Sale
	next.Version, next.Secret = s.Version+1, s.activity.Secret(s.Version+1)
	s.register(next.Version)
	s.loseSale()
	var registry, orders atomic.Int64
	g := s.gatewayOf(s.rdb, s.catalog(next.Version, s.Sale, next), client.Options{Orders: watchedOrders{s.consumer, func(sql string) {
		if strings.Contains(sql, "sale_versions") {
			registry.Add(1)
		} else {
			orders.Add(1)
		}
	}}})
	s.wantRetry(g, "winner", client.StateOrderCreated)
	s.wantRetry(g, "queued", unknown)
	s.exec(drainAll)
	s.wantRetry(g, "queued", notOnSale)
	if orders.Load() != registry.Load() {
		t.Errorf("%d queries of the orders for %d of the registry", orders.Load(), registry.Load())
	}
}

func TestDeadEndsHoldUpNoLookup(t *testing.T) {
	t.Parallel()
	s := newSoldShop(t)
	asked, release := make(chan struct{}, 1), make(chan struct{})
	catalog, _ := s.redisCatalog()
	g := s.gatewayOf(s.rdb, catalog, client.Options{Orders: watchedOrders{s.consumer, func(sql string) {
		if strings.Contains(sql, "sale_versions") {
			asked <- struct{}{}
			<-release
		}
	}}})
	var typo sync.WaitGroup
	typo.Go(func() {
		_, _ = g.Reserve(t.Context(), client.Request{ActivityID: s.ActivityID, SKUID: "typo", UserID: "u", RequestID: "q", FirstAttempt: true})
	})
	<-asked
	s.wantLookup(g, "bob", nothing)
	close(release)
	typo.Wait()
}

func TestDeadEndsNeitherPileUpNorDelayASale(t *testing.T) {
	t.Parallel()
	const buyers, room = 4000, 3 * 1024 // a query's batch, and the queue
	s := newSoldShop(t)
	release := make(chan struct{})
	g := s.newGateway(watchedOrders{s.consumer, func(string) { <-release }})
	s.accept(g, "before")
	var crowd sync.WaitGroup
	var answered atomic.Int64
	for i := range buyers {
		crowd.Go(func() {
			_, _ = g.Reserve(t.Context(), client.Request{ActivityID: s.ActivityID, SKUID: fmt.Sprint("made-up-", i), UserID: "u", RequestID: "q", FirstAttempt: true})
			answered.Add(1)
		})
	}
	stacktest.Await(t, "answers for those who do not fit", func() bool { return answered.Load() >= buyers-room })
	if n := value(t, g, "seckill_answers_total", client.CodeNotOnSale); n > 0 {
		t.Errorf("%v buyers were refused without the registry", n)
	}
	s.accept(g, "during")
	s.wantRetry(g, "winner", client.StateOrderCreated, "while PostgreSQL hangs")
	close(release)
	crowd.Wait()
}

func TestEveryAnswerIsCounted(t *testing.T) {
	t.Parallel()
	s := newSoldShop(t)
	typo := *s.sale
	typo.SKUID += "-typo"
	g := s.newGateway(s.consumer)
	s.accept(g, "ann")
	s.wantLookup(g, "winner", client.StateOrderCreated)
	s.wantLookup(g, "bob", nothing)
	typo.wantRetry(g, "bob", notOnSale) // once alone, and once in a batch
	_, _ = g.Reserve(t.Context(), s.click("not an id"))
	for labels, want := range map[string]float64{
		"reserve QUEUED": 1, "lookup ORDER_CREATED": 1, "lookup NOT_FOUND": 1, "reserve NOT_ON_SALE": 2, "reserve INVALID_REQUEST": 1, "": 6,
	} {
		if got := value(t, g, "seckill_answers_total", strings.Fields(labels)...); got != want {
			t.Errorf("%v answers with %q, want %v", got, labels, want)
		}
	}
	if all, refused := value(t, g, "seckill_sale_not_found_total"), value(t, g, "seckill_sale_not_found_total", "not_on_sale"); all != 2 || refused != 2 {
		t.Errorf("%v sales not found, %v of them not on sale; want 2 of 2", all, refused)
	}
}

func TestAGatewaySaysWhyItCannotFindASale(t *testing.T) {
	t.Parallel()
	for reason, c := range map[string]struct {
		prefix string
		spoil  func(*soldShop)
		logged string
	}{
		"missing":  {"staging:", func(*soldShop) {}, "there is no staging:"},
		"unusable": {"", func(s *soldShop) { s.rdb.HDel(t.Context(), s.metaKey(0), "buckets") }, "no bucket count"},
		"unread":   {"", func(s *soldShop) { s.rdb.Set(t.Context(), s.metaKey(0), "of the wrong type", time.Hour) }, "WRONGTYPE"},
	} {
		s := newSoldShop(t)
		s.must(s.rdb.Del(t.Context(), s.metaKey(1)).Err())
		c.spoil(s)
		catalog, err := client.NewRedisCatalogOfAll(s.rdb, s.activity.Key)
		s.must(err)
		s.must(catalog.SetKeyPrefix(c.prefix))
		var log bytes.Buffer
		g := s.gatewayOf(s.rdb, catalog, client.Options{KeyPrefix: c.prefix, Orders: s.consumer, Logger: slog.New(slog.NewTextHandler(&log, nil))})
		for range 2 {
			_, err = g.Reserve(t.Context(), s.click("bob"))
			busy(t, err, client.KindScopeUnknown)
		}
		if n := value(t, g, "seckill_sale_not_found_total", reason); n != 2 {
			t.Errorf("%s is counted %v times, want 2", reason, n)
		}
		if !strings.Contains(log.String(), "reason="+reason) || !strings.Contains(log.String(), c.logged) {
			t.Errorf("%s: the log says %q", reason, log.String())
		}
	}
}
