package bench

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// A comparison needs no new data for each turn, so it can afford many.
const reconciliationTurns = 5

// sell makes n reservations that have their orders, on both sides.
func (s *shop) sell(scope reservation.Scope, n int) {
	ids, users := s.reserve(scope, n, time.Hour/4, reservation.StatusEnqueued, reservation.StatusOrderCreated)
	s.order(scope, ids, users)
}

// compare makes one comparison, which must find the sale consistent.
func (s *shop) compare(d *daemon.Daemon, o reconcile.Options) {
	if r := must(d.Services.NewReconciler().Run(s.ctx, o)); r.Verdict != reconcile.VerdictConsistent {
		s.t.Fatalf("%s: %+v %+v", r.Verdict, r.Findings, r.Incomplete)
	}
}

func TestQuickReconciliation(t *testing.T) {
	defer failOnPanic(t)

	const n, runs = 60_000, 3
	s := newShop(t)
	scope := s.sale(1, n)
	s.sell(scope, n/2)
	s.reserve(scope, n/2, time.Hour/4, reservation.StatusEnqueued)
	must(s.db.Exec(s.ctx, `VACUUM ANALYZE`))
	d := s.daemon()
	rate := func(run func()) func() float64 {
		return func() float64 {
			return perSecond(n*runs, func() {
				for range runs {
					run()
				}
			})
		}
	}
	m := mediansOf(reconciliationTurns, rate(func() { s.compare(d, reconcile.Options{}) }), rate(func() { s.bareSnapshots(d, scope) }))
	record(t, result{
		work: "Quick reconciliation", unit: "/s", value: m[0],
		does:  "All count checks on 60,000 reservations, half of them with orders.",
		limit: "PostgreSQL. It looks up every undecided reservation while Redis is scanned, and then counts each order once, regardless of its row count.",
		beside: []reference{{
			name: "snapshot reads only", value: m[1], aim: bound{atLeast: 0.85}, want: bound{atLeast: 0.6},
			does: "Reads the stock and the index, and counts order rows. Compares nothing.",
		}},
	})
}

func (s *shop) bareSnapshots(d *daemon.Daemon, scope reservation.Scope) {
	check(d.Redis.Snapshots(s.ctx, []reservation.Scope{scope})[0].Err)
	for cursor := (stockcount.Cursor{}); !cursor.End; {
		page := d.Redis.ExpiryPages(s.ctx, []stockcount.PageRequest{{Scope: scope, Cursor: cursor, Limit: 1000}})[0]
		check(page.Err)
		must(s.db.Exec(s.ctx, `SELECT count(*) FROM seckill.order_evidence WHERE reservation_id = ANY ($1)`, page.IDs))
		cursor = page.Cursor
	}
	must(s.db.Exec(s.ctx, `SELECT count(*) FROM seckill.order_evidence WHERE activity_id = $1 AND sku_id = $2 AND activity_version = $3`,
		scope.ActivityID, scope.SKUID, scope.Version))
}

func TestDeepReconciliation(t *testing.T) {
	defer failOnPanic(t)

	const n = 60_000
	s := newShop(t)
	scope := s.sale(1, n)
	s.sell(scope, n)
	must(s.db.Exec(s.ctx, `VACUUM ANALYZE`))
	d := s.daemon()
	m := mediansOf(reconciliationTurns,
		func() float64 { return perSecond(n, func() { s.compare(d, reconcile.Options{Deep: true}) }) },
		func() float64 { return perSecond(n, func() { s.compareByKey(scope, n) }) },
	)
	record(t, result{
		work: "Deep reconciliation", unit: "/s", value: m[0],
		does: "Every check, from both sides: order, claim, hash, indexes, user key, request result, expiries. Without `reconcile.rate`.",
		limit: "CPU time, split about equally between Redis, PostgreSQL and the daemon. " +
			"The checks need several Redis commands and two rows per reservation, " +
			"plus a scan for orders that are missing from Redis.",
		beside: []reference{{
			name: "lookup by key", value: m[1], aim: bound{atLeast: 0.2}, want: bound{atLeast: 0.12},
			does: "Compares orders with four fields of their hashes. Misses reservations without an order.",
		}},
	})
}

func (s *shop) compareByKey(scope reservation.Scope, n int) {
	for after := ""; n > 0; {
		var id, user, sku string
		var want [][]any
		pipe := s.redis.Pipeline()
		rows := must(s.db.Query(s.ctx, `SELECT order_id, reservation_id, user_id, sku_id FROM shop.orders WHERE order_id > $1 ORDER BY order_id LIMIT 1000`, after))
		must(pgx.ForEachRow(rows, []any{&after, &id, &user, &sku}, func() error {
			want = append(want, []any{"ORDER_CREATED", after, user, sku})
			return pipe.HMGet(s.ctx, reservation.DefaultKeyspace.Reservation(scope, id), "status", "order_id", "user_id", "sku_id").Err()
		}))
		for i, cmd := range must(pipe.Exec(s.ctx)) {
			if got := cmd.(*redis.SliceCmd).Val(); !slices.Equal(got, want[i]) {
				s.t.Fatalf("%v, want %v", got, want[i])
			}
		}
		n -= len(want)
	}
}

