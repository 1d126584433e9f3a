//go:build integration

package main

import (
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// newVersionlessRounds sells 2 units in a first round, and 3 of 4 in a second.
func newVersionlessRounds(t *testing.T) *stockShop {
	t.Helper()

	s := newOneRowShop(t)
	s.versionless = true
	s.sell(2)
	s.startSecondRound(4)
	s.sell(3)

	return s
}

func TestAFailoverInASecondRoundNeedsNoOperator(t *testing.T) {
	t.Parallel()

	s := newVersionlessRounds(t)
	s.failOver(s.at(2, 0), "buyer4", "buyer5")

	s.run(exitDone, "reconcile --repair --yes")
	s.wantStock(s.at(2, 0), "ACTIVE", 1, 3)
	s.run(exitDone, "reconcile --deep")
}

func TestOneCommandPlacesTheOrdersThatASecondRoundCannotClaim(t *testing.T) {
	t.Parallel()

	for name, columns := range map[string]string{
		"backfilled claims":           `reason = 'existing_order'`,
		"claims older than the round": `claimed_at = claimed_at - interval '5 minutes'`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := newVersionlessRounds(t)
			s.failOver(s.at(2, 0), "buyer4", "buyer5")
			s.sql(`ALTER TABLE seckill.reservation_claim DISABLE TRIGGER guard_row;
				UPDATE seckill.reservation_claim SET ` + columns + `;
				ALTER TABLE seckill.reservation_claim ENABLE ALWAYS TRIGGER guard_row`)
			s.run(exitIncomplete, "reconcile --repair --yes", "place-orders")

			s.run(exitFailed, "sale place-orders $ACTIVITY --version 9")
			s.run(exitFailed, "sale place-orders $ACTIVITY --version 1 --yes", "add --sku")
			s.run(exitDone, "sale place-orders $SKU --version 1 --dry-run", "ORDERS")
			s.run(exitDone, "sale place-orders $ACTIVITY --version 2")
			s.wantClaims("buyer1:1 buyer2:1 buyer3: buyer4:2 buyer5:2") // Redis still has buyer3

			s.run(exitDone, "reconcile --repair --yes")
			s.wantStock(s.at(2, 0), "ACTIVE", 1, 3)
		})
	}
}

func TestASecondRoundIsNotChargedMoreOrdersThanItHasUnits(t *testing.T) {
	t.Parallel()

	s := newVersionlessRounds(t)
	s.failOver(s.at(2, 0), "buyer4", "buyer5")
	s.sell(2)

	s.run(exitIncomplete, "reconcile --repair --yes", "place-orders")
	s.wantStock(s.at(2, 0), "ACTIVE", 1, 3)
}

// inBothViews runs a test in a reselling shop of 10 units, with each form of the stock view.
func inBothViews(t *testing.T, test func(s *stockShop, showsFree bool)) {
	t.Helper()

	for name, showsFree := range map[string]bool{"total and sold": false, "free": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := newOneRowShop(t)
			s.allowCancellations()
			s.env = append(s.env, "RECONCILER_RETURNS_ENABLED=true", "RECONCILER_RETURNS_GRACE=1ms")
			if showsFree {
				s.sql(`DROP VIEW seckill.stock_evidence;
					CREATE VIEW seckill.stock_evidence AS SELECT act AS activity_id, sku AS sku_id, total - sold AS free FROM public.stock;
					GRANT SELECT ON seckill.stock_evidence TO seckill_daemon, seckill_operator`)
			}

			test(s, showsFree)
		})
	}
}

// markCancelled cancels orders of any round, or accepts their late payments. The row's counter follows.
func (s *stockShop) markCancelled(cancelled bool, buyers ...string) {
	s.t.Helper()

	s.sql(`UPDATE public.sales SET cancelled = $1 WHERE rid = ANY ($2)`, cancelled, buyers)
	s.sql(`UPDATE stock SET sold = (SELECT count(*) FROM public.sales WHERE NOT cancelled)`)
}

