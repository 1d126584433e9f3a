package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/dev/devstack"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// troubledShop is the reference shop with one sale of 10 units a bucket, of which zoe has bought one. A fault is staged
// in it, and an operator follows the advice.
type troubledShop struct {
	*ownShop
	stack      *devstack.Stack
	sale       reservation.Scope // bucket 0 of version 1
	route      messageRoute      // of its gateway and consumer
	consumes   func(body []byte) // nil: no consumer runs
	fill       map[string]string // what the operator puts for the advice's words in capitals
	stopDaemon func()            // nil: none runs
}

// briskSettings let the daemon do in moments what takes minutes by default.
var briskSettings = []string{
	"MODE=act", "ADMIN_LISTEN=127.0.0.1:0", "LEASE_TTL=10m", "RECONCILE_SETTLE=20ms", "RECONCILE_QUICK=@every 1s",
	"SCANNER_SEND_GRACE=1ms", "FENCER_EVERY=300ms", "FENCER_SETTLE=1ms", "FENCER_RECHECK=300ms", "FENCER_BACKOFF_MIN=100ms", "FENCER_BACKOFF_MAX=300ms",
	"RETURNS_EVERY=300ms", "RETURNS_GRACE=1ms", "TRANSFER_EVERY=300ms",
}

func newTroubledShop(t *testing.T, buckets int) *troubledShop {
	t.Helper()

	return newTroubledShopOn(t, stacktest.Shared(t), buckets)
}

func newTroubledShopOn(t *testing.T, stack *devstack.Stack, buckets int) *troubledShop {
	t.Helper()
	s := newEmptyShop(t, stack, stacktest.RedisTarget{Addrs: []string{stack.Redis().Addr()}})
	s.run(exitDone, fmt.Sprintf("sale create $SKU --version 1 --total %d --buckets %d --starts now --ends +1h", 10*buckets, buckets))
	s.sell("zoe")
	return s
}

// newEmptyShop has no sale yet.
func newEmptyShop(t *testing.T, stack *devstack.Stack, redis stacktest.RedisTarget) *troubledShop {
	t.Helper()
	s := &troubledShop{stack: stack, fill: map[string]string{"TABLE": "shop.orders", "N": "1"}, ownShop: &ownShop{reconciled: &reconciled{
		t: t, scope: stacktest.Scope(t), redis: redis.Client(t),
		env: slices.Concat(os.Environ(), patientSettings),
	}}}
	s.sale, s.fill["ACTIVITY"], s.fill["SKU"] = s.at(1, 0), s.scope.ActivityID, s.scope.SKUID
	s.set(briskSettings...)
	s.set("REDIS_ADDRS="+strings.Join(redis.Addrs, ","), "ROCKETMQ_NAME_SERVERS="+stack.NameServer().Addr())
	s.route = s.newRoute()
	s.set(s.route.settings()...)
	s.useNewDatabase()
	return s
}

func (s *troubledShop) useNewDatabase() {
	s.t.Helper()
	base := saletest.NewShop(s.t, s.stack, "seckill_daemon", "seckill_operator")
	s.db = base.DB
	s.url = base.Config.Postgres.URL
	s.set("POSTGRES_URL=" + s.url)
}

// set changes settings, named as their variables without the prefix. A daemon that runs is restarted.
func (s *troubledShop) set(settings ...string) {
	for _, setting := range settings {
		s.env = append(s.env, "RECONCILER_"+setting)
	}
	if s.stopDaemon != nil {
		s.stopDaemon()
		s.keepDaemonRunning()
	}
}

