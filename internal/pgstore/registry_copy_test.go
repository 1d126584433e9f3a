//go:build integration

package pgstore_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/dev/devstack"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/seeded"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// scopeRows counts the buckets that a store reads.
type scopeRows struct {
	rows     int64
	ofScopes bool
}

func (r *scopeRows) TraceQueryStart(ctx context.Context, _ *pgx.Conn, data pgx.TraceQueryStartData) context.Context {
	r.ofScopes = strings.Contains(data.SQL, "s.held_reason")

	return ctx
}

func (r *scopeRows) TraceQueryEnd(_ context.Context, _ *pgx.Conn, data pgx.TraceQueryEndData) {
	if r.ofScopes {
		r.rows += data.CommandTag.RowsAffected()
	}
}

// watchedRegistry is a store whose copy of the registry is compared with the tables.
type watchedRegistry struct {
	t     *testing.T
	store *pgstore.Store
	read  *scopeRows
}

func watchRegistry(t *testing.T, url string) watchedRegistry {
	t.Helper()

	read := &scopeRows{}

	return watchedRegistry{t, open(t, config.Postgres{URL: url}, func(c *pgx.ConnConfig) { c.Tracer = read }), read}
}

// mustBeCurrent returns how many buckets the copy has read to catch up.
func (w watchedRegistry) mustBeCurrent(after string) (rows int64) {
	w.t.Helper()

	w.read.rows = 0
	got, err := w.store.Registry.SharedLiveScopes(w.t.Context())
	rows = w.read.rows

	want, wantErr := w.store.Registry.Scopes(w.t.Context(), pgstore.ScopeFilter{RetainedAfter: time.Now()})
	if err != nil || wantErr != nil || !slices.EqualFunc(got, want, pgstore.RegisteredScope.Same) {
		w.t.Fatalf("after %s:\n%+v, %v; want\n%+v, %v", after, got, err, want, wantErr)
	}

	return rows
}

// registerActivities gives each activity three SKUs.
func registerActivities(first, last int) string {
	return fmt.Sprintf(`
		WITH versions AS (
			INSERT INTO seckill.scope_allocation (activity_id, sku_id, activity_version, total, buckets, created_by)
			SELECT activity, sku, 1, 10, 1, 'test' FROM generate_series(%d, %d) AS activity, generate_series(1, 3) AS sku RETURNING *)
		INSERT INTO seckill.scope (activity_id, sku_id, activity_version, bucket_id, initial, starts_at, ends_at, retention_until)
		SELECT activity_id, sku_id, 1, 0, 10, now() - interval '3 days', now() - interval '2 days', now() + interval '1 day' FROM versions`, first, last)
}

func pause(activity int) string {
	return fmt.Sprintf(`UPDATE seckill.scope SET state = 'PAUSED' WHERE activity_id = '%d'`, activity)
}

func TestTheCopyFollowsChangesByHandAndReadsOnlyTheirSKUs(t *testing.T) {
	t.Parallel()

	db := newDatabase(t)
	owner := connect(t, db.url)
	w := watchRegistry(t, db.as(t, "seckill_daemon"))

	const all = 62 // the buckets that the later steps have

	for _, step := range []struct {
		change string
		rows   int64
	}{
		{`SELECT`, 0},
		{registerActivities(1, 20), 60},
		{`SELECT`, 0},
		{`UPDATE seckill.scope SET held_by = 'a', held_reason = 'b', held_at = now() WHERE (activity_id, sku_id) = ('7', '2')`, 1},
		{`UPDATE seckill.scope_allocation SET withheld_level = 2, bookings = 1 WHERE (activity_id, sku_id) = ('8', '1')`, 1},
		{registerActivities(21, 21), 3},
		{`UPDATE seckill.scope SET retention_until = ends_at WHERE activity_id = '2'`, 0},
		{`UPDATE seckill.scope SET retention_until = now() + interval '1 day' WHERE activity_id = '2'`, 3},
		{`DELETE FROM seckill.scope WHERE (activity_id, sku_id) = ('3', '1')`, 0},
		{`UPDATE seckill.scope SET sku_id = '1' WHERE (activity_id, sku_id) = ('3', '2')`, 1},
		{`BEGIN; ` + pause(1) + `; ROLLBACK`, 0},
		{`BEGIN; SAVEPOINT s; ` + pause(1) + `; ROLLBACK TO s; ` + pause(1) + `; COMMIT`, 3},
		{`BEGIN; SET LOCAL session_replication_role = replica; ` + pause(4) + `; COMMIT`, 3},
		{pause(5) + `; DELETE FROM seckill.registry_change`, all},

		// pg_restore --disable-triggers leaves them off for replicas.
		{`ALTER TABLE seckill.scope DISABLE TRIGGER ALL`, all},
		{pause(6), all},
		{`SELECT`, 0},
		{`ALTER TABLE seckill.scope ENABLE TRIGGER ALL`, all},
		{`BEGIN; SET LOCAL session_replication_role = replica; ` + pause(9) + `; COMMIT`, all},
		{`ALTER TABLE seckill.scope ENABLE ALWAYS TRIGGER note_change`, all},
		{`ALTER TABLE seckill.scope DISABLE TRIGGER ALL; ` + pause(10) + `; ALTER TABLE seckill.scope ENABLE ALWAYS TRIGGER note_change`, all},
		{pause(11), 3},
		{`TRUNCATE seckill.scope CASCADE`, 0},
	} {
		exec(t, owner, step.change)

		if rows := w.mustBeCurrent(step.change); rows != step.rows {
			t.Errorf("after %s: read %d buckets, want %d", step.change, rows, step.rows)
		}
	}
}

