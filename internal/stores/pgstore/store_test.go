package pgstore_test

import (
	"context"
	"errors"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/devstack/faultproxy"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
	"github.com/seckill/reconciler/internal/pgauthority"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
)

func TestMain(m *testing.M) { stacktest.RunWithoutLeaks(m) }

// database is a test's own database with schema shop, and a scope in it.
type database struct {
	url   string // of the superuser
	scope reservation.Scope
	store *pgstore.Store // logged in as a member of seckill_daemon, with no other right
}

func newDatabase(t *testing.T) database {
	t.Helper()
	db := database{url: stacktest.Database(t, stacktest.Shared(t)), scope: stacktest.Scope(t)}
	db.store = db.open(t, "seckill_daemon")
	return db
}

// as returns the URL of a login that is a member of the group role.
func (db database) as(t *testing.T, group string) string {
	t.Helper()
	return stacktest.LoginURL(t, stacktest.Shared(t), db.url, group)
}

func (db database) open(t *testing.T, group string) *pgstore.Store {
	t.Helper()
	return open(t, config.Postgres{URL: db.as(t, group)}, pgstore.Named(t.Name()))
}

// open opens a store with long timeouts, unless c sets them.
func open(t *testing.T, c config.Postgres, options ...pgstore.Option) *pgstore.Store {
	t.Helper()
	if c.ConnectTimeout == 0 {
		c.ConnectTimeout = stacktest.Patience
	}
	if c.StatementTimeout == 0 {
		c.StatementTimeout = stacktest.Patience
	}
	store, err := pgstore.Open(t.Context(), c, options...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(store.Close)
	return store
}

func connect(t *testing.T, url string) *pgx.Conn {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close(context.WithoutCancel(t.Context())) })
	return conn
}

func exec(t *testing.T, conn *pgx.Conn, sql string, args ...any) {
	t.Helper()
	if _, err := conn.Exec(t.Context(), sql, args...); err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
}

// order inserts into shop.orders as an order consumer does.
func order(ctx context.Context, db interface {
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
}, s reservation.Scope, id string,
) error {
	_, err := db.Exec(ctx, `INSERT INTO shop.orders (order_id, reservation_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id)
		VALUES ('o-' || $1, $1, 'q-' || $1, $2, $3, $4, $5, 'u-' || $1)`, id, s.ActivityID, s.SKUID, s.Version, s.Bucket)
	return err
}

func state(err error) string {
	if refused, ok := errors.AsType[*pgconn.PgError](err); ok {
		return refused.Code
	}
	return ""
}

func requests(s reservation.Scope, ids ...string) []reservation.FenceRequest {
	all := make([]reservation.FenceRequest, len(ids))
	for i, id := range ids {
		all[i] = reservation.FenceRequest{ID: id, Scope: s}
	}
	return all
}

