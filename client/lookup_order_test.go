package client_test

import (
	"context"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/devstack/saletest"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
	"github.com/seckill/reconciler/reservation"
)

// inRecovery makes a primary say that it is a standby.
type inRecovery struct{ client.Querier }

func (r inRecovery) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	return r.Querier.Query(ctx, strings.ReplaceAll(sql, "pg_is_in_recovery()", "true"), args...)
}

func TestALookupTakesTheNumberFromTheOrder(t *testing.T) {
	t.Parallel()

	s := shopOn(t, "standalone", 1, 10)
	ctx := t.Context()
	made := map[string]client.Result{}

	for buyer, noted := range map[string]string{"same": "o-same", "empty": "", "temporary": "tmp-1", "lost": "o-same", "deleted": "o-deleted", "fenced": "o-fenced"} {
		made[buyer] = s.accept(s.g, buyer)
		s.must(s.rdb.HSet(ctx, reservation.DefaultKeyspace.Reservation(made[buyer].Scope, made[buyer].ReservationID), "status", "ORDER_CREATED", "order_id", noted).Err())
	}

	for _, buyer := range []string{"same", "empty", "temporary", "deleted"} {
		_, err := s.order(reservation.NewOrderMessage(made[buyer].Reservation), "o-"+buyer)
		s.must(err)
	}

	s.fence(made["fenced"])

	_, err := s.owner.Exec(ctx, `DELETE FROM shop.orders WHERE order_id = 'o-deleted'`)
	s.must(err)

	for name, c := range map[string]struct {
		orders client.Querier
		want   map[string]string
	}{
		"primary": {s.owner, map[string]string{"same": "o-same", "empty": "o-empty", "temporary": "o-temporary", "lost": "", "deleted": "o-deleted", "fenced": "o-fenced"}},
		"standby": {inRecovery{s.owner}, map[string]string{"temporary": "o-temporary", "lost": "o-same"}},
		"down":    {saletest.Pool(t, "postgres://nobody@"+stacktest.DeadAddr(t)), map[string]string{"temporary": "tmp-1", "lost": "o-same"}},
	} {
		g := s.gateway(s.rdb, client.Options{Orders: c.orders, CheckOrderNumber: true})

		for buyer, want := range c.want {
			for _, q := range []client.Query{s.byRequest(buyer), s.byID(buyer, made[buyer]), s.byUser(buyer)} {
				// A busy machine makes the gateway answer without PostgreSQL.
				stacktest.Await(t, name+": "+buyer+" hears of order "+want, func() bool { return s.wantReply(g, q, repliedOrder).OrderID == want })
			}
		}
	}
}

// The shared query is paced, so a program that looks its winners up in a loop would crawl.
func TestAnOrderInRedisCostsNoQueryUnlessTheProgramOptsIn(t *testing.T) {
	t.Parallel()

	s := shopOfTwoRounds(t)
	orders := &heldQueries{Querier: s.owner}
	g := s.selling(1, client.Options{Orders: orders, CheckQueued: true})
	ordered := s.hold(1, "ann", "order")

	byRequest := s.byUser("ann")
	byRequest.RequestID = ordered.Reservation.RequestID

	for _, q := range []client.Query{byRequest, s.byID("ann", ordered), s.byUser("ann")} {
		s.wantReply(g, q, repliedOrder)

		if n := orders.started.Load(); n != 0 {
			t.Fatalf("%+v: %d queries", q, n)
		}
	}
}

func TestARefusalOfAQueuedRequestNeedsPostgres(t *testing.T) {
	t.Parallel()

	s := shopOn(t, "standalone", 1, 1)
	s.accept(s.g, "ann")

	r, err := s.gateway(s.rdb, client.Options{}).Reserve(t.Context(), s.click("bob"))
	if err != nil || r.Accepted() || r.Local {
		t.Fatalf("%+v, %v; want a stored refusal", r, err)
	}

	down := s.gateway(s.rdb, client.Options{Orders: saletest.Pool(t, "postgres://nobody@"+stacktest.DeadAddr(t))})
	q := s.byRequest("bob")
	s.wantReply(down, q, "SOLD_OUT stop final")

	q.WasQueued = true
	s.wantReply(down, q, repliedBusy)
	s.awaitReply(s.gateway(s.rdb, client.Options{Orders: s.owner}), q, repliedBusy, "SOLD_OUT stop final")
}

func TestAnActiveOrderCountsOnlyInItsVersion(t *testing.T) {
	t.Parallel()

	s := shopOfTwoRounds(t)
	healthy := s.selling(1, client.Options{Orders: s.owner})
	down := s.selling(1, client.Options{Orders: saletest.Pool(t, "postgres://nobody@"+stacktest.DeadAddr(t))})

	for version := range 2 {
		buyer := s.newBuyer()
		ordered := s.hold(version, buyer, "order?")

		stacktest.Await(t, "the order is found", func() bool {
			order, found := healthy.ActiveOrder(t.Context(), ordered.Scope.VersionID(), buyer)
			return found && order.State == client.StateOrderCreated && order.ReservationID == ordered.ReservationID
		})

		if order, found := healthy.ActiveOrder(t.Context(), s.versions[1-version].ScopeOf(buyer).VersionID(), buyer); found {
			t.Errorf("the other version has %+v", order)
		}

		if order, found := down.ActiveOrder(t.Context(), ordered.Scope.VersionID(), buyer); found {
			t.Errorf("without PostgreSQL: %+v", order)
		}
	}
}

// The buyer's order is sought in the version of the rejected reservation, which this kind of claim does not name.
func TestARejectionWithoutAVersionKeepsThatOfItsReservation(t *testing.T) {
	t.Parallel()

	s := shopOfTwoRounds(t)
	g := s.selling(1, client.Options{Orders: s.owner, CheckQueued: true})

	for version := range 2 {
		for _, hashLost := range []bool{false, true} {
			buyer := s.newBuyer()
			rejected := s.hold(version, buyer, "QUEUED")

			if hashLost { // only the user key shows the version
				s.must(s.rdb.Del(t.Context(), reservation.DefaultKeyspace.Reservation(rejected.Scope, rejected.ReservationID)).Err())
			}

			_, err := s.owner.Exec(t.Context(), `SELECT seckill.reject_reservation($1, 'one order per buyer')`, rejected.ReservationID)
			s.must(err)

			var found client.Found

			stacktest.Await(t, "the rejection is seen", func() bool {
				found, err = g.Lookup(t.Context(), s.byID(buyer, rejected))
				return err == nil && found.State == client.StateReleasing
			})

			if found.Scope != rejected.Scope {
				t.Errorf("hash lost %t: a reservation of %v is reported in %v", hashLost, rejected.Scope, found.Scope)
			}
		}
	}
}
