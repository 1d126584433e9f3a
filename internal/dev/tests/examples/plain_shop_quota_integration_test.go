//go:build integration

package examples

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/dev/demo/answercheck"
	"github.com/seckill/reconciler/internal/dev/devstack/plainshop"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/setup/doctor"
	"github.com/seckill/reconciler/reservation"
)

// quotaShop sells a quota from a stock row that never runs out. Its daemon has no scheduled reconciliation within the
// test's time, so only a refusal can start a repair.
type quotaShop struct {
	oneRowShop

	quota int
}

var quotaScope = reservation.Scope{ActivityID: plainshop.Activity, SKUID: plainshop.SKU, Version: 1}

func openQuotaShop(t *testing.T, consumer plainshop.ConsumerKind, quota int, settings ...string) *quotaShop {
	t.Helper()

	settings = append(settings, "RECONCILER_RECONCILE_SETTLE=50ms", "RECONCILER_RECONCILE_QUICK=0 0 0 1 1 *")
	shop := plainshop.Open(t, stacktest.Shared(t), plainshop.Options{Consumer: consumer, Settings: append(plainshop.Patient(), settings...)})

	s := &quotaShop{oneRowShop{Shop: shop, t: t}, quota}
	s.CreateSale(plainshop.SKU, quota, 1)
	s.Exec(`UPDATE stock SET total = 1000`)
	s.StartGateway("RECONCILER_SCANNER_SEND_GRACE=" + stacktest.Patience.String())

	return s
}

func (s *quotaShop) count(query string) (n int) {
	s.t.Helper()

	if err := s.DB.QueryRow(s.t.Context(), query).Scan(&n); err != nil {
		s.t.Fatal(err)
	}

	return n
}

func (s *quotaShop) stock(field string) int {
	n, _ := s.Redis.HGet(s.t.Context(), s.Keys.Stock(quotaScope), field).Int()
	return n
}

// replicate copies the shop's keys, and returns the failover that brings that copy back.
func (s *quotaShop) replicate() (failOver func()) {
	ctx := s.t.Context()
	keys := func() []string { return s.Redis.Keys(ctx, string(s.Keys)+"{"+quotaScope.Tag()+"}*").Val() }

	copies := map[string]string{}
	for _, key := range keys() {
		copies[key] = s.Redis.Dump(ctx, key).Val()
	}

	return func() {
		tx := s.Redis.TxPipeline()
		tx.Del(ctx, keys()...)

		for key, value := range copies {
			tx.Restore(ctx, key, 0, value)
		}

		if _, err := tx.Exec(ctx); err != nil {
			s.t.Fatal(err)
		}
	}
}

// queue lets new buyers reserve units, and returns their user ids.
func (s *quotaShop) queue(buyers int) (users []string) {
	s.t.Helper()

	for range buyers {
		stacktest.Await(s.t, "a buyer is queued", func() bool {
			s.buyers++
			return s.Buy(s.t.Context(), clickOf(strconv.Itoa(s.buyers))).Code == answercheck.Queued
		})

		users = append(users, strconv.Itoa(s.buyers))
	}

	return users
}

// wantRefused waits until the buyers have a final answer, and Redis has given their units to the orders.
func (s *quotaShop) wantRefused(users []string) {
	s.t.Helper()

	stacktest.Eventually(s.t, func() error {
		refused := s.count(`SELECT count(*) FROM seckill.reservation_claim WHERE reason = 'sale_is_full'`)
		released := s.stock("released_total")

		if offered := s.stock("available"); refused != len(users) || released != len(users) || offered != 0 {
			return fmt.Errorf("of %d buyers, %d are refused and %d released; Redis offers %d units", len(users), refused, released, offered)
		}

		return nil
	})

	stacktest.Await(s.t, "the refusals have started a reconciliation of their SKU", func() bool {
		return s.count(`SELECT count(*) FROM seckill.reconcile_run WHERE selection ? 'sku_id' AND verdict IS NOT NULL`) > 0
	})

	if orders := s.count(`SELECT count(*) FROM orders WHERE status <> 'cancelled'`); orders != s.quota {
		s.t.Errorf("%d active orders for a quota of %d", orders, s.quota)
	}

	for _, user := range users {
		retry := clickOf(user)
		retry.FirstAttempt = false

		if answer := s.Buy(s.t.Context(), retry); answer.Code != answercheck.Released {
			s.t.Errorf("buyer %s hears %s", user, answer.Code)
		}
	}

	if tasks := s.count(`SELECT count(*) FROM seckill.manual_task`); tasks > 0 {
		s.t.Errorf("tasks have opened:\n%s", s.Run("task", "list"))
	}

	s.wantText(s.Run("report", "sale", "--activity", plainshop.Activity), "the sale was already full")
}

