//go:build integration

package scale_test

import (
	"errors"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/report/timeline"
	"github.com/seckill/reconciler/internal/texts"
)

// The activity has sold out, was rebuilt, and has had some returns and a release for every tenth order. Other activities have a longer trail.
func TestATimelineReadsEachRecordOnce(t *testing.T) {
	s := newShop(t)
	const skus = 200
	ordersEach := stacktest.Bulk(500)
	s.create(skus, 1)
	s.exec(`UPDATE seckill.scope_allocation SET total = $1`, ordersEach)
	const each = ` FROM seckill.scope, generate_series(1, $1::int) AS n, concat(sku_id, '-', n) AS id, format('a:%s:s:%s:v:1:b:0', activity_id, sku_id) AS tag`
	s.exec(`INSERT INTO shop.orders (order_id, reservation_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id, status)
		SELECT id, id, id, activity_id, sku_id, 1, 0, id, 'PAID'`+each, ordersEach)
	s.exec(`INSERT INTO seckill.reservation_claim (reservation_id, outcome, activity_id, sku_id, activity_version, bucket_id, reason)
		SELECT 'lost-' || id, 'FENCED', activity_id, sku_id, 1, 0, 'message_lost'`+each, ordersEach/10)
	s.exec(`INSERT INTO seckill.audit_log (actor, action, scope, command_id) SELECT 'ann', 'rebuild_started', tag, 'rebuild'`+each, 1)
	s.exec(`INSERT INTO seckill.audit_log (actor, action, scope, subject, command_id, detail)
		SELECT 'ann', 'repair_ended', tag, id, 'rebuild', '{"check": "lost_reservation", "outcome": "done: restore"}'`+each, ordersEach)
	s.exec(`INSERT INTO seckill.audit_log (actor, action, scope) SELECT 'bob', 'scope_hold', 'a:other' || n || ':s:s:v:1:b:0'`+each, 9*ordersEach)
	s.exec(`INSERT INTO seckill.audit_log (actor, action, scope, detail)
		SELECT 'reconciler', 'return', tag, jsonb_build_object('reservations', ARRAY[id])`+each, 1)
	s.exec(`ANALYZE`)
	store := s.onlySession()
	scopes, err := store.Registry.Scopes(t.Context(), pgstore.ScopeFilter{ActivityID: s.activity})
	s.must(err)

	var got timeline.Activity
	read := func() { got = timeline.Read(t.Context(), store, scopes) }
	s.wantEach("a timeline", skus, 0.1, read)
	var story []string
	for _, e := range got.Events {
		story = append(story, e.Plain(texts.English))
	}
	if all := strings.Join(story, "\n"); got.Unread != "" || len(story) > 7 || !strings.Contains(all, "First SKU sold out") || !strings.Contains(all, "Released") {
		t.Errorf("%s\n%s", got.Unread, all)
	}
	orders := int64(skus * ordersEach)
	for tables, most := range map[string]int64{"orders%": 2 * orders, "reservation_claim%": 5 * orders / 2, "audit_log%": 7 * orders / 2} {
		if rows := s.rowsReadOf(tables, store, func() error { read(); return nil }); rows > most {
			t.Errorf("%d rows of %s for %d orders", rows, tables, orders)
		}
	}
	s.wantNoCostlyStep(store, orders, read)
	page := timeline.NewReader(time.Minute)
	refresh := func() error { page.Read(t.Context(), store, s.redis, scopes); return nil }
	s.must(refresh())
	if rows := s.rowsReadOf("orders%", store, func() error { return errors.Join(refresh(), refresh(), refresh()) }); rows >= 3*orders {
		t.Errorf("three refreshes of a page read %d orders", rows)
	}
	began := time.Now()
	read()
	t.Logf("%d orders: %s", orders, time.Since(began))
}

