//go:build integration

package main

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/dev/devstack"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

func TestReconcileExitStatus(t *testing.T) {
	t.Parallel()
	r := newReconciled(t, stacktest.Shared(t))
	r.want(exitDone, "1 bucket agrees", "consistent: 1 scope, 0 findings, 0 incomplete")

	if err := r.redis.HIncrBy(t.Context(), reservation.DefaultKeyspace.Stock(r.scope), "available", 1).Err(); err != nil {
		t.Fatal(err)
	}
	report := r.want(exitDrift, r.scope.Tag(), "invariant_broken", "initial 100 is not available 101 + reserved 0", "drift: 1 scope, 1 finding, 0 incomplete")
	if report.Summary[reconcile.CheckInvariantBroken] != 1 {
		t.Errorf("summary %v", report.Summary)
	}
	if status, stdout, _ := r.exec("--checks", "count_drift,allocation_mismatch"); status != exitDone {
		t.Errorf("checks that find nothing: status %d\n%s", status, stdout)
	}
	if status, stdout, _ := r.exec("--activity", r.scope.ActivityID, "--sku", "sku", "--version", "1", "--bucket", "0"); status != exitDrift {
		t.Errorf("a filter that selects the scope: status %d\n%s", status, stdout)
	}

	if err := r.redis.Del(t.Context(), reservation.DefaultKeyspace.Stock(r.scope)).Err(); err != nil {
		t.Fatal(err)
	}
	r.want(exitIncomplete, "config_missing", "stock missing", "incomplete: 1 scope, 1 finding, 1 incomplete")
}

func TestReconcileMistakes(t *testing.T) {
	t.Parallel()
	r := newReconciled(t, stacktest.Shared(t))
	for name, tt := range map[string]struct {
		args []string
		says string
	}{
		"unknown check":    {[]string{"--checks", "nonsense"}, `unknown check "nonsense": there are config_missing, invariant_broken`},
		"no such scope":    {[]string{"--activity", "nobody"}, "no registered scope within its retention matches the filter"},
		"unknown flag":     {[]string{"--repair-all"}, "there is no flag --repair-all"},
		"yes to nothing":   {[]string{"--yes"}, "--yes and --max-repairs are for --repair"},
		"wait for no lock": {[]string{"--wait", "1s"}, "--wait is for --deep and --repair"},
		"resume no store":  {[]string{"--deep", "--resume", "--no-store"}, "--no-store stores none"},
		"negative rate":    {[]string{"--rate", "-1"}, "--rate -1 is negative"},
		"no file format":   {[]string{"--file", "report"}, "cannot infer the format"},
		"checks to a file": {[]string{"--list-checks", "--file", "checks.json"}, "--file is for a report"},
		"no such format":   {[]string{"--output", "xml"}, "want table, json, jsonl, csv, markdown, html"},
	} {
		t.Run(name, func(t *testing.T) {
			status, stdout, stderr := r.exec(tt.args...)
			if status != exitFailed || stdout != "" || !strings.Contains(stderr, tt.says) {
				t.Errorf("status %d, output %q, error %q", status, stdout, stderr)
			}
		})
	}
}