func TestStatusNamesTheCancelledUnitsOfAReplacedRound(t *testing.T) {
	t.Parallel()

	inBothViews(t, func(s *stockShop, _ bool) {
		s.sql(`UPDATE stock SET total = 1000`)
		s.sell(6)
		s.startSecondRound(4)

		s.markCancelled(true, "buyer1", "buyer2")
		s.wantSaid("status", true, `--version 2 --add 2 --reason "earlier-round-v2-1"`)
		s.run(exitDone, "sale supply $SKU --version 2 --add 2 --reason earlier-round-v2-1")
		s.wantSaid("status", false, "--add")

		s.markCancelled(true, "buyer3", "buyer4")
		s.wantSaid("status", true, `--add 2 --reason "earlier-round-v2-3"`)
		s.wantSaid("report sale --output json --activity "+s.scope.ActivityID, true, `"withdrawn": 6`, `"held_by_cancelled": 2`, `"left": 6`, `"replaced"`)

		s.run(exitDone, "sale supply $SKU --version 2 --withdraw 1 --reason damaged")
		s.wantSaid("status", true, "have 4 cancelled orders", "added since: 2", "--add 2")

		s.inRedis("DEL", reservation.DefaultKeyspace.Meta(s.scope), reservation.DefaultKeyspace.Stock(s.scope))
		s.wantSaid("status", true, "an earlier round left unsold, or whose orders were cancelled")
		s.wantSaid("status", false, "cancelled in an earlier round")
	})
}

func TestBesideADaemonStatusCountsNoOrdersOfASecondRound(t *testing.T) {
	t.Parallel()

	inBothViews(t, func(s *stockShop, _ bool) {
		lease, err := pgstore.AcquireLease(s.t.Context(), pgstore.LeaseOptions{URL: s.url, Holder: "test", TTL: time.Hour, ConnectTimeout: time.Minute})
		if err != nil {
			s.t.Fatal(err)
		}
		defer lease.Release(s.t.Context())

		s.sell(6)
		s.startSecondRound(4)
		s.markCancelled(true, "buyer1", "buyer2")
		s.run(exitDone, "reconcile")
		s.sell(3)

		s.env = append(s.env, "RECONCILER_RETURNS_ENABLED=false", "RECONCILER_SCOPES_DISCOVER=off") // both look up some orders
		s.sql(`REVOKE SELECT ON seckill.order_evidence FROM seckill_daemon, seckill_operator`)
		s.run(exitDone, "status", "--version 2 --add 2")
	})
}

func TestTheRowCoversOnlyTheLatePaymentsOfAReplacedRound(t *testing.T) {
	t.Parallel()

	inBothViews(t, func(s *stockShop, showsFree bool) {
		const repair = "reconcile --repair --yes"

		s.sell(10)
		s.markCancelled(true, "buyer1")
		s.run(exitDone, repair+" --checks cancelled_order_holds_stock")
		s.sell(1)
		s.sql(`UPDATE stock SET total = 30`)
		s.startSecondRound(5)

		s.markCancelled(false, "buyer1")
		s.run(exitDone, repair)
		s.wantSaid("task list", false, "oversold", "deficit")
		s.wantSaid("status", showsFree, "Your table has 19 free")
		s.wantSaid("status --output json", false, `"status": "true"`)

		s.sql(`UPDATE stock SET total = 10`)
		s.run(exitDrift, repair)
		s.wantSaid("task list", true, "oversold", "deficit")

		s.sql(`UPDATE stock SET total = 30`)
		s.run(exitDone, repair)
		s.wantSaid("task list", false, "oversold", "deficit")

		// A failover has lost this order, and its unit was sold again.
		saletest.BeyondQuota(s.t, s.db, func() {
			s.sql(`INSERT INTO public.sales VALUES ('o-lost', 'lost', $1, $2, 1, 0)`, s.scope.ActivityID, s.scope.SKUID)
		})
		s.sql(`UPDATE stock SET sold = sold + 1`)
		s.run(exitDrift, repair)
		s.wantSaid("task list", true, "oversold", "deficit")
		s.wantSaid("status --output json", true, `"status": "true"`)
	})
}