func TestDeepReconciliationMemory(t *testing.T) {
	defer failOnPanic(t)

	long(t)
	const n = 1_000_000
	s := newShop(t)
	s.sellInBulk(s.sale(1, n), n)
	var output bytes.Buffer
	cmd := exec.CommandContext(s.ctx, stacktest.Program(t), "reconcile", "--deep")
	cmd.Dir, cmd.Stdout, cmd.Stderr = t.TempDir(), &output, &output
	cmd.Env = []string{"RECONCILER_POSTGRES_URL=" + s.config.Postgres.URL, "RECONCILER_REDIS_ADDRS=" + s.config.Redis.Addrs[0], "RECONCILER_RECONCILE_RATE=0"}
	check(cmd.Start())
	var peakKiB float64
	for ; ; time.Sleep(20 * time.Millisecond) {
		status := string(must(os.ReadFile(fmt.Sprintf("/proc/%d/status", cmd.Process.Pid))))
		if !strings.Contains(status, "VmHWM") { // it has ended
			break
		}
		peakKiB = numberAfter(`VmHWM:\s*`, status)
	}
	if err := cmd.Wait(); err != nil {
		t.Fatalf("%v\n%s", err, &output)
	}
	record(t, result{
		work: "Deep reconciliation of a million reservations", unit: "MiB", value: peakKiB / 1024, aim: bound{atMost: 64}, want: bound{atMost: 80},
		does:  "Peak resident memory of `reconciler reconcile --deep`, with all reservations in one bucket.",
		limit: "About half is the mapped binary. The heap holds only a few pages of reservations at a time.",
	})
}

// sellInBulk writes what n sales would leave. The scripts and the trigger would take minutes.
func (s *shop) sellInBulk(scope reservation.Scope, n int) {
	until := time.UnixMilli(must(s.redis.PExpireTime(s.ctx, reservation.DefaultKeyspace.Stock(scope)).Result()).Milliseconds())
	var inserting sync.WaitGroup
	inserting.Go(func() {
		defer failOnPanic(s.t)

		s.withoutTrigger(func() {
			must(s.db.Exec(s.ctx, `WITH orders AS (
			INSERT INTO shop.orders (order_id, reservation_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id)
			SELECT id, id, id, $1, $2, $3, 0, id FROM generate_series(1, $4::int) AS i, lpad(i::text, 26, '0') AS id RETURNING *)
			INSERT INTO seckill.reservation_claim (reservation_id, outcome, activity_id, sku_id, activity_version, bucket_id, user_id, order_id, claimed_by)
			SELECT reservation_id, 'ORDER', activity_id, sku_id, activity_version, bucket_id, user_id, order_id, 'bench' FROM orders`,
				scope.ActivityID, scope.SKUID, scope.Version, n))
		})
		must(s.db.Exec(s.ctx, `UPDATE shop.stock SET sold = total; ANALYZE`))
	})
	defer inserting.Wait()
	pipe, now := s.redis.Pipeline(), time.Now().UnixMilli()
	for i := 1; i <= n; i++ {
		id := fmt.Sprintf("%026d", i)
		pipe.HSet(s.ctx, reservation.DefaultKeyspace.Reservation(scope, id), "reservation_id", id, "request_id", id, "user_id", id, "order_id", id,
			"message_id", reservation.MessageID(id), "activity_id", scope.ActivityID, "sku_id", scope.SKUID, "activity_version", scope.Version,
			"bucket_id", 0, "status", "ORDER_CREATED", "reserved_at_ms", now, "expires_at_ms", now, "updated_at_ms", now, "schema_version", 1)
		pipe.PExpireAt(s.ctx, reservation.DefaultKeyspace.Reservation(scope, id), until)
		pipe.Do(s.ctx, "set", reservation.DefaultKeyspace.User(scope, id), id, "pxat", until.UnixMilli())
		pipe.HSet(s.ctx, reservation.DefaultKeyspace.Request(scope, id), id, "0|"+id+"|0|QUEUED|"+id)
		if i%1000 == 0 {
			must(pipe.Exec(s.ctx))
		}
	}
	for shard := range reservation.RequestShards {
		pipe.PExpireAt(s.ctx, reservation.DefaultKeyspace.RequestShard(scope, shard), until)
	}
	pipe.HSet(s.ctx, reservation.DefaultKeyspace.Stock(scope), "available", 0, "reserved", n)
	must(pipe.Exec(s.ctx))
}