func TestTheCopyFollowsCommitsInAnyOrderAndMakesNoneWait(t *testing.T) {
	t.Parallel()

	db := newDatabase(t)
	exec(t, connect(t, db.url), registerActivities(1, 1))

	w := watchRegistry(t, db.as(t, "seckill_daemon"))
	w.mustBeCurrent("the start")

	// Two sessions change the same SKU: one its bucket, and the other its version.
	changes := []string{
		`UPDATE seckill.scope SET initial = initial + 1 WHERE sku_id = '1'`,
		`UPDATE seckill.scope_allocation SET bookings = bookings + 1 WHERE sku_id = '1'`,
		`UPDATE seckill.scope SET initial = initial + 1 WHERE sku_id = '2'`,
	}
	sessions := make([]*pgx.Conn, len(changes))

	for i := range sessions {
		sessions[i] = connect(t, db.url)
		exec(t, sessions[i], `SET lock_timeout = '1s'`)
	}

	random := seeded.Rand(t)

	for step := range 300 {
		i := random.IntN(len(sessions))
		statement := `BEGIN; ` + changes[i]

		if sessions[i].PgConn().TxStatus() == 'T' {
			statement = []string{`COMMIT`, `COMMIT`, `ROLLBACK`, changes[i]}[random.IntN(4)]
		}

		exec(t, sessions[i], statement)

		if random.IntN(4) == 0 { // also before the copy has seen the change
			if err := w.store.Registry.FoldChanges(t.Context(), 0); err != nil {
				t.Fatal(err)
			}
		}

		if rows := w.mustBeCurrent(statement); rows > 0 && statement != `COMMIT` {
			t.Fatalf("step %d: read %d buckets after %s", step, rows, statement)
		}
	}
}

func TestFoldingLeavesOneRowAndCostsACurrentCopyNothing(t *testing.T) {
	t.Parallel()

	db := newDatabase(t)
	owner := connect(t, db.url)
	w := watchRegistry(t, db.as(t, "seckill_daemon"))

	for activity := range 3 {
		exec(t, owner, registerActivities(activity, activity))

		if rows := w.mustBeCurrent("a new sale"); rows != 3 {
			t.Errorf("read %d buckets for a sale with 3", rows)
		}

		for _, fold := range []struct {
			age  time.Duration
			left int
		}{{time.Hour, 3 + min(activity, 1)}, {0, 1}} {
			if err := w.store.Registry.FoldChanges(t.Context(), fold.age); err != nil {
				t.Fatal(err)
			}

			left := saletest.Value[int](t, owner, `SELECT count(*) FROM seckill.registry_change`)
			if rows := w.mustBeCurrent("the fold"); rows != 0 || left != fold.left {
				t.Errorf("age %v: %d rows are left, want %d; read %d buckets", fold.age, left, fold.left, rows)
			}
		}
	}
}

func TestTheCopyDropsAScopeAtTheEndOfItsRetention(t *testing.T) {
	t.Parallel()

	db := newDatabase(t)
	owner := connect(t, db.url)
	exec(t, owner, registerActivities(1, 1)+`; UPDATE seckill.scope SET retention_until = now() + sku_id::int * interval '1 day'`)

	copied := db.store.Registry.NewCopy()

	for _, days := range []int{0, 1, 3, 2, 0} {
		got, err := copied.RetainedAfter(t.Context(), time.Now().Add(time.Duration(days)*24*time.Hour+time.Minute))
		if err != nil || len(got.Scopes) != 3-days {
			t.Fatalf("after %d days: %+v, %v", days, got, err)
		}
	}
}

