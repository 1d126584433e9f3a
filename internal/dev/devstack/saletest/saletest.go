// Package saletest gives a test the reference shop ([NewShop]), and puts a version on sale: in the daemon's registry
// ([Register]), in Redis ([Provision]), in the shop's tables ([Stock]), or in all of them ([Open]). It is on sale from
// a minute ago for an hour, and kept for a day. A [Purchase] is reserved and ordered, and [Hash] and [Claim] read what
// became of it. [Exec], [Value] and [Column] run SQL, and fail the test on an error.
package saletest

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// Execer runs one statement; pgx connections and pools satisfy it.
type Execer interface {
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
}

// Redis are the settings of a patient client of the servers.
func Redis(addrs ...string) config.Redis {
	return config.Redis{Addrs: addrs, Mode: config.RedisAuto, DialTimeout: stacktest.Patience, CommandTimeout: stacktest.Patience, PoolSize: 4}
}

// Postgres are those of a patient client of the database.
func Postgres(url string) config.Postgres {
	return config.Postgres{URL: url, ConnectTimeout: stacktest.Patience, StatementTimeout: stacktest.Patience}
}

// Patient raises the daemon's time limits, so that a busy machine fails nothing.
func Patient(c *config.Config) {
	const limit = stacktest.Patience
	c.Redis.DialTimeout, c.Redis.CommandTimeout = limit, limit
	c.Postgres.ConnectTimeout, c.Postgres.StatementTimeout = limit, limit
	c.RocketMQ.DialTimeout, c.RocketMQ.RequestTimeout, c.RocketMQ.SendTimeout = limit, limit, limit
	c.Scanner.PassLimit, c.Fencer.PassLimit, c.Compensator.PassLimit = limit, limit, limit
	c.Transfer.PassLimit, c.Reconcile.QuickLimit = limit, limit
}

// begun is when each version was written first, keyed by the scope of its bucket 0.
var begun sync.Map

// times returns the same times for every call with one version.
func times(of reservation.Scope) (starts, ends, retention time.Time) {
	of.Bucket = 0
	first, _ := begun.LoadOrStore(of, time.Now().UTC().Truncate(time.Second))
	now, _ := first.(time.Time)
	return now.Add(-time.Minute), now.Add(time.Hour), now.Add(24 * time.Hour)
}

// Open registers, provisions and stocks a version. of is its bucket 0, and units has one entry for each bucket.
func Open(tb testing.TB, databaseURL string, db Execer, scripts *lua.Runner, of reservation.Scope, units ...int64) {
	tb.Helper()
	Register(tb, databaseURL, of, units...)
	Provision(tb, scripts, of, units...)
	Stock(tb, db, of, sum(units))
}

// Scripts returns a script runner on the client.
func Scripts(tb testing.TB, client redis.UniversalClient) *lua.Runner {
	tb.Helper()
	scripts, err := lua.NewRunner(client)
	if err != nil {
		tb.Fatal(err)
	}
	return scripts
}

// Store opens the daemon's store over a Redis, with so much time for a round trip.
func Store(tb testing.TB, settings config.Redis, timeout time.Duration) (*redisstore.Store, *redisstore.Clients) {
	tb.Helper()
	clients, err := redisstore.Open(tb.Context(), settings)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = clients.Close() })
	store, err := redisstore.New(clients, timeout)
	if err != nil {
		tb.Fatal(err)
	}
	return store, clients
}

// PostgresStore opens the daemon's store over a database, with patient settings.
func PostgresStore(tb testing.TB, url string, options ...pgstore.Option) *pgstore.Store {
	tb.Helper()

	store, err := pgstore.Open(tb.Context(), Postgres(url), options...)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(store.Close)

	return store
}

// Register writes the version of a scope into the registry, active and
// confirmed, as `reconciler sale create` leaves it.
func Register(tb testing.TB, databaseURL string, of reservation.Scope, units ...int64) {
	tb.Helper()
	store, err := pgstore.Open(tb.Context(), Postgres(databaseURL))
	if err != nil {
		tb.Fatal(err)
	}
	defer store.Close()
	v := reservation.Version{
		ActivityID: of.ActivityID, SKUID: of.SKUID, Version: of.Version, Total: sum(units), Buckets: int64(len(units)),
	}
	v.StartsAt, v.EndsAt, v.RetentionUntil = times(of)
	var buckets []reservation.Bucket
	for id, n := range units {
		buckets = append(buckets, reservation.Bucket{ID: int64(id), Initial: n, State: reservation.ScopeActive, Confirmed: true})
	}
	if err := store.Registry.RegisterVersion(tb.Context(), v, buckets, "test"); err != nil {
		tb.Fatal(err)
	}
}

// Provision makes the keys of a version's buckets, from the scope's bucket on.
func Provision(tb testing.TB, scripts *lua.Runner, of reservation.Scope, units ...int64) {
	tb.Helper()
	starts, ends, retention := times(of)
	buckets := of.Bucket + int64(len(units))
	batch := scripts.Batch()
	results := make([]*lua.Result[lua.ProvisionReply], len(units))
	for id, n := range units {
		results[id] = batch.Provision(of, lua.ProvisionArgs{
			State: lua.StateActive, StartsAtMS: starts.UnixMilli(), EndsAtMS: ends.UnixMilli(), RetentionUntilMS: retention.UnixMilli(),
			SchemaVersion: 1, Initial: n, Buckets: buckets,
		})
		of.Bucket++
	}
	if err := batch.Run(tb.Context()); err != nil {
		tb.Fatal(err)
	}
	for id, result := range results {
		if reply, err := result.Get(); err != nil || reply.Code != lua.ProvisionCreated {
			tb.Fatalf("provision bucket %d: %+v, %v", id, reply, err)
		}
	}
}

// Stock puts the version's units on sale in the reference shop.
func Stock(tb testing.TB, db Execer, of reservation.Scope, total int64) {
	tb.Helper()
	_, err := db.Exec(tb.Context(), `INSERT INTO shop.stock (activity_id, sku_id, activity_version, total) VALUES ($1, $2, $3, $4)`,
		of.ActivityID, of.SKUID, of.Version, total)
	if err != nil {
		tb.Fatal(err)
	}
}

func sum(units []int64) (total int64) {
	for _, n := range units {
		total += n
	}
	return total
}
