package demo_test

import (
	"regexp"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/seckill/reconciler/internal/demo"
	"github.com/seckill/reconciler/internal/demo/shop"
)

func TestTheSummaryCountsEveryFaultAndNamesErasedBuyers(t *testing.T) {
	report := demo.Report{Verdict: demo.Kept, Users: 300_000, Units: 100_000, Rollback: demo.RollbackReport{Reservations: 1036, Orders: 1000}}
	for _, fault := range shop.AllFaults {
		report.Faults = append(report.Faults, demo.FaultReport{Fault: fault, Reservations: 1000, After: demo.Ends{Ordered: 998, Gone: 2}})
	}
	summary := report.Summary(false)
	checkFitsAScreen(t, summary)
	buyers := 0
	for _, row := range regexp.MustCompile(`(?m)(\d+)(?: +\d+){3}$`).FindAllStringSubmatch(summary, -1) {
		n, _ := strconv.Atoi(row[1])
		buyers += n
	}
	if want := 1000 * len(shop.AllFaults); buyers != want {
		t.Errorf("the rows add up to %d buyers, want %d:\n%s", buyers, want, summary)
	}
	for _, want := range []string{strconv.Itoa(buyers) + " of 300000 buyers", "got no order because of it: " + strconv.Itoa(2*len(shop.AllFaults)), "\nKEPT: "} {
		if !strings.Contains(summary, want) {
			t.Errorf("no %q in\n%s", want, summary)
		}
	}
}

func checkFitsAScreen(t *testing.T, output string) {
	t.Helper()
	lines := strings.Split(output, "\n")
	if len(lines) > 40 {
		t.Errorf("%d lines:\n%s", len(lines), output)
	}
	for _, line := range lines {
		if utf8.RuneCountInString(line) > 100 {
			t.Errorf("wider than 100 columns: %s", line)
		}
	}
}
