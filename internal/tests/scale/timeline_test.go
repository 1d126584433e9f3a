//go:build integration

package scale_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/devstack/stacktest"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/timeline"
	"github.com/seckill/reconciler/reservation"
)

// The activity has sold out, was rebuilt, and has had a release for every tenth order. Other activities have a longer trail.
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
	s.exec(`INSERT INTO seckill.audit_log (actor, action, scope, subject, command_id, detail)
		SELECT 'ann', 'repair_ended', tag, id, 'rebuild', '{"check": "lost_reservation", "outcome": "done: restore"}'`+each, ordersEach)
	s.exec(`INSERT INTO seckill.audit_log (actor, action, scope) SELECT 'bob', 'scope_hold', 'a:other' || n || ':s:s:v:1:b:0'`+each, 9*ordersEach)
	s.exec(`ANALYZE`)
	store := s.onlySession()
	scopes, err := store.Registry.Scopes(t.Context(), pgstore.ScopeFilter{Selection: reservation.Selection{ActivityID: s.activity}})
	s.must(err)

	var got timeline.Activity
	read := func() { got = timeline.Read(t.Context(), store, scopes) }
	s.wantEach("a timeline", skus, 0.1, read)
	var story []string
	for _, e := range got.Events {
		story = append(story, e.Plain(texts.English))
	}
	if all := strings.Join(story, "\n"); got.Unread != "" || len(story) > 6 || !strings.Contains(all, "First SKU sold out") || !strings.Contains(all, "Released") {
		t.Errorf("%s\n%s", got.Unread, all)
	}
	orders := int64(skus * ordersEach)
	for tables, most := range map[string]int64{"orders%": 2 * orders, "reservation_claim%": 5 * orders / 2, "audit_log%": 3 * orders} {
		if rows := s.rowsReadOf(tables, store, func() error { read(); return nil }); rows > most {
			t.Errorf("%d rows of %s for %d orders", rows, tables, orders)
		}
	}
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
