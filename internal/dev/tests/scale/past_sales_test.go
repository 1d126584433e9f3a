//go:build integration

package scale_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// addPast registers versions 1 to last of some SKUs, long past their retention.
func (s *shop) addPast(skus, last int) {
	s.t.Helper()
	s.exec(`WITH versions AS (
			INSERT INTO seckill.scope_allocation (activity_id, sku_id, activity_version, total, buckets, created_by, current_since)
			SELECT $1, 's' || sku, version, 10, 1, 'test', now() FROM generate_series(1, $3) AS version, generate_series(0, $2 - 1) AS sku RETURNING *)
		INSERT INTO seckill.scope (activity_id, sku_id, activity_version, bucket_id, initial, confirmed_at, state, starts_at, ends_at, retention_until)
		SELECT activity_id, sku_id, activity_version, 0, 10, now(), 'ACTIVE', day, day + interval '1 hour', day + interval '2 hours'
		FROM versions, LATERAL (SELECT now() - (10 + $3 - activity_version) * interval '1 day') AS d (day)`, s.activity, skus, last)
}

// rowsRead is how many rows of the registry the only session of a store reads for some work.
func (s *shop) rowsRead(store *pgstore.Store, work func() error) int64 {
	s.t.Helper()
	return s.rowsReadOf("scope%", store, work)
}

// rowsReadOf counts the rows of the tables and indexes whose names are like the pattern.
func (s *shop) rowsReadOf(pattern string, store *pgstore.Store, work func() error) int64 {
	s.t.Helper()
	read := func() (rows int64) {
		_, err := store.Pool().Exec(s.t.Context(), `SELECT pg_stat_force_next_flush()`)
		s.must(err)
		s.must(store.Pool().QueryRow(s.t.Context(), `
			SELECT sum(pg_stat_get_tuples_returned(oid))::bigint FROM pg_class
			WHERE relnamespace IN ('seckill'::regnamespace, 'shop'::regnamespace) AND relname LIKE $1`, pattern).Scan(&rows))
		return rows
	}
	before := read()
	s.must(work())
	return read() - before
}

func errOf[T any](_ T, err error) error { return err }

// onlySession replaces the shop's store with one whose reads can be counted.
func (s *shop) onlySession() *pgstore.Store {
	s.exec(`ANALYZE seckill.scope, seckill.scope_allocation`)
	s.exec(`SELECT pg_stat_force_next_flush()`)
	s.postgres.Close() // a session reports its reads when it ends
	for others := true; others; {
		s.must(s.db.QueryRow(s.t.Context(), `SELECT count(*) > 1 FROM pg_stat_activity WHERE datname = current_database() AND backend_type = 'client backend'`).Scan(&others))
	}
	return s.open(1)
}

func TestPastSalesAreNotRead(t *testing.T) {
	s := newShop(t)
	const live, skus, versions = 10, 50, 60
	s.addPast(skus, versions)
	s.create(live, versions+1)
	ctx, store := t.Context(), s.onlySession()
	activity := pgstore.ScopeFilter{ActivityID: s.activity, RetainedAfter: time.Now()}
	var onSale []reservation.VersionID
	for sku := range live {
		onSale = append(onSale, reservation.VersionID{ActivityID: s.activity, SKUID: fmt.Sprint("s", sku), Version: versions + 1})
	}
	for name, work := range map[string]func() error{
		"SKUs":             func() error { return errOf(stores.RetainedRegistry{Postgres: store, Redis: s.redis}.SKUs(ctx, "", "")) },
		"scopes":           func() error { return errOf(store.Registry.Scopes(ctx, pgstore.ScopeFilter{Live: true})) },
		"one activity":     func() error { return errOf(store.Registry.Scopes(ctx, activity)) },
		"copy":             func() error { return errOf(store.Registry.NewCopy().RetainedAfter(ctx, time.Now())) },
		"withholding":      func() error { return errOf(store.VersionsWithholding(ctx, time.Minute, live)) },
		"held scopes":      func() error { return errOf(store.Registry.HeldScopes(ctx)) },
		"current versions": func() error { return errOf(store.Registry.CurrentVersions(ctx, time.Hour)) },
		"transfers":        func() error { return errOf(store.Versions(ctx, transfer.Filter{Journalled: true})) },
		"supplies":         func() error { return errOf(store.AdjustedVersions(ctx)) },
		"trend":            func() error { return errOf(store.Samples.Trend(ctx, reservation.Selection{}, time.Hour)) },
		"stocks":           func() error { return errOf(store.Stocks(ctx, onSale)) },
	} {
		for run := range 8 { // from the sixth on, PostgreSQL may use a plan that fits all parameters
			if rows := s.rowsRead(store, work); rows >= 30*live {
				t.Errorf("%s, run %d: %d rows for %d live scopes among %d", name, run, rows, live, skus*versions)
				break
			}
		}
	}
	if rows := s.rowsRead(store, func() error { return errOf(store.Registry.SKUs(ctx, "", "")) }); rows < skus*versions || rows >= 30*skus*versions {
		t.Errorf("the whole registry: %d rows for %d scopes", rows, skus*versions)
	}
}

