//go:build integration

package console_test

import (
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/fencer/earlyrecovery"
	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/migrations"
	"github.com/seckill/reconciler/reservation"
)

// sellUnits makes orders that Redis knows of.
func (s *shop) sellUnits(scope reservation.Scope, n int) {
	s.t.Helper()
	scripts := saletest.Scripts(s.t, s.redis)
	for i := range n {
		user := fmt.Sprint("buyer-", scope.Version, "-", i)
		p := saletest.NewPurchase(scope, user, "q-"+user)
		p.Reserve(s.t, scripts, time.Hour, reservation.StatusEnqueued, reservation.StatusOrderCreated)
		if err := p.Sell(s.t.Context(), s.db); err != nil {
			s.t.Fatal(err)
		}
	}
}

func TestPagesOfferToSellTheUnitsThatWereCancelledAfterTheEnd(t *testing.T) {
	t.Parallel()

	for _, resells := range []bool{true, false} {
		s := newShop(t, func(c *config.Config) { c.Returns.Enabled = resells })
		scope := s.sell(stacktest.Scope(t), 1, 5, 1).Scopes()[0]
		activity := "/activities/" + scope.ActivityID

		s.sellUnits(scope, 5)
		s.colleague(activity+"/reschedule", fields{"ends": "now", "force": "true"})
		s.exec(`SELECT shop.cancel_order(order_id) FROM shop.orders ORDER BY order_id LIMIT 2`)

		if _, err := s.daemon.Step(t.Context(), daemon.JobReconcileQuick); err != nil {
			t.Fatal(err)
		}

		for _, path := range []string{"/", activity, versionPath(scope)} {
			if page := s.browser(changeToken).page(path); strings.Contains(page, "2 units came back to a sale that has ended") != resells {
				t.Errorf("with reselling %t, %s says:\n%s", resells, path, page)
			}
		}
	}
}

func TestARollChangesNoFigureOfThePages(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	scopes := s.sellToo("gone", "tee")
	gone, tee := scopes[0], scopes[1]
	s.sellUnits(gone, 50)
	s.sellUnits(tee, 12)
	s.exec(`SELECT shop.pay_order(order_id) FROM shop.orders WHERE sku_id = 'gone' OR user_id = 'buyer-7-0'`)
	v := s.browser(changeToken)
	shows := func(sold, teeSold int) {
		t.Helper()
		s.daemon.Once(t.Context())
		reads(t, v.page("/"), "Activities", fmt.Sprintf("selling 2 sold out 1 %d %d", sold, 300-sold), "Orders were counted")
		page := v.page(s.activityPath() + "?sort=sku")
		reads(t, page, fmt.Sprintf("Sold %d Total: 300 Paid 51 Unpaid: %d Available %d", sold, sold-51, 300-sold), fmt.Sprint("Units sold ", sold),
			"gone sold out", "Sold out after:", "50 50 0", "tee selling", fmt.Sprintf("%d 1 %d –", teeSold, 50-teeSold))
		if rows := strings.Count(page, `<tr class="level-`); rows != 3 {
			t.Errorf("%d rows for 3 SKUs", rows)
		}
	}
	shows(62, 12)
	s.operate(func(m *sales.Manager) error {
		_, err := m.Roll(t.Context(), sales.Roll{ActivityID: tee.ActivityID, To: 8}, "alice", "new prices")
		return err
	})
	shows(62, 12)
	rolled := versionPath(tee)
	tee.Version = 8
	s.sellUnits(tee, 5)
	shows(67, 17)

	reads(t, v.page(s.activityPath()+"?version=7"), "Version 7", "Sold 62 Total: 62", "Available 0", "Units sold 62", "tee rolled to v8")
	reads(t, v.page(s.activityPath()+"?version=8"), "Version 8", "Sold 5 Total: 238", "Available 233", "Units sold 5")
	reads(t, v.page(rolled), "rolled to v8", "Available 0 Total: 12", "closed 50 0 12")
	reads(t, v.page("/?show=ended&q=tee"), "tee · v7 rolled to v8", " 0 12 0 ")
	_, preview := v.submit(s.activityPath(), s.activityPath()+"/pause", url.Values{"dry_run": {"true"}, "version": {"8"}})
	reads(t, v.press(preview, "pause", "a break"), "Paused.", "Sold 67")

	if _, err := migrations.InstallEvidence(t.Context(), s.db.Config().ConnString(), `SELECT reservation_id, order_id, request_id, activity_id, sku_id,
		activity_version, bucket_id, user_id, status <> 'CANCELLED' AS active, created_at FROM shop.orders`, nil); err != nil {
		t.Fatal(err)
	}
	reads(t, v.page(s.activityPath()), "Sold 67", "!Paid")
	s.exec(`ALTER VIEW seckill.order_evidence RENAME TO gone`)
	reads(t, v.page("/"), "67 233")
	reads(t, v.page(s.activityPath()), "Sold 67", "The orders could not be read", "events may be missing", "!Units sold", "!Sold out after")
}