func TestRecordsOfTheReferenceShop(t *testing.T) {
	t.Parallel()
	db := newDatabase(t)
	before := serverTime(t, db.store)
	consumer := connect(t, db.as(t, "seckill_consumer"))
	for _, id := range []string{"ordered", "cancelled"} {
		if err := order(t.Context(), consumer, db.scope, id); err != nil {
			t.Fatal(err)
		}
	}
	exec(t, consumer, `UPDATE shop.orders SET status = 'CANCELLED' WHERE reservation_id = 'cancelled'`)
	exec(t, consumer, `SELECT seckill.reject_reservation('rejected', 'no_stock', $1)`, db.scope.Tag())
	if _, err := db.store.Fence(t.Context(), "message_lost", requests(db.scope, "fenced")); err != nil {
		t.Fatal(err)
	}

	records, err := db.store.Records(t.Context(), []string{"ordered", "cancelled", "rejected", "fenced", "unknown", "ordered"})
	if err != nil {
		t.Fatal(err)
	}
	if len(records) != 4 {
		t.Errorf("got %d records, want 4: an id with neither claim nor order is absent", len(records))
	}
	got := map[string]reservation.OrderEvidence{}
	for _, id := range []string{"ordered", "cancelled", "rejected", "fenced", "unknown"} {
		got[id] = reservation.ClassifyOrders(db.scope, "u-"+id, records[id])
	}
	want := map[string]reservation.OrderEvidence{
		"ordered":   {State: reservation.OrderExists, OrderID: "o-ordered", Active: true},
		"cancelled": {State: reservation.OrderExists, OrderID: "o-cancelled"},
		"rejected":  {State: reservation.OrderRejected, Reason: "no_stock"},
		"fenced":    {State: reservation.OrderFenced, Reason: "message_lost"},
		"unknown":   {State: reservation.OrderNone},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("evidence (-want +got):\n%s", diff)
	}

	claim := *records["ordered"].Claim
	wantClaim := reservation.Claim{
		Outcome: reservation.OutcomeOrder, ActivityID: db.scope.ActivityID, SKUID: db.scope.SKUID,
		Version: db.scope.Version, Bucket: db.scope.Bucket, UserID: "u-ordered", OrderID: "o-ordered", ClaimedBy: "test_seckill_consumer",
	}
	if diff := cmp.Diff(wantClaim, claim, cmpopts.IgnoreFields(claim, "ClaimedAt")); diff != "" {
		t.Errorf("claim of an order (-want +got):\n%s", diff)
	}
	if after := serverTime(t, db.store); claim.ClaimedAt.Before(before) || claim.ClaimedAt.After(after) {
		t.Errorf("claimed at %v, want from %v to %v", claim.ClaimedAt, before, after)
	}
}

