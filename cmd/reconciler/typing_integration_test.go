//go:build integration

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/reservation"
)

func TestTypingErrorsLeaveTheSaleRunning(t *testing.T) {
	t.Parallel()
	s := newOwnShop(t, 1)
	const create = "sale create $SKU --total 10 "
	const soon = " --starts now --ends +1h"
	const past = " --starts 2020-11-11T00:00:00Z --ends 2020-11-11T02:00:00Z"
	for _, c := range [][2]string{
		{create + "--version 2" + past, "is on sale and would stop at once"},
		{create + "--version 2 --dry-run" + past, "nothing: a higher version replaces it"},
		{create + "--version 2 --starts +8h --ends +9h", "is on sale and would stop at once"},
		{create + "--version 2 --total 0" + soon, "would not sell (sold out)"},
		{create + "--version 1 --total 11 --dry-run" + soon, "already exists with other values"},
		{create + "--version 2 --starts 2030-11-11T20:00:00", "the time has no zone"},
		{create + "--version 2 --ends +1d", "in ms, s, m or h"},
		{create + "--retention 7d", "168h for 7 days"},
		{create + "000", "write numbers and lists without spaces"},
		{create + "—version 2", "typographic dash"},
		{create + "-version 2", "did you mean --version?"},
		{create + "--dryrun", "did you mean --dry-run?"},
		{create + "--force false", "write --flag=false"},
		{create + "--version 2 --reason --dry-run" + soon, "its value is missing"},
		{"sale roll $ACTIVITY" + past, "is in the past"},
		{"sale pause $SKU --version 11", "there is version 1"},
		{"sale pause $SKU --version 1 --bucket 1", "there is bucket 0"},
		{"sale list --sku 1,2", `--sku cannot be "1,2"`},
		{"task approve --kind orphan_member --scope 10001 --reason x", "is not a scope"},
		{"rebalance --plan --max-units 1,000", "--max-units: rebalance.max_units: want a whole number in plain digits"},
		{"scope craete $SKU", "did you mean create?"},
		{"task show 99", "see reconciler task list"},
		{"reconcile --activity y", "see reconciler sale list"},
		{"show user ann --activity x", "no scope is registered for activity x"},
		{create + "--version 2 --starts +2h --ends +1h", "counts from now"},
	} {
		s.run(exitFailed, c[0], c[1])
	}
	for _, list := range []string{"scope", "transfer", "report"} {
		s.run(exitDone, list+" list --activity x", "warning: no scope is registered for activity x")
	}
	s.run(exitDone, create+"--version 2 --dry-run --force --starts +8h --ends +10h", "on sale in ", ", for 2h")
	s.wantSale("on_sale")

	s.run(exitDone, "sale create $SKU --version 02 --total 010000"+soon)
	s.wantStock(s.at(2, 0), "ACTIVE", 10000, 0)
	s.run(exitDone, "sale supply $SKU --version 1 --withdraw 1 --dry-run", "the current version is 2, not 1")
	s.run(exitDone, "sale pause $SKU --version 1", "the current version is 2, not 1")
	s.wantSale("not_current", "on_sale")
	s.run(exitDone, create+"--version 20 --force --starts +8h --ends +9h", "warning: activity")
	s.wantSale("not_current", "not_current", "not_started")
}

func TestAScriptIsWarnedOfSlipsAndGoesOn(t *testing.T) {
	t.Parallel()
	s := newOwnShop(t, 1)
	const create = "sale create $SKU --total 10 "
	const soon = " --starts now --ends +1h"
	lastYear := time.Now().AddDate(-1, 0, 3).Format(time.RFC3339)
	for _, c := range [][2]string{
		{"sale list --sku other $SKU", `--sku is given twice, and only the last one counts: "other" is left out`},
		{"reconcile --wait -1s", "counts as 0"},
		{"task list --kind release_strom", "did you mean release_storm?"},
		{"task approve --kind Orphan-Member --reason x --yes", "did you mean orphan_member?"},
		{"task approve --kind orphan_member --scope a:x:s:y:v:1:b:0 --reason x --yes", "no scope is registered for activity x"},
		{"rebalance --apply --watch 1ms --activity x", "there is activity " + s.scope.ActivityID},
		{"broker forget borker-a", `no broker "borker-a" was ever seen`},
		{"sale roll $ACTIVITY --version 20", "did you mean 2?"},
		{create + "--version 0" + soon, "gateways sell only the highest, 1"},
		{create + "--version 21 --ends +120h --starts " + lastYear, "a year before the end"},
		{create + "--version 20261212" + soon, "did you mean 22?"},
		{"sale close $SKU --version 20261212", ""},
		{create + "--version 20261213 --retention 9000h --starts " + lastYear + " --ends " + time.Now().Add(-time.Hour).Format(time.RFC3339), "is in the past"},
	} {
		s.run(exitDone, c[0], c[1])
	}
	s.wantStock(s.at(20261213, 0), "ACTIVE", 10, 0)
}

