//go:build integration

package fiveshops_test

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/reservation"
)

func TestOnlyANewShopStartsWithRepairsAndAToken(t *testing.T) {
	t.Parallel()

	const everything = "--gateway --stock stock.sql"

	for name, c := range map[string]struct {
		flags          string
		reservationIDs []string // of earlier orders
		acts, resells  bool
	}{
		"a new shop":                    {flags: everything, acts: true, resells: true},
		"without a stock view":          {flags: "--gateway", acts: true},
		"a placeholder in an old order": {flags: everything, reservationIDs: []string{"00000000-0000-0000-0000-000000000000"}, acts: true, resells: true},
		"a gateway of its own":          {flags: "--stock stock.sql"},
		"a sale that Redis lacks":       {flags: everything, reservationIDs: []string{"rsv-0123456789abcdef"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := openWithoutSale(t, stacktest.Shared(t))
			for _, id := range c.reservationIDs {
				s.must(s.insert(reservation.Reservation{ID: id, ActivityID: "10001", SKUID: sku, UserID: "ann", RequestID: "click"}))
			}

			out := strings.Join(strings.Fields(s.planFirstSale(0, strings.Fields(c.flags)...)), " ")
			planned := s.settingsIn("config.yaml")

			for what, got := range map[string]bool{
				"acts":                planned.Mode == config.ModeAct,
				"has a token":         planned.Admin.ChangeTokenSHA256 != "",
				"is told so":          strings.Contains(out, "mode: act") && strings.Contains(out, "console.token"),
				"is spared a DECIDE:": !strings.Contains(s.planned("config.yaml"), "DECIDE: Redis has no sale"),
			} {
				if got != c.acts {
					t.Errorf("the shop %s: %t\n%s", what, got, out)
				}
			}

			if planned.Returns.Enabled != c.resells || strings.Contains(out, "reselling is on") != c.resells {
				t.Errorf("reselling is on: %t\n%s", planned.Returns.Enabled, out)
			}
		})
	}
}

func TestPlanningAgainKeepsTheConsolesToken(t *testing.T) {
	t.Parallel()

	s := openWithoutSale(t, stacktest.Shared(t))
	out := s.planFirstSale(0, "--gateway")
	token := strings.TrimSpace(s.planned("console.token"))
	file := filepath.Join(s.dir, "adoption", "console.token")

	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 || strings.Contains(out+s.planned("config.yaml"), token) {
		t.Errorf("the token is not private: %v, %v", info, err)
	}

	wantKept := func(when string) {
		s.planFirstSale(0, "--gateway", "--stock", "stock.sql")

		if hash := s.settingsIn("config.yaml").Admin.ChangeTokenSHA256; hash != fmt.Sprintf("%x", sha256.Sum256([]byte(token))) {
			t.Errorf("%s, the hash is %q", when, hash)
		}
	}

	wantKept("beside its file")

	s.must(os.Remove(file))
	wantKept("after its file was moved away")

	s.must(s.insert(reservation.Reservation{ID: "rsv-0123456789abcdef", ActivityID: "10001", SKUID: sku, UserID: "ann", RequestID: "click"}))
	wantKept("after an order was found")
}
