package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/devstack/stacktest"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// newRunningToolShop has a topic, so that `run --once` can work.
func newRunningToolShop(t *testing.T, settings ...string) *toolShop {
	t.Helper()
	s := newToolShop(t)
	topic, group := stacktest.Topic(t, stacktest.Shared(t), 1)
	s.env = slices.Concat(s.env, settings, []string{"RECONCILER_ROCKETMQ_TOPIC=" + topic, "RECONCILER_ROCKETMQ_CONSUMER_GROUP=" + group})
	return s
}

func (s *toolShop) sale(sku string) reservation.VersionID {
	return reservation.VersionID{ActivityID: s.scope.ActivityID, SKUID: sku, Version: 7}
}

// want checks the one column of a query's rows.
func (s *toolShop) want(query string, rows ...string) {
	s.t.Helper()
	var got []string
	if err := s.db.QueryRow(s.t.Context(), "SELECT ARRAY("+query+")::text[]").Scan(&got); err != nil || !slices.Equal(got, rows) {
		s.t.Fatalf("%s: %q, %v; want %q", query, got, err, rows)
	}
}

const (
	registeredSales = `SELECT concat_ws(' ', sku_id, activity_version, buckets) FROM seckill.scope_allocation ORDER BY 1`
	allTasks        = `SELECT concat_ws(' ', kind, cause, state) FROM seckill.manual_task ORDER BY id`
	registeredState = `SELECT DISTINCT state FROM seckill.scope WHERE activity_version = 7 ORDER BY 1`
)

// unregistered runs a reconciliation, and returns its unregistered sales as "sku buckets owner".
func (s *toolShop) unregistered(status int, flags string) (sales []string) {
	s.t.Helper()
	var report reconcile.Report
	if err := json.Unmarshal([]byte(s.run(status, "reconcile --output json "+flags)), &report); err != nil {
		s.t.Fatal(err)
	}
	for _, u := range report.Unregistered {
		sales = append(sales, strings.TrimSpace(fmt.Sprint(u.SKUID, " ", u.Buckets, " ", u.NotOurs)))
	}
	return sales
}

// setMeta is the shop's tool changing a field in buckets of version 7.
func (s *toolShop) setMeta(field string, value any, buckets ...int64) {
	s.t.Helper()
	for _, b := range buckets {
		s.inRedis("hset", s.keys.Meta(s.at(7, b)), field, value)
	}
}

func TestOnlySalesWithAnOrderHereAreOurs(t *testing.T) {
	t.Parallel()
	s := newRunningToolShop(t)
	neighbour := s.neighbour()
	neighbour.sold = 100
	for sku, buckets := range map[string]int64{"ours": 11, "old": 2, "unsold": 3, "theirs": 1, "copied": 1} {
		s.open(s.sale(sku), buckets)
	}
	s.sellTo(s.sale("ours"), 11, "ann")
	s.sellTo(s.sale("old"), 2, "bob")
	s.sql(`BEGIN; ALTER TABLE seckill.reservation_claim DISABLE TRIGGER guard_row;
		UPDATE seckill.reservation_claim SET claimed_at = now() - interval '30 days' WHERE sku_id = 'old';
		ALTER TABLE seckill.reservation_claim ENABLE ALWAYS TRIGGER guard_row; COMMIT`)
	neighbour.sellTo(s.sale("theirs"), 1, "cy")
	s.sql(`INSERT INTO public.sales VALUES ('o-x', 'x', $1, 'theirs', 'di', 'q')`, s.scope.ActivityID) // the same ids, and none of its reservations
	s.sellTo(s.sale("copied"), 1, "ed")
	s.write("set", s.keys.Postgres(s.sale("copied").Scope(0)), "1/2/1/ 3 ")

	if got, want := s.unregistered(exitDone, ""), []string{"ours 11", "theirs 1 no_order_here", "copied 1 other_postgres"}; !slices.Equal(got, want) {
		t.Errorf("quick: %q, want %q", got, want)
	}
	want := []string{"old 2", "ours 11", "theirs 1 no_order_here", "unsold 3 no_order_here", "copied 1 other_postgres"}
	if got := s.unregistered(exitDone, "--deep"); !slices.Equal(got, want) {
		t.Errorf("deep: %q, want %q", got, want)
	}
	s.run(exitDone, "status", "not registered", "--sku ours")
	if _, out, _ := s.program("doctor"); !strings.Contains(out, "--sku old") || !strings.Contains(out, "unsold") {
		t.Errorf("doctor:\n%s", out)
	}
	s.run(exitDone, "run --once")
	s.want(registeredSales)
	s.want(allTasks, "unregistered_scope discovered open")

	s.env = append(s.env, "RECONCILER_SCOPES_DISCOVER=strict")
	s.run(exitIncomplete, "reconcile", "scope import --all")
	s.run(exitDone, "scope import --all", "unsold")
	s.want(registeredSales, "old 7 2", "ours 7 11")
	s.want(allTasks, "unregistered_scope discovered resolved")
	s.run(exitDone, "reconcile --deep")
	s.env = append(s.env, "RECONCILER_SCOPES_DISCOVER=off")
	if got := s.unregistered(exitDone, "--deep"); got != nil {
		t.Errorf("off: %q", got)
	}
}

