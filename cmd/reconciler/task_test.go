package main

import (
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/seckill/reconciler/internal/apitypes"
	"github.com/seckill/reconciler/internal/approval"
	"github.com/seckill/reconciler/internal/devstack/saletest"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/rocketmq"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// approvals is a scope with orphans, for tests of the task commands.
type approvals struct {
	*reconciled
	store *pgstore.Store
	db    *pgxpool.Pool
}

func newApprovals(t *testing.T) *approvals {
	t.Helper()
	stack := stacktest.Shared(t)
	a := &approvals{reconciled: newReconciled(t, stack)}
	a.env = append(a.env, "RECONCILER_MODE=act", "RECONCILER_ROCKETMQ_NAME_SERVERS="+stack.NameServer().Addr())
	var url string
	for _, v := range a.env {
		if value, ok := strings.CutPrefix(v, "RECONCILER_POSTGRES_URL="); ok {
			url = value // the last one counts
		}
	}
	var err error
	if a.store, err = pgstore.Open(t.Context(), saletest.Postgres(url)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(a.store.Close)
	if a.db, err = pgxpool.New(t.Context(), url); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(a.db.Close)
	return a
}

func (a *approvals) reserve(n int) string {
	a.t.Helper()
	return saletest.NewPurchase(a.scope, fmt.Sprint("u", n), fmt.Sprint("q", n)).Reserve(a.t, saletest.Scripts(a.t, a.redis), time.Minute)
}

// orphan makes a reservation whose hash is gone.
func (a *approvals) orphan(n int) string {
	a.t.Helper()
	id := a.reserve(n)
	if err := a.redis.Del(a.t.Context(), a.scope.ReservationKey(id)).Err(); err != nil {
		a.t.Fatal(err)
	}
	return id
}

// task opens the task of the scope's orphans.
func (a *approvals) task() string {
	a.t.Helper()
	tag := a.scope.Tag()
	report := reservation.TaskReport{Kind: reservation.TaskOrphanMember, Scope: tag, Cause: "hash_missing", Count: 1}
	if err := a.store.ReportTasks(a.t.Context(), []reservation.TaskReport{report}); err != nil {
		a.t.Fatal(err)
	}
	tasks, err := a.store.Tasks.List(a.t.Context(), pgstore.TaskFilter{Scope: &tag, States: pgstore.Unresolved})
	if err != nil || len(tasks) != 1 {
		a.t.Fatalf("%v, %v", tasks, err)
	}
	return strconv.FormatInt(tasks[0].ID, 10)
}

// run runs `reconciler task …`. It checks the exit status, and that standard output has the texts in this order.
func (a *approvals) run(status int, args []string, want ...string) (stdout, stderr string) {
	a.t.Helper()
	cmd := exec.CommandContext(a.t.Context(), "reconciler", append([]string{"task"}, args...)...)
	cmd.Env, cmd.Dir = a.env, a.t.TempDir()
	var out, errs strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &errs
	err := cmd.Run()
	got := 0
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		got = exit.ExitCode()
	} else if err != nil {
		a.t.Fatal(err)
	}
	if got != status {
		a.t.Errorf("task %v: status %d, want %d\n%s%s", args, got, status, out.String(), errs.String())
	}
	rest := out.String()
	for _, text := range want {
		_, after, found := strings.Cut(rest, text)
		if !found {
			a.t.Errorf("task %v does not say %q:\n%s%s", args, text, out.String(), errs.String())
		}
		rest = after
	}
	return out.String(), errs.String()
}

func (a *approvals) reserved() string {
	return a.redis.HGet(a.t.Context(), a.scope.StockKey(), "reserved").Val()
}

// approve carries out the proposal of show, once. It only prints the plan with --dry-run, in mode observe, and when it
// has neither --yes nor a terminal.
func TestTaskApprove(t *testing.T) {
	t.Parallel()
	a := newApprovals(t)
	id := a.orphan(1)
	task := a.task()

	a.run(0, []string{"show", task}, "orphan_member", id, "adopt", "(record lost)", "NONE", "block any order")
	var shown struct {
		Proposals []apitypes.Proposal `json:"proposals"`
	}
	stdout, _ := a.run(0, []string{"show", task, "--output", "json"})
	wantJSON(t, stdout, &shown)
	if len(shown.Proposals) != 1 || shown.Proposals[0].Action != "adopt" || !shown.Proposals[0].Expected.Indexed {
		t.Errorf("proposals %+v", shown.Proposals)
	}

	by := []string{"approve", task, "--actor", "alice", "--reason", "lost in the failover"}
	for _, more := range [][]string{{"--dry-run"}, {"--dry-run", "--yes"}, nil, {"--yes", "--mode", "observe"}} {
		if len(more) > 1 && more[1] == "--mode" {
			a.env = append(a.env, "RECONCILER_MODE=observe")
			more = more[:1]
		}
		a.run(0, append(by, more...), id, "adopt")
		if a.reserved() != "1" {
			t.Fatalf("%v gave a unit back", more)
		}
	}
	a.env = append(a.env, "RECONCILER_MODE=act")

	var done struct {
		DryRun bool                `json:"dry_run"`
		Tasks  []apitypes.Approval `json:"tasks"`
	}
	stdout, _ = a.run(0, append(by, "--yes", "--output", "json"))
	wantJSON(t, stdout, &done)
	if done.DryRun || len(done.Tasks) != 1 || !done.Tasks[0].Resolved || len(done.Tasks[0].Proposals) != 1 {
		t.Fatalf("%+v", done)
	}
	p := done.Tasks[0].Proposals[0]
	if p.Outcome != "applied" || p.Before.Stock.Reserved != 1 || p.After.Stock.Reserved != 0 || p.After.Status != reservation.StatusReleased {
		t.Errorf("%+v, before %+v, after %+v", p, p.Before, p.After)
	}
	_, stderr := a.run(1, append(by, "--yes"))
	if !strings.Contains(stderr, "was resolved by alice already") {
		t.Errorf("again: %s", stderr)
	}
	if a.reserved() != "0" {
		t.Error("it was given back twice")
	}
}

// If a reservation has changed since it was shown, approve skips it and says so.
func TestTaskApproveAfterTheWorldMoved(t *testing.T) {
	t.Parallel()
	a := newApprovals(t)
	id := a.orphan(1)
	task := a.task()
	a.run(0, []string{"show", task}, "adopt")
	if _, err := a.store.Fence(t.Context(), "test", []reservation.FenceRequest{{ID: id, Scope: a.scope}}); err != nil {
		t.Fatal(err)
	}
	_, stderr := a.run(1, []string{"approve", task, "--reason", "r", "--yes"}, "moved", "`claim` was `-`, is `FENCED`")
	if !strings.Contains(stderr, "1 of 1 were not carried out") || a.reserved() != "1" {
		t.Errorf("%s; reserved %s", stderr, a.reserved())
	}
	a.run(0, []string{"approve", task, "--reason", "r", "--yes"}, "applied", "RELEASED", "it is resolved")
}

// One approval can select tasks by kind and scope. --max bounds how much it does.
func TestTaskApproveInBulk(t *testing.T) {
	t.Parallel()
	a := newApprovals(t)
	for n := range 3 {
		a.orphan(n)
	}
	task := a.task()
	bulk := []string{"approve", "--kind", "orphan_member", "--scope", a.scope.Tag(), "--max", "2", "--reason", "r", "--yes"}
	a.run(0, bulk, "applied", "applied")
	if a.reserved() != "1" {
		t.Errorf("%s reserved, want 1 left", a.reserved())
	}
	a.run(0, bulk, "applied", "it is resolved")
	a.run(0, bulk, "no tasks")
	a.run(0, []string{"approve", "--kind", "orphan_member", "--scope", "a:1:s:1:v:1:b:0", "--reason", "r", "--yes"}, "no tasks")
	a.run(0, []string{"show", task}, "resolved")
	var rows int
	if err := a.db.QueryRow(t.Context(), `SELECT count(*) FROM seckill.audit_log WHERE action = 'repair_ended' AND detail->>'outcome' = 'applied'`).Scan(&rows); err != nil || rows != 3 {
		t.Errorf("%d audit rows, want 3 (%v)", rows, err)
	}
}

// The plan is shown before the question, and only a clear yes counts as consent.
func TestTaskApproveAsks(t *testing.T) {
	plans := []approval.Plan{{
		Task:      pgstore.Task{ID: 7, Kind: reservation.TaskOrphanMember, Scope: "a:1:s:1:v:1:b:0"},
		Proposals: []approval.Proposal{{ID: "rid1", Action: approval.Adopt, Does: texts.Verbatim("fence it")}},
	}}
	for answer, want := range map[string]bool{"y\n": true, "YES\n": true, "yes": true, "\n": false, "": false, "n\n": false, "yesterday\n": false} {
		var asked strings.Builder
		a := &app{stdin: strings.NewReader(answer), stderr: &asked}
		if got := a.confirmed(t.Context(), plans, 1); got != want {
			t.Errorf("%q is taken as %t", answer, got)
		}
		for _, text := range []string{"task 7: ", "(`orphan_member`), a:1:s:1:v:1:b:0", "rid1", "fence it", "Apply these 1? [y/N]"} {
			if !strings.Contains(asked.String(), text) {
				t.Errorf("it does not show %q:\n%s", text, asked.String())
			}
		}
	}
}

// A missing reason and flags that exclude each other are refused.
func TestTaskApproveUsage(t *testing.T) {
	t.Parallel()
	a := newApprovals(t)
	for want, args := range map[string][]string{
		"--actor and --reason are needed": {"approve", "1"},
		"--kind are mutually exclusive":   {"approve", "1", "--kind", "dead_letter", "--reason", "r"},
		"ID is missing":                   {"approve"},
		"--max must be above 0":           {"approve", "1", "--max", "0", "--reason", "r"},
		"--reservation requires a task":   {"approve", "--kind", "evidence_stuck", "--reservation", "x", "--reason", "r"},
		"task 99: not found":              {"approve", "99", "--reason", "r", "--yes"},
		"reconciler task reject --help":   {"reject", "1"},
		"is not the number of a task":     {"approve", "x", "--reason", "r"},
	} {
		if _, stderr := a.run(1, args); !strings.Contains(stderr, want) {
			t.Errorf("task %v: %q, want %q", args, stderr, want)
		}
	}
	task := a.task()
	a.run(0, []string{"reject", task, "--actor", "bob", "--reason", "load test"}, "rejected", "bob", "load test")
}

func TestScopeSelectsItsPartOfAGatheredTask(t *testing.T) {
	t.Parallel()
	a := newApprovals(t)
	a.env = append(a.env, "RECONCILER_ROCKETMQ_TOPIC=no-such-topic", "RECONCILER_FENCER_ESCALATE_AFTER=1ms")
	ctx, id, now := t.Context(), a.reserve(0), time.Now().UnixMilli()
	own, other := a.scope.Tag(), a.scope.VersionID().Scope(1).Tag()
	var reports []reservation.TaskReport
	for _, kind := range []string{reservation.TaskEvidenceStuck, reservation.TaskSendBlocked} {
		for _, scope := range []string{own, other} {
			reports = append(reports, reservation.TaskReport{Kind: kind, Scope: scope, Cause: rocketmq.UnknownNoRoute, Count: 1})
		}
	}
	if err := errors.Join(
		a.redis.HSet(ctx, a.scope.ReservationKey(id), "status", string(reservation.StatusEnqueued),
			"reserved_at_ms", now-60_000, "updated_at_ms", now-60_000, "expires_at_ms", now).Err(),
		a.redis.Do(ctx, "zadd", a.scope.IndexKey(reservation.ReservationExpiry), now, id).Err(),
		a.store.ReportTasks(ctx, reports),
	); err != nil {
		t.Fatal(err)
	}
	approve := func(kind, scope string) []string {
		return []string{"approve", "--kind", kind, "--scope", scope, "--max", "5", "--reason", "r", "--yes"}
	}
	a.run(1, approve(reservation.TaskSendBlocked, own)) // it has nothing to approve, which is not "no tasks"
	if a.run(0, approve(reservation.TaskEvidenceStuck, other)); a.reserved() != "1" {
		t.Fatal("the approval of another scope has released the reservation")
	}
	if a.run(0, approve(reservation.TaskEvidenceStuck, own), "applied"); a.reserved() != "0" {
		t.Errorf("%s reserved after the approval of its scope", a.reserved())
	}
}