func TestAnOperatorIsAskedAboutSlips(t *testing.T) {
	t.Parallel()
	s := newOwnShop(t, 1)
	sale := " --activity " + s.scope.ActivityID
	create := "sale create --total 10 --starts now --ends +1h --sku " + s.scope.SKUID + sale
	answer := func(line, question, answer string, want int) {
		t.Helper()
		x := s.onTerminal(strings.Fields(line)...)
		x.awaits(question)
		x.types(answer + "\n")
		if got := x.exits(); got != want {
			t.Errorf("%s, answered with %q: status %d\n%s", line, answer, got, x.screen())
		}
	}
	const question = "Continue anyway? [y/N]"
	for _, line := range []string{create + " --version 20", "sale roll --version 20" + sale, "broker forget borker-a"} {
		answer(line, question, "", exitFailed)
	}
	s.wantSale("on_sale")
	answer(create+" --version 20", question, "y", exitDone)
	if x := s.onTerminal(strings.Fields(create + " --version 30 --force")...); x.exits() != exitDone {
		t.Errorf("--force: %s", x.screen())
	}
	s.wantSale("not_current", "not_current", "on_sale")

	s.sql(`INSERT INTO seckill.manual_task (kind, scope, cause, count) VALUES ('release_storm', $1, 'max_release', 1)`, s.scope.Tag())
	s.run(exitFailed, "task approve 1 --reason x --yes", "by --max N")
	answer("task resolve 1", "What did you find", "", exitFailed)
	answer("task resolve 1", "What did you find", "wrong group", exitDone)
	s.run(exitDone, "task show 1", "wrong group")
}

func TestATerminalAsksAboutAnotherColumnOfNumbers(t *testing.T) {
	t.Parallel()
	s := newOwnShop(t, 1)
	file := filepath.Join(t.TempDir(), "skus.csv")
	if err := os.WriteFile(file, []byte("SKU,Stock,Kontingent\ncap,5000,100\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	create := []string{"sale", "create", "--file", file, "--activity", s.scope.ActivityID, "--version", "1", "--starts", "now", "--ends", "+1h"}
	x := s.onTerminal(create...)
	for _, text := range []string{`units from column "Stock"`, `also be in "Kontingent"`, "--units-column", "[y/N]"} {
		x.awaits(text)
	}
	x.types("\n")
	if x.exits() != exitFailed {
		t.Error(x.screen())
	}
	if x = s.onTerminal(append(create, "--units-column", "Kontingent")...); x.exits() != exitDone {
		t.Error(x.screen())
	}
	s.wantStock(reservation.Scope{ActivityID: s.scope.ActivityID, SKUID: "cap", Version: 1}, "ACTIVE", 100, 0)
}

func TestAGBKListNeedsItsEncoding(t *testing.T) {
	t.Parallel()
	s := newOwnShop(t, 1)
	file := filepath.Join(t.TempDir(), "skus.csv")
	if err := os.WriteFile(file, []byte("SKU,Stock,\xc3\xeb\xc9\xb1\xbf\xe2\xb4\xe6\r\ncap,5000,100\r\n"), 0o600); err != nil { // 秒杀库存
		t.Fatal(err)
	}
	create := "sale create $ACTIVITY --version 1 --starts now --ends +1h --file " + file

	s.run(exitFailed, create, "not encoded in UTF-8", "--encoding gbk")
	s.run(exitFailed, create+" --encoding big5", "want utf-8 or gbk")
	s.run(exitDone, create+" --encoding GBK", "秒杀库存")

	s.wantStock(reservation.Scope{ActivityID: s.scope.ActivityID, SKUID: "cap", Version: 1}, "ACTIVE", 100, 0)
}

func TestScopeListTellsWhatIsOnSale(t *testing.T) {
	t.Parallel()
	s := newOwnShop(t, 6)
	s.shift(s.at(1, 1), -10, 10)
	s.shift(s.at(1, 2), 1, 0)
	s.inRedis("del", reservation.DefaultKeyspace.Stock(s.at(1, 3)))
	s.run(exitDone, "sale pause $SKU --version 1 --bucket 4")
	s.run(exitDone, "sale close $SKU --version 1 --bucket 5")
	s.wantSale("on_sale", "sold_out", "damaged", "damaged", "paused", "closed")
	s.inRedis("del", reservation.DefaultKeyspace.CurrentVersion(s.scope.ActivityID))
	s.run(exitDone, "sale list --bucket 0", "no current version")
	s.inRedis("set", reservation.DefaultKeyspace.CurrentVersion(s.scope.ActivityID), "v1")
	s.run(exitDone, "sale list --bucket 0", "unknown", "read the current version")
}

func TestBrokerThatAnswersIsNotForgotten(t *testing.T) {
	t.Parallel()
	s, stack := newOwnShop(t, 1), stacktest.Shared(t)
	topic, _ := stacktest.Topic(t, stack, 1)
	name := stack.Brokers()[0].Name()
	s.sql(`INSERT INTO seckill.expected_queue (broker, topic, queues) VALUES ($1, $2, 2)`, name, topic)
	for _, configured := range []string{topic, "mistyped"} {
		s.env = append(s.env, "RECONCILER_ROCKETMQ_TOPIC="+configured)
		s.run(exitFailed, "broker forget --force "+name, "answers at")
	}
	s.run(exitDone, "broker forget --force named-by-a-position", name)
	s.run(exitDone, "broker forget --lost-queues "+name, "no brokers are left")
}