// A session that has listed everything a few times must not keep that plan for the lookup of one SKU.
func TestALookUpAfterListsReadsOneSKU(t *testing.T) {
	s := newShop(t)
	const skus, versions = 1000, 3
	s.addPast(skus, versions)
	s.exec(`UPDATE seckill.scope SET retention_until = now() + interval '1 day', imported = true`)
	ctx, store := t.Context(), s.onlySession()
	for name, read := range map[string]func(reservation.Selection) error{
		"scopes": func(in reservation.Selection) error {
			return errOf(store.Registry.Scopes(ctx, pgstore.ScopeFilter{Selection: in}))
		},
		"SKUs": func(in reservation.Selection) error { return errOf(store.Registry.SKUs(ctx, in.ActivityID, in.SKUID)) },
		"transfers": func(in reservation.Selection) error {
			return errOf(store.Versions(ctx, transfer.Filter{ActivityID: in.ActivityID, SKUID: in.SKUID}))
		},
		"trend": func(in reservation.Selection) error { return errOf(store.Samples.Trend(ctx, in, time.Hour)) },
		"imported": func(in reservation.Selection) error {
			return errOf(store.Registry.ImportedVersions(ctx, in.ActivityID, in.SKUID))
		},
	} {
		for range 6 {
			s.must(read(reservation.Selection{}))
		}
		one := reservation.Selection{ActivityID: s.activity, SKUID: "s7"}
		if rows := s.rowsRead(store, func() error { return read(one) }); rows >= 30*versions {
			t.Errorf("%s: %d rows for a SKU with %d versions", name, rows, versions)
		}
	}
}

func TestAPurgeLooksUpTheScopesOfItsClaims(t *testing.T) {
	s := newShop(t)
	const skus, versions, claims = 50, 60, 100
	s.addPast(skus, versions)
	s.exec(`UPDATE seckill.scope SET state = 'CLOSED' WHERE sku_id <> 's0'`)
	s.exec(`INSERT INTO seckill.reservation_claim (reservation_id, outcome, activity_id, sku_id, activity_version, bucket_id, claimed_at)
		SELECT 'r' || n, 'FENCED', $1, 's' || n % $2, 1 + n / $2, 0, now() - interval '99 days' FROM generate_series(0, $3 - 1) AS n`, s.activity, skus, claims)
	store := s.onlySession()
	var plan pgstore.Purgeable
	rows := s.rowsRead(store, func() (err error) {
		plan, err = store.Purge.Plan(t.Context(), pgstore.PurgeClaims, 24*time.Hour, 1000)
		return err
	})
	if want := int64(claims - claims/skus); plan.Count != want || rows >= 30*claims {
		t.Errorf("%d claims may go, want %d; %d rows were read of %d scopes", plan.Count, want, rows, skus*versions)
	}
}

// Orders of past versions are neither strays nor of an unknown version.
func TestOrdersOfPastVersionsAreNoFinding(t *testing.T) {
	s := newShop(t)
	s.addPast(1, 3)
	r, err := (&reconcile.Reconciler{Registry: stores.RetainedRegistry{Postgres: s.postgres, Redis: s.redis}, Stocks: s.redis, Orders: s.postgres}).Run(t.Context(), reconcile.Options{})
	if s.must(err); r.NotMade[reconcile.CheckCountDrift] != "every scope that is registered and selected is past its retention, as Redis says too" {
		t.Errorf("without a live sale: %s, not made: %v", r.Verdict, r.NotMade)
	}
	s.create(1, 4)
	s.order(1, []string{"s0"}, []string{"of-version-1"}, "PAID")
	s.exec(`ALTER TABLE shop.orders ALTER activity_version DROP NOT NULL`)
	s.exec(`INSERT INTO seckill.reservation_claim (reservation_id, outcome, claimed_at) VALUES ('of-none', 'ORDER', now() - interval '11 days 23 hours')`)
	s.exec(`INSERT INTO shop.orders VALUES ('of-none', 'of-none', 'q', $1, 's0', NULL, 0, 'u')`, s.activity)
	s.compare(reconcile.Options{}, 1)
	s.compare(reconcile.Options{Deep: true}, 1)
}