func (s *troubledShop) keepDaemonRunning() {
	if s.stopDaemon != nil {
		return
	}
	var log output
	ctx, stop := context.WithCancel(context.WithoutCancel(s.t.Context()))
	cmd := exec.CommandContext(ctx, "reconciler", "run")
	cmd.Env, cmd.Dir, cmd.Stderr, cmd.WaitDelay = s.env, s.t.TempDir(), &log, stacktest.Patience
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // so that it hands the lease over
	s.stopDaemon = func() {
		stop()
		_ = cmd.Wait()
		s.stopDaemon = nil
	}
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() {
		if s.stopDaemon != nil {
			s.stopDaemon()
		}
		if text := log.String(); s.t.Failed() {
			s.t.Log("the end of the daemon's log:\n" + text[max(len(text)-2000, 0):])
		}
	})
}

// order makes a user's order as the consumer does.
func (s *troubledShop) order(user string) {
	s.t.Helper()
	s.sql(`WITH counted AS (UPDATE shop.stock SET sold = sold + 1 WHERE sku_id = $3 AND activity_version = $4)
		INSERT INTO shop.orders (order_id, reservation_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id)
		VALUES ('o-' || $1, $1, $1, $2, $3, $4, 0, $1)`, user, s.sale.ActivityID, s.sale.SKUID, s.sale.Version)
}

func (s *troubledShop) sell(users ...string) {
	s.t.Helper()
	for _, user := range users {
		s.reserve(s.sale, user, reservation.StatusEnqueued, reservation.StatusOrderCreated)
		s.order(user)
	}
}

// buyers names n more users.
func buyers(n int) (users []string) {
	for i := range n {
		users = append(users, fmt.Sprint("buyer", i))
	}
	return users
}

func (s *troubledShop) cancel(user string) { s.sql(`SELECT shop.cancel_order('o-' || $1)`, user) }

// pastTheTrigger changes orders while the order trigger is off.
func (s *troubledShop) pastTheTrigger(do func()) {
	s.sql(`ALTER TABLE shop.orders DISABLE TRIGGER zzz_seckill_order_insert`)
	do()
	s.sql(`ALTER TABLE shop.orders ENABLE ALWAYS TRIGGER zzz_seckill_order_insert`)
}

// await lets the consumer work until the check passes.
func (s *troubledShop) await(check func() error) {
	s.t.Helper()

	const patience = stacktest.Patience + time.Minute // The warning of lost commits outlasts their halt by a minute.

	for deadline := time.Now().Add(patience); ; time.Sleep(200 * time.Millisecond) {
		s.consume()
		err := check()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			s.t.Fatal(err)
		}
	}
}

type openTask struct{ ID, Kind, Cause, Example string }

func (s *troubledShop) openTasks() []openTask {
	s.t.Helper()
	rows, _ := s.db.Query(s.t.Context(), `SELECT id::text, kind, cause, coalesce(sample[1], '') FROM seckill.manual_task WHERE state IN ('open', 'approved') ORDER BY id`)
	tasks, err := pgx.CollectRows(rows, pgx.RowToStructByPos[openTask])
	if err != nil {
		s.t.Fatal(err)
	}
	return tasks
}

// follow waits for a task, reads its advice with `task show`, and takes the steps. Without a daemon, an operator's
// reconciliation opens the task.
func (s *troubledShop) follow(kind, cause string, steps ...step) {
	s.t.Helper()
	var task openTask
	s.await(func() error {
		if s.stopDaemon == nil {
			s.compareBy("--deep", "--repair", "--yes")
		}
		tasks := s.openTasks()
		i := slices.IndexFunc(tasks, func(t openTask) bool { return t.Kind == kind && strings.HasPrefix(t.Cause, cause) })
		if i < 0 {
			return fmt.Errorf("no task %s %s among %v", kind, cause, tasks)
		}
		task = tasks[i]
		return nil
	})
	s.fill["RESERVATION"], s.fill["TRANSFER"] = task.Example, cmp.Or(s.fill["TRANSFER"], task.Example)
	var shown struct{ Advice struct{ Steps []string } }
	_, stdout, _ := s.program("task", "show", task.ID, "--output", "json")
	wantJSON(s.t, stdout, &shown)
	s.take(shown.Advice.Steps, steps)
}

