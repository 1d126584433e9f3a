package main

import (
	"strconv"
	"strings"
	"testing"
)

func TestOrdersOfAnUnregisteredVersionAreNotRestoredIntoTheRegisteredOne(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ other, current int64 }{
		"a newer one":                  {8, 8},
		"an older one":                 {5, 7},
		"one that is not yet current":  {8, 7},
		"one that is numbered by date": {20261226, 20261226},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newToolShop(t)
			s.open(s.version(7), 1)
			s.sellTo(s.version(7), 1, "ann")
			s.run(exitDone, "scope import $SKU --version 7")
			s.open(s.version(c.other), 3)
			s.write("set", s.keys.CurrentVersion(s.scope.ActivityID), c.current)
			sold := s.sellTo(s.version(c.other), 3, "bob", "cy", "di", "ed")

			_, report, _ := s.program("reconcile", "--deep", "--repair", "--yes")
			if strings.Contains(report, "lost_reservation") || strings.Contains(report, "count_drift") || strings.Contains(report, "name no activity_version") {
				t.Errorf("version 7 is in order, and Redis shows where the other orders belong:\n%s", report)
			}
			s.wantField(s.keys.Stock(s.at(7, 0)), "reserved", "1")

			s.lose(sold[0]) // now nothing shows its version
			s.program("reconcile", "--deep", "--repair", "--yes")
			s.wantField(s.keys.Stock(s.at(7, 0)), "reserved", "1")
			var placed int
			if err := s.db.QueryRow(t.Context(), `SELECT count(*) FROM seckill.reservation_claim WHERE activity_version = 7 AND reservation_id <> 'r1'`).Scan(&placed); err != nil || placed > 0 {
				t.Errorf("%d orders of version %d were placed in version 7, %v", placed, c.other, err)
			}
		})
	}
}

func TestAnyBuyerIDIsComparedRestoredAndShownAsText(t *testing.T) {
	t.Parallel()
	s := newToolShop(t)
	s.open(s.version(7), 1)
	ids := []string{"ann@example.com", "wx:oAbC.1", "+86 138*[0]", "张三", "a\x1b[2J'\"\\\nb", strings.Repeat("é", 64)}
	var sold []purchase
	for _, id := range ids {
		sold = append(sold, s.sell(s.at(7, 0), id, id))
	}
	s.run(exitDone, "scope import $SKU --version 7")
	s.run(exitDone, "reconcile --deep")
	for _, p := range sold {
		s.lose(p)
	}
	s.run(exitDone, "reconcile --repair --yes")
	s.wantField(s.keys.Stock(s.at(7, 0)), "reserved", strconv.Itoa(len(ids)))

	escaping := sold[4]
	commands := [][]string{{"show", "user", escaping.user}, {"show", "request", escaping.request}, {"show", "reservation", escaping.id}}
	for _, command := range commands {
		if status, out, errs := s.program(command...); status != exitDone || !strings.Contains(out, escaping.id) || strings.Contains(out+errs, "\x1b") {
			t.Errorf("%q: status %d\n%q%q", command, status, out, errs)
		}
	}
	s.inRedis("hdel", s.keys.Request(escaping.scope, escaping.request), escaping.request)
	for _, command := range [][]string{{"reconcile", "--deep"}, {"reconcile", "--deep", "--repair", "--yes"}, {"task", "list"}, {"task", "show", "1"}} {
		if _, out, errs := s.program(command...); strings.Contains(out+errs, "\x1b") || command[0] == "reconcile" && !strings.Contains(out, "request_result_mismatch") {
			t.Errorf("%q:\n%q%q", command, out, errs)
		}
	}
	s.run(exitFailed, "show user a|b", "without { } |")
}

func TestAnotherEnvironmentEndsASaleOnlyByForce(t *testing.T) {
	t.Parallel()
	production := newToolShop(t)
	production.open(production.version(7), 1)
	staging := production.neighbour()
	replace := "scope create $SKU --version 8 --total 10 --starts now --ends +1h"
	staging.run(exitFailed, replace, "would permanently replace version 7", "--force")

	staging.run(exitDone, "scope import $SKU --version 7")
	production.run(exitDone, "scope import $SKU --version 7")
	production.program("run", "--once") // it notes that its database decides
	meta := production.keys.Meta(production.at(7, 0))
	staging.run(exitIncomplete, "scope close $SKU --version 7", "--force")
	production.wantField(meta, "state", "ACTIVE")
	staging.run(exitDone, "scope pause $SKU --version 7")
	production.wantField(meta, "state", "PAUSED")
	staging.run(exitDone, "scope close $SKU --version 7 --force")
	production.wantField(meta, "state", "CLOSED")
}
