//go:build integration

package main

import (
	"strconv"
	"strings"
	"testing"
)

func TestAnyBuyerIDIsComparedRestoredAndShownAsText(t *testing.T) {
	t.Parallel()
	s := newToolShop(t)
	s.open(s.version(7), 1)
	ids := []string{"ann@example.com", "wx:oAbC.1", "+86 138*[0]", "张三", "a\x1b[2J'\"\\\nb", strings.Repeat("é", 64)}
	var sold []purchase
	for _, id := range ids {
		sold = append(sold, s.sell(s.at(7, 0), id, id))
	}
	s.run(exitDone, "sale import $SKU --version 7")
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
	replace := "sale create $SKU --version 8 --total 10 --starts now --ends +1h"
	staging.run(exitFailed, replace, "would permanently replace version 7", "--force")

	staging.run(exitDone, "sale import $SKU --version 7")
	production.run(exitDone, "sale import $SKU --version 7")
	production.program("run", "--once") // it notes that its database decides
	meta := production.keys.Meta(production.at(7, 0))
	staging.run(exitIncomplete, "sale close $SKU --version 7", "--force")
	production.wantField(meta, "state", "ACTIVE")
	staging.run(exitDone, "sale pause $SKU --version 7")
	production.wantField(meta, "state", "PAUSED")
	staging.run(exitDone, "sale close $SKU --version 7 --force")
	production.wantField(meta, "state", "CLOSED")
}
