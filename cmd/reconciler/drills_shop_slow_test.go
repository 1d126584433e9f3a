//go:build slow

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/seckill/reconciler/internal/dev/demo/answercheck"
	"github.com/seckill/reconciler/internal/dev/devstack"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// A drill stages the purchase of at most stagedUnits. The other units are for walk-ins.
const drillUnits, stagedUnits = 4000, 200

// drillShop is the reference shop with one activity, whose units and buyers are spread evenly over its SKUs.
type drillShop struct {
	*troubledShop
	drillBuyers
	scripts   *lua.Runner
	sales     []reservation.Scope
	purchases map[string]saletest.Purchase // the staged ones, by reservation
	rejected  int                          // all others must end with an order
	spared    int                          // SKUs that the disaster did not hit
	imported  bool                         // the shop's own tool makes the sales
}

func newDrillShop(t *testing.T, breaks devstack.Options, skus int) *drillShop {
	t.Helper()
	stack := stacktest.Shared(t)
	if breaks.Redis || breaks.Cluster || breaks.Postgres {
		stack = stacktest.PartlyOwn(t, breaks)
	}
	target := stacktest.RedisTarget{Addrs: []string{stack.Redis().Addr()}}
	if breaks.Cluster {
		target = stacktest.RedisTarget{Addrs: stack.Cluster().Addrs(), Cluster: true}
	}
	s := &drillShop{troubledShop: newEmptyShop(t, stack, target), purchases: map[string]saletest.Purchase{}}
	for i := range skus {
		s.sale.SKUID = strconv.Itoa(88001 + i)
		s.sales = append(s.sales, s.sale)
	}
	s.scripts, s.consumes = saletest.Scripts(t, s.redis), s.createOrder
	// A pass that overlaps an approval can reopen its task, which then closes after twice the maximum backoff.
	s.set("RECONCILE_SETTLE="+drillSettle.String(), "FENCER_SETTLE="+drillSettle.String(), "RECONCILE_QUICK=@every 3s", "LEASE_TTL=15s",
		"FENCER_EVERY=1s", "FENCER_RECHECK=5s", "FENCER_BACKOFF_MAX=10s", "TRANSFER_EVERY=2s", `ROCKETMQ_BODY={"reservation_id":"${reservation_id}"}`)
	s.set("RECONCILE_DEEP=@yearly") // the nightly run would take the lock that the drill's own runs need
	return s
}

func (s *drillShop) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *drillShop) create() {
	if s.imported {
		s.createByOwnTool()
	} else {
		s.createByCommand()
	}
	s.startApps()
}

func (s *drillShop) createByOwnTool() {
	units := int64(drillUnits / len(s.sales))
	for _, sale := range s.sales {
		saletest.Provision(s.t, s.scripts, sale, units)
		s.inRedis("hdel", reservation.DefaultKeyspace.Meta(sale), "buckets")
		saletest.Stock(s.t, s.db, sale, units)
	}
	s.inRedis("set", reservation.DefaultKeyspace.CurrentVersion(s.sale.ActivityID), 1)
	s.run(exitDone, "sale import $ACTIVITY")
}

func (s *drillShop) createByCommand() {
	rows := []string{"SKU,Units"}
	for _, sale := range s.sales {
		rows = append(rows, fmt.Sprint(sale.SKUID, ",", drillUnits/len(s.sales)))
	}
	file := filepath.Join(s.t.TempDir(), "skus.csv")
	s.must(os.WriteFile(file, []byte(strings.Join(rows, "\n")), 0o600))
	s.run(exitDone, "sale create $ACTIVITY --version 1 --starts now --ends +1h --file "+file)
}

// run also notes whether the command gives a reason to refuse buyers.
func (s *drillShop) run(status int, line string, texts ...string) string {
	s.t.Helper()
	ended := s.noteCommand(line)
	defer ended()
	return s.troubledShop.run(status, line, texts...)
}

// watch creates the sales, and returns once a daemon has written their authority records.
func (s *drillShop) watch() {
	s.create()
	s.keepDaemonRunning()
	for _, sale := range s.sales {
		s.await(func() error { return s.redis.Get(s.t.Context(), "seckill:{"+sale.Tag()+"}:postgres").Err() })
	}
}