func (s *troubledShop) take(advice []string, steps []step) {
	s.t.Helper()
	if len(steps) > len(advice) {
		s.t.Fatalf("the advice has too few steps: %q", advice)
	}
	for i, take := range steps {
		take(s, commandsOf(advice[i]))
	}
}

var (
	placeholder = regexp.MustCompile(`\b[A-Z][A-Z_]*\b`)
	// asksFirst matches the commands that an operator confirms at the terminal.
	asksFirst = regexp.MustCompile(`^task approve|^task \w+ --kind .*--reason|^reconcile .*--repair|^sale (close|reschedule) .*--sku \S+,`)
	// judges matches the commands whose status is a verdict on what they see.
	judges = regexp.MustCompile(`^(reconcile|doctor|status|postgres show)`)
)

// argumentsOf splits a command line as a shell does, and adds --yes in place of the answer to a prompt.
func argumentsOf(line string) []string {
	args := words.FindAllString(line, -1)
	for i := range args {
		args[i] = strings.Trim(args[i], `"`)
	}
	if asksFirst.MatchString(line) {
		args = append(args, "--yes")
	}
	return args
}

// typeIn runs a command of the advice, which must succeed.
func (s *troubledShop) typeIn(command string) {
	s.t.Helper()
	command = placeholder.ReplaceAllStringFunc(command, func(word string) string { return cmp.Or(s.fill[word], word) })
	line, ours := strings.CutPrefix(command, "reconciler ")
	args := argumentsOf(line)
	switch {
	case args[0] == "PEXPIREAT":
		s.inRedis(args[0], args[1], args[2])
		return
	case !ours:
		s.sql(command)
		return
	case args[0] == "migrate": // as the owner of the schema
		s.set("POSTGRES_URL=" + s.db.Config().ConnString())
		defer s.set("POSTGRES_URL=" + s.url)
	}
	status, stdout, stderr := s.program(args...)
	if verdict := judges.MatchString(line) && stdout != ""; status != exitDone && !verdict {
		s.t.Fatalf("%s: status %d\n%s%s", command, status, stdout, stderr)
	}
}

// compareBy runs `reconcile`, whose status must be that of its verdict.
func (s *troubledShop) compareBy(flags ...string) (report reconcile.Report) {
	s.t.Helper()
	status, stdout, stderr := s.exec(append(flags, "--output", "json")...)
	if err := json.Unmarshal([]byte(stdout), &report); err != nil || (status == exitDone) != (report.Verdict == reconcile.VerdictConsistent) {
		s.t.Fatalf("reconcile %v: status %d, %v\n%s%s", flags, status, err, stdout, stderr)
	}
	return report
}

// findings are those of the way's kind, repaired or not.
func (*troubledShop) findings(w wayOut, report reconcile.Report) []reconcile.Finding {
	return slices.DeleteFunc(slices.Clone(report.Findings), func(f reconcile.Finding) bool {
		return f.Check != w.kind || !strings.Contains(f.Subject, w.about)
	})
}

// allIsWell fails unless no task is open, no buyer waits, and the status summary is good.
func (s *troubledShop) allIsWell() error {
	s.t.Helper()
	if tasks := s.openTasks(); len(tasks) > 0 {
		return fmt.Errorf("tasks are open: %v", tasks)
	}
	if waiting := s.redis.ZRange(s.t.Context(), reservation.DefaultKeyspace.Index(s.sale, reservation.ReservationExpiry), 0, -1).Val(); len(waiting) > 0 {
		return fmt.Errorf("still undecided: %v", waiting)
	}
	var status struct{ Headline json.RawMessage }
	var summary struct{ Level string }
	_, stdout, _ := s.program("status", "--output", "json")
	wantJSON(s.t, stdout, &status)
	if wantJSON(s.t, string(status.Headline), &summary); summary.Level != "good" {
		return fmt.Errorf("the headline: %s", strings.Join(strings.Fields(string(status.Headline)), " "))
	}
	return nil
}