func serverTime(t *testing.T, store *pgstore.Store) time.Time {
	t.Helper()
	now, err := store.ServerTime(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return now
}

func TestPostgresThatCannotBeReachedIsUnavailable(t *testing.T) {
	t.Parallel()
	store := open(t, config.Postgres{URL: "postgres://nobody@" + stacktest.DeadAddr(t) + "/none?sslmode=disable"})
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	if _, err := store.Records(ctx, []string{"r"}); !errors.Is(err, pgstore.ErrUnavailable) {
		t.Errorf("Records: %v, want ErrUnavailable", err)
	}
	results, err := store.Fence(ctx, "x", requests(reservation.Scope{ActivityID: "a", SKUID: "s"}, "r"))
	if !errors.Is(err, pgstore.ErrUnavailable) || len(results) != 1 || results[0].Known {
		t.Errorf("Fence: %+v, %v; want one unknown result and ErrUnavailable", results, err)
	}
	if err := store.FenceReady(ctx); !errors.Is(err, pgstore.ErrUnavailable) {
		t.Errorf("FenceReady: %v, want ErrUnavailable", err)
	}
}

// A locked table must not block a worker for ever.
// Reconciliations and sale reports each hold a snapshot while they make other queries, and there are more of them than connections.
func TestSnapshotsLeaveAConnectionFree(t *testing.T) {
	t.Parallel()
	store := open(t, config.Postgres{URL: newDatabase(t).url, MaxConns: 2})
	ctx, cancel := context.WithTimeout(t.Context(), stacktest.Patience)
	defer cancel()
	var readers sync.WaitGroup
	for range 6 {
		readers.Go(func() {
			snapshot, err := store.Freeze(ctx)
			if err == nil {
				defer snapshot.Close()
				err = store.Ping(ctx)
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	readers.Wait()
}

// Each index on the claims serves a query that would otherwise read them all. A later step must not take one away.
func TestTheNewestClaimsAreFoundWithoutSorting(t *testing.T) {
	t.Parallel()
	conn := connect(t, newDatabase(t).url)
	exec(t, conn, `SET enable_sort = off`)
	for _, outcome := range []string{"ORDER", "REJECTED"} {
		var plan string
		err := conn.QueryRow(t.Context(), `EXPLAIN (FORMAT YAML) SELECT FROM seckill.reservation_claim WHERE outcome = '`+outcome+`' ORDER BY claimed_at DESC LIMIT 1`).Scan(&plan)
		if err != nil || strings.Contains(plan, "Sort") {
			t.Errorf("%s: %v\n%s", outcome, err, plan)
		}
	}
}

func TestCallsEndWithTheirContext(t *testing.T) {
	t.Parallel()
	db := newDatabase(t)
	super := connect(t, db.url)
	exec(t, super, `BEGIN; LOCK TABLE seckill.reservation_claim IN ACCESS EXCLUSIVE MODE`)
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if _, err := db.store.Records(ctx, []string{"r"}); !errors.Is(err, pgstore.ErrUnavailable) {
		t.Errorf("Records: %v, want ErrUnavailable", err)
	}
	exec(t, super, `ROLLBACK`)
	if _, err := db.store.Records(t.Context(), []string{"r"}); err != nil {
		t.Errorf("afterwards: %v", err)
	}
}

// withParameter adds a parameter to a connection URL.
func withParameter(t *testing.T, raw, key, value string) string {
	t.Helper()
	u, err := url.Parse(raw)
	if err != nil {
		t.Fatal(err)
	}
	q := u.Query()
	q.Set(key, value)
	u.RawQuery = strings.ReplaceAll(q.Encode(), "+", "%20")
	return u.String()
}

// A server that hangs after it has accepted a connection keeps no command
// waiting for ever, and a context still ends a call at once.
func TestAHangingServerIsGivenUp(t *testing.T) {
	t.Parallel()
	target, err := url.Parse(stacktest.Database(t, stacktest.Shared(t)))
	if err != nil {
		t.Fatal(err)
	}
	proxy, err := faultproxy.Start(target.Host)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(proxy.Close)
	target.Host = proxy.Addr()
	store := open(t, config.Postgres{URL: target.String(), StatementTimeout: time.Second})
	patient := open(t, config.Postgres{URL: target.String()}) // would wait for two minutes
	for _, s := range []*pgstore.Store{store, patient} {
		if err := s.Ping(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	proxy.Set(faultproxy.Faults{Stall: true})
	if err := store.Ping(t.Context()); !errors.Is(err, pgstore.ErrUnavailable) {
		t.Errorf("a hanging server: %v, want ErrUnavailable", err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	began := time.Now()
	if err := patient.Ping(ctx); !errors.Is(err, context.DeadlineExceeded) || time.Since(began) > stacktest.Patience {
		t.Errorf("a call whose context ended: %v after %s", err, time.Since(began))
	}
	proxy.Set(faultproxy.Faults{})
	if err := store.Ping(t.Context()); err != nil {
		t.Errorf("after the hang: %v", err)
	}
}

// A transaction that falls silent is ended, so that its locks block nobody for long. A snapshot of the orders keeps
// its session alive while Redis is read.
func TestASilentTransactionEnds(t *testing.T) {
	t.Parallel()
	db := newDatabase(t)
	short := open(t, config.Postgres{URL: db.as(t, "seckill_daemon"), StatementTimeout: 3 * time.Second})
	view, err := short.Freeze(t.Context()) // first, so that it is idle for longer than the silent one
	if err != nil {
		t.Fatal(err)
	}
	defer view.Close()
	silent, err := short.Pool().Acquire(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Release()
	// Both statements go in one message. A pause between two might already end the transaction.
	if _, err := silent.Exec(t.Context(), `BEGIN; LOCK TABLE seckill.server_identity IN SHARE ROW EXCLUSIVE MODE`); err != nil {
		t.Fatal(err)
	}
	if _, err := (&pgauthority.Guard{Postgres: db.store, Redis: &witness{}, Observes: observing}).Check(t.Context(), nil); err != nil {
		t.Errorf("behind the silent one: %v", err)
	}
	if err := view.Fix(t.Context()); err != nil {
		t.Errorf("the view ended while it was idle: %v", err)
	}
}
