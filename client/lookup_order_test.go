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
		s.must(s.rdb.HSet(ctx, made[buyer].Scope.ReservationKey(made[buyer].ReservationID), "status", "ORDER_CREATED", "order_id", noted).Err())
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
		g := s.gateway(s.rdb, client.Options{Orders: c.orders})

		for buyer, want := range c.want {
			for _, q := range []client.Query{s.byRequest(buyer), s.byID(buyer, made[buyer]), s.byUser(buyer)} {
				// A busy machine makes the gateway answer without PostgreSQL.
				stacktest.Await(t, name+": "+buyer+" hears of order "+want, func() bool { return s.wantReply(g, q, repliedOrder).OrderID == want })
			}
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

// A shop rejects the buyers of an earlier round as a matter of course, and they must hear of it.
func TestOnlyAnOrderInTheSameVersionReplacesARelease(t *testing.T) {
	t.Parallel()

	s := shopOfTwoRounds(t)
	healthy := s.selling(1, client.Options{Orders: s.owner})
	down := s.selling(1, client.Options{Orders: saletest.Pool(t, "postgres://nobody@"+stacktest.DeadAddr(t))})

	for version, want := range []client.State{client.StateReleased, client.StateOrderCreated} {
		buyer := s.newBuyer()
		released := s.hold(1, buyer, "RELEASED")

		other := s.click(buyer)
		other.RequestID = "other-" + buyer

		ordered, err := s.only[version].Reserve(t.Context(), other)
		s.must(err)
		_, err = s.order(reservation.NewOrderMessage(ordered.Reservation), "o-"+buyer)
		s.must(err)

		for _, q := range []client.Query{s.byRequest(buyer), s.byID(buyer, released)} {
			s.wantReply(healthy, q, "RELEASED stop final")

			q.PreferOrder = true
			s.wantReply(down, q, "RELEASED stop final")

			stacktest.Await(t, "the buyer hears "+string(want), func() bool {
				found, err := healthy.Lookup(t.Context(), q)
				return err == nil && found.State == want
			})
		}
	}
}
