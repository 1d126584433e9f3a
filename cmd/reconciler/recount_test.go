//go:build integration

package main

import (
	"strings"
	"testing"

	"github.com/seckill/reconciler/reservation"
)

// A broken invariant is found and becomes a task. It is left alone while the scope sells, and recounted once the scope
// is paused. Then the exit status is 0.
func TestRecountFromFindingToExitZero(t *testing.T) {
	t.Parallel()
	a := newApprovals(t)
	a.order("u1")
	a.order("u2")
	if err := a.redis.HSet(t.Context(), reservation.DefaultKeyspace.Stock(a.scope), "available", 3).Err(); err != nil {
		t.Fatal(err)
	}
	run := func(want int, args ...string) string {
		t.Helper()
		status, stdout, stderr := a.program(args...)
		if status != want {
			t.Fatalf("%v: status %d, want %d\n%s%s", args, status, want, stdout, stderr)
		}
		return stdout
	}
	if out := run(exitDrift, "reconcile"); !strings.Contains(out, "invariant_broken") {
		t.Fatalf("reconcile says\n%s", out)
	}
	// As the daemon does for each finding that needs an operator.
	report := reservation.TaskReport{Kind: "invariant_broken", Scope: a.scope.Tag(), Cause: "sum", Count: 1}
	if err := a.store.ReportTasks(t.Context(), []reservation.TaskReport{report}); err != nil {
		t.Fatal(err)
	}
	if out := run(exitDone, "task", "show", "1"); !strings.Contains(out, "sale pause") {
		t.Fatalf("show says\n%s", out)
	}
	for status, args := range map[int][]string{exitDone: {"task", "show", "1"}, exitDrift: {"reconcile"}} {
		if out := run(status, append(args, "--lang", "zh-Hans")...); !strings.Contains(out, "库存账目不平") || !strings.Contains(out, "可用 3，初始库存 100") {
			t.Errorf("%v says\n%s", args, out)
		}
	}
	approve := []string{"task", "approve", "--kind", "invariant_broken", "--scope", a.scope.Tag(), "--actor", "alice", "--reason", "hand edit", "--yes"}
	if out := run(exitFailed, approve...); !strings.Contains(out, "sale pause") {
		t.Fatalf("while it sells:\n%s", out)
	}
	flags := []string{"--activity", a.scope.ActivityID, "--sku", a.scope.SKUID, "--version", "1"}
	run(exitDone, append([]string{"sale", "pause"}, flags...)...)
	if out := run(exitDone, approve...); !strings.Contains(out, "applied") || !strings.Contains(out, "it is resolved") ||
		!strings.Contains(out, "still paused. To sell again: `reconciler sale resume --activity "+a.scope.ActivityID) {
		t.Fatalf("approve says\n%s", out)
	}
	run(exitDone, append([]string{"sale", "resume"}, flags...)...)
	run(exitDone, "reconcile")
	if got := a.reserved(); got != "2" {
		t.Errorf("%s units are reserved", got)
	}
}