// admit reserves a unit for each of n new buyers.
func (s *drillShop) admit(n int, ttl time.Duration, statuses ...reservation.Status) (admitted []saletest.Purchase) {
	for i := range n {
		p := s.purchaseOf(i, fmt.Sprint("buyer", len(s.purchases)))
		s.purchases[p.Reserve(s.t, s.scripts, ttl, statuses...)] = p
		s.giveApp(p)
		admitted = append(admitted, p)
	}
	return admitted
}

func (s *drillShop) enqueue(topic string, purchases []saletest.Purchase) {
	ids := make([]string, len(purchases))
	for i, p := range purchases {
		ids[i] = p.ID
	}
	s.send(topic, "reservation_id", ids...)
}

func (s *drillShop) sellTo(buyers int) {
	s.openDoor()
	s.enqueue(s.route.topic, s.admit(buyers, time.Hour, reservation.StatusEnqueued))
	s.await(s.stockIsExact)
}

// createOrder is the consumer. It marks the order in Redis, if Redis still has the reservation.
func (s *drillShop) createOrder(body []byte) {
	var message map[string]string
	s.must(json.Unmarshal(body, &message))
	p := s.purchases[message["reservation_id"]]
	if walkIn, ok := s.walkIns.Load(message["reservation_id"]); ok {
		p = walkIn.(saletest.Purchase)
	}
	if s.has("seckill.reservation_claim", p.ID) {
		return
	}
	s.sellOnceAllowed(p)
	batch := s.scripts.Batch()
	for _, status := range []reservation.Status{reservation.StatusEnqueued, reservation.StatusOrderCreated} { // the gateway's mark may be late
		batch.Transition(p.Scope, lua.TransitionArgs{ReservationID: p.ID, Target: status})
	}
	_ = batch.Run(s.t.Context())
}

// sellOnceAllowed retries while orders wait for the daemon, as they do after a restore to a new timeline.
func (s *drillShop) sellOnceAllowed(p saletest.Purchase) {
	stacktest.Eventually(s.t, func() error {
		err := p.Sell(s.t.Context(), s.db)
		if refusal, is := errors.AsType[*pgconn.PgError](err); !is || refusal.Code != "SK010" {
			s.must(err)
		}
		return err
	})
}

// sellUnattended ends a sale in which purchases got stuck at every stage.
func (s *drillShop) sellUnattended() {
	const expired = time.Millisecond
	s.create()
	s.sellTo(100)
	s.admit(20, expired)                             // never sent
	s.admit(20, expired, reservation.StatusEnqueued) // lost by the broker
	unmarked := s.admit(20, expired, reservation.StatusEnqueued)
	for _, p := range unmarked {
		s.must(p.Sell(s.t.Context(), s.db))
	}
	s.enqueue(s.route.topic, unmarked)
	for _, p := range s.admit(20, expired, reservation.StatusEnqueued) {
		s.sql(`SELECT seckill.reject_reservation($1, 'risk', $2)`, p.ID, p.Scope.Tag())
		s.rejected++
	}
	s.must(s.stack.CreateTopic(s.t.Context(), "%DLQ%"+s.route.group, 1))
	s.enqueue("%DLQ%"+s.route.group, s.admit(20, expired, reservation.StatusEnqueued))
	s.run(exitDone, "sale reschedule $ACTIVITY --ends now --yes")
}

// postgresLoses restores a backup from before the changes.
func (s *drillShop) postgresLoses(changes func()) {
	backup, err := s.stack.BackupPostgres(s.t.Context())
	s.must(err)
	changes()
	before := s.orders()
	s.must(backup.Restore(s.t.Context()))
	s.db.Reset()
	after, lost := s.orders(), map[string]bool{}
	for _, o := range before {
		if !slices.Contains(after, o) {
			lost[o.RequestID] = true
		}
	}
	s.ordersLost = len(lost)
	s.excuse(answercheck.PostgresLostWrite, answercheck.Period{}, func(c answercheck.Click) bool { return lost[c.RequestID] }, answercheck.OrderCreated)
}