func TestSalesAfterAReusedOrderCountAreSold(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	tee := s.sellToo("tee")[0]
	s.exec(`INSERT INTO shop.orders (order_id, reservation_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id, status)
		SELECT id, id, id, $1, 'tee', 7, 0, id, 'CANCELLED' FROM generate_series(1, 5000) AS n, concat('resold-', n) AS id`, tee.ActivityID)
	v := s.browser(readToken)
	reads(t, v.page(s.activityPath()), "Sold 0 Total: 250", "5,000 Still holding a unit: 0")
	s.sellUnits(tee, 3)
	reads(t, v.page(s.activityPath()), "Sold 3 Total: 250", "Available 247", "5,000 Still holding a unit: 0")
}

func TestPaidAndCancelledOrdersAreShownWithoutRedis(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	tee := s.sellToo("tee")[0]
	s.sellUnits(tee, 5)
	s.exec(`SELECT shop.cancel_order(order_id) FROM shop.orders WHERE user_id = 'buyer-7-0'`)
	s.exec(`SELECT shop.pay_order(order_id) FROM shop.orders WHERE user_id IN ('buyer-7-1', 'buyer-7-2')`)
	s.redis.Del(t.Context(), reservation.DefaultKeyspace.Meta(tee), reservation.DefaultKeyspace.Stock(tee))
	reads(t, s.browser(readToken).page(s.activityPath()), "Paid 2 Unpaid", "Available ≥ 200", "Cancelled orders 1 Still", "– 2 –")
}

// The units of cancelled orders stay in the old version, and count neither as sold nor as available.
func TestARollAfterCancellationsShowsTheUnitsOnSale(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	tee := s.sellToo("tee")[0]
	s.sellUnits(tee, 12)
	v := s.browser(readToken)
	s.daemon.Once(t.Context())
	s.exec(`SELECT shop.cancel_order(order_id) FROM shop.orders WHERE user_id IN ('buyer-7-0', 'buyer-7-1')`)
	s.operate(func(m *sales.Manager) error {
		_, err := m.Roll(t.Context(), sales.Roll{ActivityID: tee.ActivityID, To: 8}, "alice", "resell")
		return err
	})
	tee.Version = 8
	for _, sold := range []int{12, 10} { // before a reconciliation has seen the cancellations, and after
		reads(t, v.page("/"), fmt.Sprintf("selling 2 %d 238", sold))
		reads(t, v.page(s.activityPath()), "Sold 10 Total: 250", "Available 238", "Still holding a unit: 2")
		reads(t, v.page(versionPath(tee)), "Available 38 Total: 38")
		s.daemon.Once(t.Context())
	}

	tee.Version = 7
	s.redis.Del(t.Context(), reservation.DefaultKeyspace.Meta(tee), reservation.DefaultKeyspace.Stock(tee))
	reads(t, v.page(versionPath(tee)), "rolled to v8", "needs no repair", "!unreadable")
}

func TestARushAndAWaitBetweenTwoSamplesAreCharted(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	v, scripts := s.browser(readToken), saletest.Scripts(t, s.redis)
	var ids []string
	for i := range 7 {
		ids = append(ids, s.reserveFor(strconv.Itoa(i), time.Hour))
	}
	step := func(job string) {
		t.Helper()
		if _, err := s.daemon.Step(t.Context(), job); err != nil {
			t.Fatal(err)
		}
	}
	step(daemon.JobBacklog)
	seen := earlyrecovery.Seen{Waits: worker.Waits{Waits: []worker.Wait{{Cause: worker.WaitUnsent, Buyers: 7, Longest: 45 * time.Second, Sale: s.spec.ID()}}}}
	if err := errors.Join(
		s.daemon.Monitor.RecordCheck(t.Context(), time.Now(), seen),
		s.daemon.Monitor.RecordCheck(t.Context(), time.Now(), earlyrecovery.Seen{Complete: true}),
	); err != nil {
		t.Fatal(err)
	}
	for i, id := range ids {
		s.buy(t, strconv.Itoa(i), id)
		saletest.Take(t, scripts, id, saletest.Walking(s.scopeOf(strconv.Itoa(i)), reservation.StatusEnqueued, reservation.StatusOrderCreated)...)
	}
	for range 2 { // before the next sample, and after it
		reads(t, v.page("/"), "Undecided 0 now", "Longest wait 45 s", "Charts as a table", " 7 45 s")
		step(daemon.JobSamples)
	}
}