func TestWithoutTheRightToScanSalesAreFoundByTheirOrders(t *testing.T) {
	t.Parallel()
	s := newToolShop(t)
	user := strings.TrimSuffix(s.keys.String(), ":")
	s.inRedis("acl", "setuser", user, "on", ">secret", "~*", "&*", "+@all", "-scan")
	t.Cleanup(func() { s.redis.Do(context.WithoutCancel(t.Context()), "acl", "deluser", user) })
	s.env = append(s.env, "RECONCILER_REDIS_USERNAME="+user, "RECONCILER_REDIS_PASSWORD=secret", "RECONCILER_SCOPES_DISCOVER=strict")
	s.open(s.version(7), 2)
	s.sellTo(s.version(7), 2, "ann")
	s.run(exitDone, "scope import --all", "does not allow SCAN")
	s.want(registeredSales, "phone.64 7 2")
	s.run(exitDone, "reconcile --deep", "does not allow SCAN")
}

func TestTheDaemonImportsASaleOnceItsBucketsAgree(t *testing.T) {
	t.Parallel()
	s := newRunningToolShop(t, "RECONCILER_SCOPES_DISCOVER=import")
	s.open(s.version(7), 2)
	s.sell(s.at(7, reservation.BucketOf(s.scope.ActivityID, s.scope.SKUID, "ann", 2)), "ann", "q")
	s.setMeta("state", "PREPARED", 1)
	s.run(exitDone, "run --once")
	s.setMeta("state", "ACTIVE", 1)
	s.run(exitDone, "run --once --dry-run")
	s.want(registeredSales)
	s.run(exitDone, "run --once")
	s.want(registeredSales, "phone.64 7 2")
	s.want(allTasks)
}

func TestAnImportedSaleFollowsItsOwner(t *testing.T) {
	t.Parallel()
	s := newRunningToolShop(t)
	s.open(s.version(7), 2)
	s.sellTo(s.version(7), 2, "ann")
	s.run(exitDone, "scope import $SKU --version 7")
	end := s.retention.Add(-time.Hour).UnixMilli()
	s.setMeta("ends_at_ms", end, 0, 1)
	for _, state := range []string{"PAUSED", "ACTIVE", "CLOSED"} {
		s.setMeta("state", state, 0, 1)
		s.run(exitDone, "reconcile") // before any daemon has seen it
		s.run(exitDone, "run --once")
		s.want(registeredState, state)
	}
	s.want(`SELECT DISTINCT (extract(epoch FROM ends_at) * 1000)::bigint FROM seckill.scope`, strconv.FormatInt(end, 10))
	s.want(`SELECT action || count(*) FROM seckill.audit_log WHERE reason LIKE '%own tool' GROUP BY action ORDER BY 1`, "scope_state6", "version_times1")

	s.open(s.version(8), 3)
	s.run(exitDone, "run --once")
	s.sellTo(s.version(8), 3, "bob", "cy")
	s.run(exitDone, "reconcile --repair --yes", "--version 8")
	s.run(exitDone, "run --once")
	s.want(registeredSales, "phone.64 7 2", "phone.64 8 3")
	s.want(allTasks)

	s.setMeta("state", "ACTIVE", 0, 1)
	s.run(exitDrift, "run --once", "state_regressed")
	s.want(registeredState, "CLOSED")
}