// redisLoses restarts Redis from a snapshot from before the changes.
func (s *drillShop) redisLoses(changes func()) {
	saved := time.Now()
	s.inRedis("save")
	changes()
	ordered := map[string]bool{} // a lookup finds these in PostgreSQL
	for _, o := range s.orders() {
		ordered[o.RequestID] = true
	}
	s.redisStopped = time.Now()
	s.must(s.stack.Redis().Restart(s.t.Context()))
	s.turn.Lock() // a call that Redis answered before may still be sending its message
	defer s.turn.Unlock()
	restarted := time.Now()
	reservedSince := func(c answercheck.Click) bool {
		i := slices.IndexFunc(c.Answers, answercheck.Answer.Accepted)
		return i >= 0 && !ordered[c.RequestID] && c.Answers[i].Heard.After(saved) && c.Answers[i].Asked.Before(restarted)
	}
	s.excuse(answercheck.RedisLostWrite, answercheck.Period{From: s.redisStopped}, reservedSince, answercheck.NotFound)
}

// stockIsExact compares each SKU's orders, stock row, Redis counters, schedule and version with what the buyers were told.
// Reservations may be undecided while walk-ins arrive.
func (s *drillShop) stockIsExact() error {
	ctx, units, staged := s.t.Context(), drillUnits/len(s.sales), (len(s.purchases)-s.rejected)/len(s.sales)
	for _, sale := range s.sales {
		var shop []int
		var walkIns int
		var endsAt time.Time
		err := s.db.QueryRow(ctx, `
			SELECT ARRAY[total, sold, (SELECT count(*) FROM shop.orders WHERE sku_id = $1)], ends_at,
			       (SELECT count(*) FROM shop.orders WHERE sku_id = $1 AND starts_with(user_id, $2))
			FROM shop.stock JOIN seckill.scope USING (sku_id) WHERE sku_id = $1`, sale.SKUID, walkInPrefix).Scan(&shop, &endsAt, &walkIns)
		atOnce := s.redis.TxPipeline()
		stock := atOnce.HMGet(ctx, reservation.DefaultKeyspace.Stock(sale), "available", "reserved")
		index := atOnce.ZCard(ctx, reservation.DefaultKeyspace.Index(sale, reservation.ReservationExpiry))
		_, _ = atOnce.Exec(ctx) // a failed read differs from what is wanted
		sold, undecided := staged+walkIns, 0
		if !s.doorClosed.Load() {
			undecided = int(index.Val())
		}
		current := s.redis.Get(ctx, reservation.DefaultKeyspace.CurrentVersion(sale.ActivityID)).Val()
		got := fmt.Sprint(shop, stock.Val(), s.redis.HMGet(ctx, reservation.DefaultKeyspace.Meta(sale), "state", "ends_at_ms").Val(), []string{current}, index.Val())
		want := fmt.Sprint([]int{units, sold, sold}, []int{units - sold - undecided, sold + undecided}, []any{"ACTIVE", endsAt.UnixMilli()}, []int64{sale.Version}, undecided)
		if got != want {
			return errors.Join(fmt.Errorf("%s: got %s, want %s; tasks: %v", sale, got, want, s.openTasks()), err)
		}
	}
	return nil
}

func (s *drillShop) wantTrueReport() {
	type figures struct {
		Units  struct{ Offered, Sold, Left, Unexplained int }
		Buyers struct{ Queued, Ordered, Refused, Released, Waiting, Unexplained int }
	}
	var want figures
	sold := len(s.purchases) - s.rejected
	for _, o := range s.orders() {
		if strings.HasPrefix(o.RequestID, walkInPrefix) {
			sold++
		}
	}
	want.Units.Offered, want.Units.Sold, want.Units.Left = drillUnits, sold, drillUnits-sold
	want.Buyers.Queued, want.Buyers.Ordered, want.Buyers.Refused = sold+s.rejected, sold, s.rejected
	var report struct{ Total figures }
	if wantJSON(s.t, s.run(exitDone, "report sale $ACTIVITY --output json"), &report); report.Total != want {
		s.t.Errorf("the sale report has %+v, want %+v", report.Total, want)
	}
}