// wantNoCostlyStep fails if read looks up each order's claim, or sorts or groups a row for each order.
func (s *shop) wantNoCostlyStep(store *pgstore.Store, orders int64, read func()) {
	s.t.Helper()
	_, err := store.Pool().Exec(s.t.Context(), `SELECT set_config('work_mem', $1::bigint / 25 || 'kB', false)`, orders) // the default, at full size
	s.must(err)
	count := func() (buffers, spilled int64) {
		_, err := store.Pool().Exec(s.t.Context(), `SELECT pg_stat_force_next_flush()`)
		s.must(err)
		s.must(store.Pool().QueryRow(s.t.Context(), `
			SELECT sum(pg_stat_get_blocks_fetched(oid))::bigint, (SELECT temp_bytes FROM pg_stat_database WHERE datname = current_database())
			FROM pg_class WHERE relname LIKE 'reservation_claim%'`).Scan(&buffers, &spilled))
		return buffers, spilled
	}
	buffersBefore, spilledBefore := count()
	read()
	buffers, spilled := count()
	buffers, spilled = buffers-buffersBefore, spilled-spilledBefore
	if s.t.Logf("%d orders: %d buffers of claims, %d bytes of temporary files", orders, buffers, spilled); buffers > orders/4 || spilled > 0 {
		s.t.Error("want at most a buffer for four orders, and no temporary file")
	}
}

// The view has several lines for each order, with every mix of unknown values. Claims are recent, old, of another
// outcome or missing, and another activity has so many that the scan ends early.
func TestTheLinesOfAnOrderAreTakenTogether(t *testing.T) {
	s := newShop(t)
	s.create(2, 1)
	s.exec(`SELECT setseed(0.5); ALTER VIEW seckill.order_evidence RENAME TO shipped_evidence`)
	s.exec(`CREATE TABLE seckill.order_evidence (
		reservation_id text, activity_id text, sku_id text, activity_version int, active bool, paid bool, created_at timestamptz)`)
	s.exec(`INSERT INTO seckill.order_evidence
		SELECT 'r' || floor(random() * 500), $1, 's' || floor(random() * 1.2), (ARRAY[1, NULL])[1 + floor(random() * 2)],
		       (ARRAY[true, false, NULL])[1 + floor(random() * 3)], (ARRAY[true, false, NULL])[1 + floor(random() * 3)],
		       (ARRAY[now(), now() + n * interval '1 ms', 'infinity', NULL])[1 + floor(random() * 4)]
		FROM generate_series(1, 1200) AS n`, s.activity)
	s.exec(`INSERT INTO seckill.reservation_claim (reservation_id, outcome, activity_id, activity_version, reason, claimed_at)
		SELECT 'r' || n, CASE n % 7 WHEN 0 THEN 'FENCED' ELSE 'ORDER' END, CASE WHEN n > 500 THEN 'other' WHEN n % 3 > 0 THEN $1 END,
		       nullif(n % 4, 0), CASE n % 5 WHEN 0 THEN 'existing_order' END, now() + (random() - 0.2) * interval '1 hour'
		FROM generate_series(50, 3000) AS n`, s.activity)
	scopes, err := s.postgres.Registry.Scopes(t.Context(), pgstore.ScopeFilter{ActivityID: s.activity})
	s.must(err)
	got, want := map[pgstore.TimedOrder]int{}, map[pgstore.TimedOrder]int{}
	s.must(errOf(s.postgres.EachOrderOfActivity(t.Context(), scopes, func(o pgstore.TimedOrder) { got[o]++ })))

	rows, _ := s.db.Query(t.Context(), `
		SELECT o.sku_id, coalesce(min(o.activity_version), c.activity_version, -1), coalesce(bool_or(active), false), bool_and(active IS FALSE),
		       coalesce(bool_and(paid) FILTER (WHERE active), false), coalesce(min(created_at) FILTER (WHERE isfinite(created_at)), $1),
		       CASE outcome WHEN 'ORDER' THEN claimed_at ELSE $1 END, reason IS NOT NULL
		FROM seckill.order_evidence AS o LEFT JOIN seckill.reservation_claim AS c USING (reservation_id)
		GROUP BY o.reservation_id, o.sku_id, c.reservation_id`, time.Time{})
	var o pgstore.TimedOrder
	s.must(errOf(pgx.ForEachRow(rows, []any{&o.SKUID, &o.Version, &o.Active, &o.Cancelled, &o.Paid, &o.CreatedAt, &o.ClaimedAt, &o.Backfilled}, func() error {
		o.CreatedAt, o.ClaimedAt = o.CreatedAt.UTC(), o.ClaimedAt.UTC()
		want[o]++
		return nil
	})))
	if len(want) < 400 || !maps.Equal(got, want) {
		t.Errorf("%d different orders, want %d:\n%s", len(got), len(want), cmp.Diff(want, got))
	}
}