// The inserting consumer stores no version, and retries the quota's error. It has more refused buyers than
// fencer.max_release would let the daemon release.
func TestARedisFailoverDoesNotExceedTheQuota(t *testing.T) {
	t.Parallel()

	const (
		kept    = 2
		lost    = 30
		refused = 25
	)

	for _, consumer := range []plainshop.ConsumerKind{plainshop.BuiltIn, plainshop.Inserting} {
		t.Run(string(consumer), func(t *testing.T) {
			t.Parallel()

			s := openQuotaShop(t, consumer, kept+lost)
			s.sell(kept)
			failOver := s.replicate()
			s.sell(lost)
			failOver()

			users := s.queue(refused)
			s.StartDaemon()
			s.wantRefused(users)
		})
	}
}

func TestLatePaymentsLeaveNoRoomForNewBuyers(t *testing.T) {
	t.Parallel()

	const (
		quota    = 10
		paidLate = 4
	)

	for _, consumer := range []plainshop.ConsumerKind{plainshop.BuiltIn, plainshop.Inserting} {
		t.Run(string(consumer), func(t *testing.T) {
			t.Parallel()

			s := openQuotaShop(t, consumer, quota, "RECONCILER_RETURNS_ENABLED=true", "RECONCILER_RETURNS_EVERY=200ms", "RECONCILER_RETURNS_GRACE=100ms")
			s.StartDaemon()
			s.sell(quota)

			for _, order := range s.Orders()[:paidLate] {
				s.Cancel(order.ID)
			}

			stacktest.Await(t, "the cancelled units are on sale", func() bool { return s.stock("available") == paidLate })

			// The buyers come before reselling has seen the payments.
			s.Run("job", "pause", "returns", "--reason", "test")
			s.Consumer.Pause()
			users := s.queue(paidLate)

			s.Exec(`WITH paid AS (UPDATE orders SET status = 'paid' WHERE status = 'cancelled' RETURNING id)
				UPDATE stock SET sold = sold + (SELECT count(*) FROM paid)`)
			stacktest.Await(t, "the last count is over", func() bool {
				return s.count(`SELECT count(*) FROM seckill.quota_count WHERE valid_until > clock_timestamp()`) == 0
			})

			s.Consumer.Resume()
			s.wantRefused(users)
		})
	}
}

func TestDoctorSaysWhereTheQuotaDoesNotApply(t *testing.T) {
	t.Parallel()

	s := openQuotaShop(t, plainshop.Inserting, 10)
	s.sell(1)
	s.wantText(s.quotaRows(), "ok: PostgreSQL refuses orders beyond the quota")

	for _, step := range []struct{ change, undo, want string }{
		{
			`ALTER TABLE seckill.reservation_claim DISABLE TRIGGER within_quota`, `ALTER TABLE seckill.reservation_claim ENABLE TRIGGER within_quota`,
			"broken: the trigger within_quota is missing or disabled",
		},
		{`UPDATE seckill.scope SET imported = true`, `UPDATE seckill.scope SET imported = false`, "ok: imported sales have no quota"},
		{
			`UPDATE seckill.scope_allocation SET quota_unknown = true`, `UPDATE seckill.scope_allocation SET quota_unknown = false`,
			"warning: the quota is not enforced where PostgreSQL may have lost",
		},
		{
			`ALTER FUNCTION seckill.quota_room OWNER TO plain_consumer`, `ALTER FUNCTION seckill.quota_room OWNER TO CURRENT_USER`,
			"warning: no quota is enforced, because plain_consumer cannot count",
		},
	} {
		s.Exec(step.change)
		s.wantText(s.quotaRows(), step.want)
		s.Exec(step.undo)
	}

	s.Run("sale", "create", "--activity", plainshop.Activity, "--sku", plainshop.SKU, "--version", "2",
		"--total", "5", "--buckets", "1", "--starts", "now", "--ends", "+2h")
	s.sell(1)
	s.wantText(s.quotaRows(), "ok: orders without a version are refused only when all live versions")
}

func (s *quotaShop) quotaRows() string {
	s.t.Helper()

	out, _ := s.Try("doctor", "--output", "json") // a broken row makes it fail

	var report doctor.Report
	if err := json.Unmarshal([]byte(out), &report); err != nil {
		s.t.Fatalf("%v in %s", err, out)
	}

	var lines []string

	for _, row := range report.Rows {
		if row.Check == "quota" {
			lines = append(lines, string(row.State)+": "+row.Why)
		}
	}

	return strings.Join(lines, "\n")
}