func TestReconcileWithoutItsServices(t *testing.T) {
	stack := stacktest.Own(t, devstack.Options{Redis: true, Postgres: true})
	r := newReconciled(t, stack)
	r.want(exitDone)
	for _, service := range []*devstack.Service{stack.Postgres(), stack.Redis()} {
		if err := service.Kill(); err != nil {
			t.Fatal(err)
		}
		report := r.want(exitIncomplete, service.Name(), "incomplete: 0 scopes, 0 findings, 1 incomplete")
		if len(report.Incomplete) != 1 || report.Incomplete[0].Source != service.Name() || report.Incomplete[0].Scope != nil {
			t.Errorf("without %s: %+v", service.Name(), report.Incomplete)
		}
		if service == stack.Redis() { // a run that could compare nothing is stored too
			status, stdout, stderr := r.program("report", "show", "latest", "--output", "json")
			var stored reconcile.Report
			wantJSON(t, stdout, &stored)
			if status != exitDone || stored.RunID != report.RunID || stored.Verdict != reconcile.VerdictIncomplete {
				t.Errorf("status %d, stored is %+v\n%s", status, stored, stderr)
			}
		}
		if err := service.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	// Redis came back without its data: that is one finding, not a flood.
	r.want(exitIncomplete, "config_missing", "meta, stock missing", "incomplete: 1 scope, 1 finding, 1 incomplete")
}

// Without a terminal, repairs are only planned unless --yes is given. In mode observe they are never made. Standard
// output stays one document.
func TestReconcileRepair(t *testing.T) {
	t.Parallel()
	r := newReconciled(t, stacktest.Shared(t))
	id := r.order("u1")
	r.order("u2")
	if status, stdout, stderr := r.exec(); status != exitDone {
		t.Errorf("a quick run: status %d\n%s%s", status, stdout, stderr)
	}
	step := func(status int, says string, state reconcile.RepairState, args ...string) reconcile.Report {
		t.Helper()
		got, stdout, stderr := r.exec(append([]string{"--deep", "--output", "json"}, args...)...)
		var report reconcile.Report
		wantJSON(t, stdout, &report)
		report.Findings = slices.DeleteFunc(report.Findings, func(f reconcile.Finding) bool { return f.Check == reconcile.CheckEnvironment })
		if got != status || !strings.Contains(stderr, says) || (says == "") != (stderr == "") || len(report.Findings) == 0 ||
			report.Findings[0].Repair.State != state || report.Mode != reconcile.ModeDeep {
			t.Fatalf("%v: status %d, want %d; %q, want %q\n%s", args, got, status, stderr, says, stdout)
		}
		return report
	}
	step(exitDrift, "", reconcile.RepairStateNone)
	step(exitDrift, "2 repairs planned, none made: mode is observe", reconcile.RepairStatePlanned, "--repair", "--yes")
	r.env = append(r.env, "RECONCILER_MODE=act")
	step(exitDrift, "2 repairs planned, none made: add --yes", reconcile.RepairStatePlanned, "--repair")
	if status := r.redis.HGet(t.Context(), reservation.DefaultKeyspace.Reservation(r.scope, id), "status").Val(); status != string(reservation.StatusReserved) {
		t.Fatalf("a plan changed something: %s", status)
	}
	report := step(exitDrift, "", reconcile.RepairStateDone, "--repair", "--yes", "--max-repairs", "1")
	if report.Summary[reconcile.CheckStatusBehind] != 1 {
		t.Errorf("summary %v, want one left", report.Summary)
	}
	step(exitDone, "", reconcile.RepairStateDone, "--repair", "--yes")
	r.order("u3")
	if status, stdout, _ := r.exec("--deep", "--repair", "--yes", "--checks", reconcile.CheckStatusBehind); status != exitDone || !strings.Contains(stdout, "consistent: 1 scope, 0 findings, 1 repaired, 0 incomplete") {
		t.Errorf("as a table: status %d\n%s", status, stdout)
	}
	if status, stdout, _ := r.exec("--deep", "--checks", reconcile.CheckStatusBehind); status != exitDone || !strings.Contains(stdout, "0 findings") {
		t.Errorf("afterwards: status %d\n%s", status, stdout)
	}
}

// Runs with the same mode and activity exclude each other. Other runs do not wait.
func TestReconcileLocks(t *testing.T) {
	t.Parallel()
	r := newReconciled(t, stacktest.Shared(t))
	locks, err := pgstore.LockRuns(t.Context(), pgstore.RunLockOptions{
		URL: r.url, Names: []string{"deep:" + r.scope.ActivityID}, Holder: "the test", ConnectTimeout: time.Minute,
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"--deep"}, {"--deep", "--wait", "50ms"}} {
		status, stdout, stderr := r.exec(args...)
		if status != exitLocked || stdout != "" || !strings.Contains(stderr, "deep:"+r.scope.ActivityID) || !strings.Contains(stderr, "the test") {
			t.Errorf("%v: status %d, %q, %q", args, status, stdout, stderr)
		}
	}
	for _, args := range [][]string{{}, {"--repair"}} {
		if status, stdout, stderr := r.exec(args...); status != exitDone {
			t.Errorf("%v: status %d\n%s%s", args, status, stdout, stderr)
		}
	}
	var releasing sync.WaitGroup
	defer releasing.Wait()
	releasing.Go(func() {
		time.Sleep(200 * time.Millisecond) // so that the run usually has to wait
		if err := locks.Release(); err != nil {
			t.Error(err)
		}
	})
	if status, stdout, stderr := r.exec("--deep", "--wait", "5m"); status != exitDone {
		t.Errorf("after a wait: status %d\n%s%s", status, stdout, stderr)
	}
}