func TestTheCopyFiltersLikeTheTables(t *testing.T) {
	t.Parallel()

	db := newDatabase(t)
	exec(t, connect(t, db.url), registerActivities(1, 3)+`; `+pause(2)+`;
		UPDATE seckill.scope SET bucket_id = 1, ends_at = now() + interval '1 hour' WHERE sku_id = '3';
		UPDATE seckill.scope SET retention_until = now() - interval '1 second' WHERE (activity_id, sku_id) = ('3', '1')`)

	for _, f := range []pgstore.ScopeFilter{
		{},
		{SKUID: "1"},
		{Bucket: new(int64)},
		{Version: new(int64(2))},
		{States: []string{reservation.ScopePaused, reservation.ScopeClosed}},
		{EndsAfter: time.Now()},
		{RetainedAfter: time.Now().Add(48 * time.Hour)},
	} {
		f.Live = true
		got, err := db.store.Registry.Scopes(t.Context(), f)

		want, wantErr := db.store.Registry.ScopesOfAll(t.Context(), []pgstore.ScopeFilter{f})
		if err != nil || wantErr != nil || !slices.EqualFunc(got, want, pgstore.RegisteredScope.Same) {
			t.Errorf("%+v: %+v, %v; want %+v, %v", f, got, err, want, wantErr)
		}
	}
}

func TestTheCopyFollowsAServerThatHasLostAChange(t *testing.T) {
	t.Parallel()

	for name, prepare := range map[string]func(context.Context, *devstack.Stack) (lose func(context.Context) error, _ error){
		"restore": func(ctx context.Context, stack *devstack.Stack) (func(context.Context) error, error) {
			backup, err := stack.BackupPostgres(ctx)

			return backup.Restore, err
		},
		"failover": func(ctx context.Context, stack *devstack.Stack) (func(context.Context) error, error) {
			if _, err := stack.StartStandby(ctx); err != nil {
				return nil, err
			}

			return stack.FailOver, stack.StopReplication(ctx)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			stack := stacktest.Own(t, devstack.Options{Postgres: true})
			url := stacktest.Database(t, stack)
			exec(t, connect(t, url), registerActivities(1, 2))

			lose, err := prepare(t.Context(), stack)
			if err != nil {
				t.Fatal(err)
			}

			w := watchRegistry(t, url)
			exec(t, connect(t, url), pause(1))
			w.mustBeCurrent("the change")

			if err := lose(t.Context()); err != nil {
				t.Fatal(err)
			}

			exec(t, connect(t, url), pause(2)) // A counter would now have the value that the copy knows.
			w.store.Pool().Reset()
			w.mustBeCurrent("the " + name)
		})
	}
}

func TestTheCopyFollowsLogicalReplication(t *testing.T) {
	t.Parallel()

	for _, tables := range []string{"seckill.scope, seckill.scope_allocation", "seckill.scope, seckill.scope_allocation, seckill.registry_change"} {
		t.Run(tables, func(t *testing.T) {
			t.Parallel()

			stack := stacktest.Own(t, devstack.Options{Postgres: true, PostgresSettings: []string{"wal_level=logical", "wal_retrieve_retry_interval=100ms"}})
			publisherURL := stacktest.Database(t, stack)
			subscriberURL := stacktest.Database(t, stack)
			publisher := connect(t, publisherURL)
			subscriber := connect(t, subscriberURL)

			w := watchRegistry(t, subscriberURL)
			w.mustBeCurrent("the start")

			exec(t, publisher, registerActivities(1, 2))
			exec(t, publisher, `CREATE PUBLICATION p FOR TABLE `+tables)
			exec(t, publisher, `SELECT pg_create_logical_replication_slot('s', 'pgoutput')`) // by hand, since both are on one server
			exec(t, subscriber, `CREATE SUBSCRIPTION s CONNECTION '`+publisherURL+`' PUBLICATION p WITH (create_slot = false)`)
			defer exec(t, subscriber, `DROP SUBSCRIPTION s`)

			const rows = `SELECT concat((SELECT string_agg(state, ' ' ORDER BY activity_id, sku_id) FROM seckill.scope), count(*)) FROM seckill.scope_allocation`

			for _, change := range []string{`SELECT`, pause(1), registerActivities(3, 3), `DELETE FROM seckill.scope WHERE sku_id = '2'`} {
				if err := watchRegistry(t, publisherURL).store.Registry.FoldChanges(t.Context(), 0); err != nil {
					t.Fatal(err)
				}

				exec(t, publisher, change)
				stacktest.Await(t, change, func() bool {
					return saletest.Value[string](t, subscriber, rows) == saletest.Value[string](t, publisher, rows)
				})
				w.mustBeCurrent(change)
			}
		})
	}
}