func TestWhatCannotBeTheOwnersWillIsAFinding(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change         func(*toolShop)
		finding, state string
	}{
		"our pause is undone": {func(s *toolShop) {
			s.run(exitDone, "scope pause $SKU --version 7")
			s.setMeta("state", "ACTIVE", 0, 1)
		}, "state_regressed PAUSED>ACTIVE", "PAUSED"},
		"one bucket is paused":       {func(s *toolShop) { s.setMeta("state", "PAUSED", 1) }, "state_regressed ACTIVE<PAUSED", "ACTIVE"},
		"one bucket has another end": {func(s *toolShop) { s.setMeta("ends_at_ms", s.retention.UnixMilli()-1, 1) }, "times_changed buckets_disagree", "ACTIVE"},
		"an end beyond the retention": {
			func(s *toolShop) { s.setMeta("ends_at_ms", s.retention.UnixMilli()+1, 0, 1) }, "times_changed end_out_of_range", "ACTIVE",
		},
		"another retention": {func(s *toolShop) { s.setMeta("retention_until_ms", s.retention.UnixMilli()+1, 0, 1) }, "times_changed retention_changed", "ACTIVE"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newRunningToolShop(t)
			s.open(s.version(7), 2)
			s.run(exitDone, "scope import $SKU --version 7")
			c.change(s)
			s.run(exitDrift, "run --once")
			s.want(`SELECT DISTINCT kind || ' ' || cause FROM seckill.manual_task`, c.finding)
			s.want(registeredState, c.state)
			s.want(`SELECT action FROM seckill.audit_log WHERE reason LIKE '%own tool'`)
		})
	}
}

// keepUntil is the shop's tool giving version 7 another retention.
func (s *toolShop) keepUntil(retention time.Time, buckets ...int64) {
	s.t.Helper()
	s.setMeta("retention_until_ms", retention.UnixMilli(), buckets...)
	for _, b := range buckets {
		s.inRedis("pexpireat", s.keys.Meta(s.at(7, b)), retention.UnixMilli())
		s.inRedis("pexpireat", s.keys.Stock(s.at(7, b)), retention.UnixMilli())
	}
}

const registeredRetention = `SELECT DISTINCT (extract(epoch FROM retention_until) * 1000)::bigint FROM seckill.scope`

// daysPass moves the registered times into the past, where they lie once the shop's tool has extended a sale for long.
func (s *toolShop) daysPass() {
	s.t.Helper()
	s.sql(`UPDATE seckill.scope SET starts_at = now() - interval '20 days', ends_at = now() - interval '10 days', retention_until = now() - interval '3 days'`)
}

func TestAnImportedSaleIsPastOnlyOnceRedisHasDroppedIt(t *testing.T) {
	t.Parallel()
	for _, state := range []string{"ACTIVE", "CLOSED"} {
		t.Run(state, func(t *testing.T) {
			t.Parallel()
			s := newRunningToolShop(t)
			s.open(s.version(7), 1)
			refused := s.reserve(s.at(7, 0), "ann", "q")
			s.setMeta("state", state, 0)
			s.run(exitDone, "scope import $SKU --version 7")
			s.daysPass()
			s.inRedis("hincrby", s.keys.Stock(s.at(7, 0)), "available", 1)
			s.run(exitDrift, "reconcile", "invariant_broken") // before any daemon has seen it
			s.inRedis("hincrby", s.keys.Stock(s.at(7, 0)), "available", -1)

			s.inRedis("hset", s.keys.Reservation(refused.scope, refused.id), "status", "REJECTED")
			s.inRedis("zadd", s.keys.Index(refused.scope, reservation.ReservationExpiry), 1, refused.id)
			s.inRedis("zrem", s.keys.Index(refused.scope, reservation.SendPending), refused.id)
			s.run(exitDone, "run --once")
			s.wantField(s.keys.Reservation(refused.scope, refused.id), "status", "RELEASED")
			s.want(registeredRetention, strconv.FormatInt(s.retention.UnixMilli(), 10))

			s.daysPass()
			s.inRedis("del", s.keys.Meta(s.at(7, 0)), s.keys.Stock(s.at(7, 0)))
			s.run(exitDone, "run --once")
			s.want(`SELECT dropped FROM seckill.scope`, "true")
		})
	}
}

