//go:build integration

package examples

import (
	"encoding/json"
	"strconv"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/dev/demo/answercheck"
	"github.com/seckill/reconciler/internal/dev/devstack/plainshop"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
)

// oneRowShop is a plain shop whose test never touches the stock view.
type oneRowShop struct {
	*plainshop.Shop

	t      *testing.T
	buyers int
}

func (s *oneRowShop) sell(units int) {
	s.t.Helper()

	want := len(s.Orders()) + units
	for range units {
		stacktest.Await(s.t, "a buyer is queued", func() bool { // the gateway may still know an older version
			s.buyers++

			return s.Buy(s.t.Context(), clickOf(strconv.Itoa(s.buyers))).Code == answercheck.Queued
		})
	}

	stacktest.Await(s.t, "the buyers have their orders", func() bool { return len(s.Orders()) == want })
}

func (s *oneRowShop) command(verb string, version int, flags ...string) []string {
	return append([]string{"scope", verb, "--activity", plainshop.Activity, "--sku", plainshop.SKU, "--version", strconv.Itoa(version)}, flags...)
}

// wantHealthy checks that Redis offers exactly the shop's free units, and that no task has ever opened.
func (s *oneRowShop) wantHealthy(when string) {
	s.t.Helper()

	s.AwaitBalance(plainshop.SKU)
	s.Run("reconcile", "--deep", "--repair", "--yes", "--wait", "1m")

	var tasks []string
	err := s.DB.QueryRow(s.t.Context(), `SELECT ARRAY(SELECT concat_ws(' ', kind, cause, scope) FROM seckill.manual_task)`).Scan(&tasks)
	if err != nil || len(tasks) > 0 {
		s.t.Fatalf("%s: tasks %q, %v", when, tasks, err)
	}
}

func (s *oneRowShop) wantText(got, want string) {
	s.t.Helper()

	if !strings.Contains(strings.Join(strings.Fields(got), " "), want) {
		s.t.Errorf("%q is missing in:\n%s", want, got)
	}
}

func (s *oneRowShop) deleteFirstVersion() {
	ctx := s.t.Context()

	keys := s.Redis.Scan(ctx, 0, string(s.Keys)+"*:v:1:*", 10_000).Iterator()
	for key := range keys.Vals(ctx) {
		s.Redis.Del(ctx, key)
	}
}

func openOneRowShop(t *testing.T, settings ...string) *oneRowShop {
	t.Helper()

	settings = append(settings, "RECONCILER_RECONCILE_SETTLE=50ms")
	s := &oneRowShop{t: t, Shop: plainshop.Open(t, stacktest.Shared(t), plainshop.Options{Settings: append(plainshop.Patient(), settings...)})}
	s.CreateSale(plainshop.SKU, 100, 1)

	s.StartGateway("RECONCILER_SCANNER_SEND_GRACE=" + stacktest.Patience.String())
	s.StartDaemon("RECONCILER_FENCER_EVERY=100ms", "RECONCILER_FENCER_SETTLE=200ms")

	return s
}

func TestOneStockRowServesRollsAndRounds(t *testing.T) {
	t.Parallel()

	s := openOneRowShop(t, "RECONCILER_RETURNS_ENABLED=true", "RECONCILER_RETURNS_EVERY=200ms", "RECONCILER_RETURNS_GRACE=100ms")
	cancel := func(order int) { s.Cancel(s.Orders()[order].ID) }

	s.sell(8)
	s.Roll(2)
	s.sell(3)
	s.Roll(1)
	s.sell(2)
	s.wantHealthy("after two rolls")

	s.Exec(`UPDATE seckill.scope SET starts_at = now() - interval '9 days', ends_at = now() - interval '8 days',
		retention_until = now() - interval '1 day' WHERE activity_version = 1`)
	s.deleteFirstVersion()

	// The shop's orders name no version. Until their claims do, a cancelled one belongs to no round.
	s.Run("job", "run", "reconcile-quick")
	stacktest.Await(t, "the daemon has recorded the orders' version", func() (placed bool) {
		err := s.DB.QueryRow(t.Context(), `SELECT bool_and(activity_version IS NOT NULL) FROM seckill.reservation_claim`).Scan(&placed)

		return err == nil && placed
	})

	cancel(8) // of version 2
	s.wantText(s.Run("status"), "--version 3 --add 1")
	s.Run(s.command("supply", 3, "--add", "1", "--reason", "cancelled")...)
	cancel(11) // of version 3
	s.wantHealthy("after a retention")

	s.wantText(s.Run(s.command("supply", 3, "--withdraw", "4", "--reason", "damaged")...), "Lower your stock by 4 now")
	s.Exec(`UPDATE stock SET total = 96`)

	s.Run(s.command("create", 4, "--total", "85", "--starts", "now", "--ends", "+2h", "--yes")...)
	s.wantHealthy("beside the replaced version")
	s.Run(s.command("close", 3, "--reason", "replaced", "--yes")...)
	s.sell(2)
	cancel(13) // of version 4
	s.wantHealthy("in a new round")

	_, err := s.Try(s.command("supply", 4, "--add", "5", "--reason", "not delivered")...)
	if err == nil {
		t.Fatal("units that earlier versions have sold were added")
	}
	s.wantText(err.Error(), "has 84 free, which is 5 too few")

	cancel(9) // of the first round
	s.Run(s.command("supply", 4, "--add", "1", "--reason", "cancelled in the first round")...)
	s.Roll(2)
	s.wantHealthy("after a roll of the new round")
}

func TestARollKeepsSalesByStaffInThePlainShopsReport(t *testing.T) {
	t.Parallel()

	s := openOneRowShop(t)
	report := []string{"report", "sale", "--activity", plainshop.Activity}

	s.sell(3)
	s.Exec(`UPDATE stock SET sold = sold + 2`)
	s.Run(s.command("supply", 1, "--follow", "--reason", "sold by staff")...)
	_, _ = s.Try("reconcile", "--deep", "--repair", "--yes", "--wait", "1m") // it reports the counter
	s.Run("task", "approve", "--kind", "sold_mismatch", "--activity", plainshop.Activity, "--action", "accept", "--reason", "sold by staff", "--yes")
	s.Roll(1)

	var got struct {
		Total struct {
			Units map[string]int `json:"units"`
		} `json:"total"`
	}
	if err := json.Unmarshal([]byte(s.Run(append(report, "--output", "json")...)), &got); err != nil {
		t.Fatal(err)
	}

	if u := got.Total.Units; u["offered"] != 100 || u["withdrawn"] != 2 || u["sold_without_order"] != 2 || u["left"] != 95 || u["unexplained"] != 0 {
		t.Errorf("the units: %v", u)
	}

	s.wantText(s.Run(report...), `rolled SKU 88001 to a new version ("another bucket count")`)

	s.deleteFirstVersion()
	if status := s.Run("status", "--all"); strings.Contains(status, "unreadable") {
		t.Errorf("a lost rolled version needs nobody:\n%s", status)
	}
}