func TestAcceptingALongerRetentionRegistersIt(t *testing.T) {
	t.Parallel()
	s := newRunningToolShop(t)
	s.open(s.version(7), 2)
	s.run(exitDone, "scope import $SKU --version 7")
	longer := s.retention.Add(72 * time.Hour)
	s.keepUntil(longer, 0, 1)
	s.run(exitDrift, "run --once")
	s.want(registeredRetention, strconv.FormatInt(s.retention.UnixMilli(), 10))
	s.run(exitDone, "task approve 1 --action accept --reason extended --yes")
	s.want(registeredRetention, strconv.FormatInt(longer.UnixMilli(), 10))

	end := s.retention.Add(time.Hour).UnixMilli()
	s.setMeta("ends_at_ms", end, 0, 1)
	s.run(exitDone, "run --once")
	s.want(`SELECT DISTINCT (extract(epoch FROM ends_at) * 1000)::bigint FROM seckill.scope`, strconv.FormatInt(end, 10))
}

func TestBuyersWhoWaitInTheNextVersionGetATask(t *testing.T) {
	t.Parallel()
	s := newRunningToolShop(t)
	s.open(s.version(7), 1)
	s.run(exitDone, "scope import $SKU --version 7")
	waitIn := func(version int64) {
		s.open(s.version(version), 1)
		unsent := s.reserve(s.at(version, 0), "ann", "q")
		s.run(exitDone, "run --once")
		s.want(`SELECT kind FROM seckill.manual_task WHERE state = 'open'`) // its gateway is about to send
		s.inRedis("zadd", s.keys.Index(unsent.scope, reservation.SendPending), 1, unsent.id)
	}
	waitIn(8)

	// The task is no proof that the sale is ours, even where ours are imported unasked.
	s.env = append(s.env, "RECONCILER_SCOPES_DISCOVER=import")
	s.run(exitDone, "run --once")
	s.run(exitDone, "run --once")
	s.want(allTasks, "unregistered_scope no_order_yet open")
	s.want(registeredSales, "phone.64 7 1")

	s.run(exitDone, "task reject 1 --reason staging")
	s.run(exitDone, "run --once")
	s.want(allTasks, "unregistered_scope no_order_yet rejected")

	waitIn(10)
	s.write("set", s.keys.Postgres(s.at(10, 0)), "1/2/1/ 3 ")
	s.run(exitDone, "run --once")
	s.want(allTasks, "unregistered_scope no_order_yet rejected")
}

// returnUnit is the shop's own script releasing a unit. It keeps the hash, or deletes it.
func (s *toolShop) returnUnit(p purchase, keepHash bool) {
	s.t.Helper()
	s.inRedis("hset", s.keys.Reservation(p.scope, p.id), "status", "RELEASED", "released_at_ms", time.Now().UnixMilli())
	if !keepHash {
		s.inRedis("del", s.keys.Reservation(p.scope, p.id))
	}
	s.inRedis("del", s.keys.User(p.scope, p.user))
	s.inRedis("hincrby", s.keys.Stock(p.scope), "released_total", 1)
	s.take(p.scope, -1)
}

func (s *toolShop) cancel(p purchase, keepHash bool) {
	s.t.Helper()
	s.sql(`UPDATE public.sales SET active = false WHERE rid = $1`, p.id)
	s.returnUnit(p, keepHash)
}

func TestTheShopsOwnReleasesAndCancellationsAskNobody(t *testing.T) {
	t.Parallel()
	s := newRunningToolShop(t)
	s.open(s.version(7), 1)
	sold := s.sellTo(s.version(7), 1, "a", "b", "c", "d", "e")
	s.cancel(sold[0], true)
	s.cancel(sold[1], false)
	unordered := s.reserve(s.at(7, 0), "f", "q-f")
	s.returnUnit(unordered, true)
	s.run(exitDone, "scope import $SKU --version 7")
	s.run(exitDone, "run --once")
	s.want(`SELECT reservation_id FROM seckill.reservation_claim WHERE outcome = 'FENCED'`, unordered.id)

	s.cancel(sold[2], true)
	s.cancel(sold[3], false)
	s.run(exitDone, "run --once")
	s.run(exitDone, "reconcile --deep --repair --yes")
	s.wantField(s.keys.Stock(s.at(7, 0)), "reserved", "1")
	s.want(allTasks)
}

func TestAFirstFencingStillFindsOverselling(t *testing.T) {
	t.Parallel()
	s := newRunningToolShop(t)
	s.open(s.version(7), 1)
	s.returnUnit(s.sell(s.at(7, 0), "a", "q"), true)
	s.run(exitDone, "scope import $SKU --version 7")
	s.run(exitDrift, "run --once")
	s.want(allTasks, "order_after_release RELEASED/ORDER open")
}
