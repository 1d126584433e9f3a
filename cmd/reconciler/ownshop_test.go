package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/seckill/reconciler/internal/dev/devstack"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/migrations"
	"github.com/seckill/reconciler/reservation"
)

// ownShop is a shop with its own tables. It runs the program as the shop's operator would. Each user has one request
// and one reservation, and both have the user's name as their id.
type ownShop struct {
	*reconciled
	versionless bool // its orders name no version and no bucket
}

// newOwnShop puts version 1 on sale, with 10 units in each bucket.
func newOwnShop(t *testing.T, buckets int) *ownShop {
	t.Helper()
	return newOwnShopOn(t, stacktest.Shared(t), buckets)
}

func newOwnShopOn(t *testing.T, stack *devstack.Stack, buckets int) *ownShop {
	t.Helper()
	owner := stacktest.Database(t, stack)
	db, err := pgxpool.New(t.Context(), owner)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(db.Close)
	s := &ownShop{reconciled: &reconciled{
		t: t, scope: stacktest.Scope(t), db: db, url: stacktest.LoginURL(t, stack, owner, "seckill_daemon", "seckill_operator"),
		redis: stacktest.RedisTarget{Addrs: []string{stack.Redis().Addr()}}.Client(t),
	}}
	s.env = slices.Concat(os.Environ(), patientSettings, []string{
		"RECONCILER_REDIS_ADDRS=" + stack.Redis().Addr(), "RECONCILER_POSTGRES_URL=" + s.url,
		"RECONCILER_ROCKETMQ_NAME_SERVERS=" + stack.NameServer().Addr(), "RECONCILER_RECONCILE_SETTLE=20ms", "RECONCILER_MODE=act",
	})
	s.sql(`CREATE TABLE public.sales (id text PRIMARY KEY, rid text UNIQUE, act text, sku text, v bigint, b bigint, at timestamptz DEFAULT now())`)
	s.sql(`SELECT seckill.install_order_fence('public.sales', 'rid', 'id', '{"activity_id": "act", "sku_id": "sku", "activity_version": "v", "bucket_id": "b"}')`)
	_, err = migrations.InstallEvidence(t.Context(), owner, `SELECT rid AS reservation_id, id AS order_id, rid AS request_id, act AS activity_id, sku AS sku_id,
		v AS activity_version, b AS bucket_id, rid AS user_id, true AS active, at AS created_at FROM public.sales WHERE rid IS NOT NULL`, nil)
	if err != nil {
		t.Fatal(err)
	}
	s.run(exitDone, fmt.Sprintf("sale create $SKU --version 1 --total %d --buckets %d --starts now --ends +1h", 10*buckets, buckets))
	return s
}

// run runs a command line, in which $ACTIVITY and $SKU stand for the flags that select them. The command must exit with
// status and print all the texts.
func (s *ownShop) run(status int, line string, texts ...string) string {
	s.t.Helper()
	activity := "--activity " + s.scope.ActivityID
	args := strings.Fields(strings.NewReplacer("$ACTIVITY", activity, "$SKU", activity+" --sku "+s.scope.SKUID).Replace(line))
	got, stdout, stderr := s.program(args...)
	if got != status || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(stdout+stderr, text) }) {
		s.t.Fatalf("%s: status %d, want %d and %q\n%s%s", line, got, status, texts, stdout, stderr)
	}
	return stdout
}

func (s *ownShop) sql(statement string, args ...any) {
	s.t.Helper()
	saletest.Exec(s.t, s.db, statement, args...)
}

func (s *ownShop) inRedis(args ...any) {
	s.t.Helper()
	if err := s.redis.Do(s.t.Context(), args...).Err(); err != nil {
		s.t.Fatal(err)
	}
}

func (s *ownShop) at(version, bucket int64) reservation.Scope {
	return reservation.Scope{ActivityID: s.scope.ActivityID, SKUID: s.scope.SKUID, Version: version, Bucket: bucket}
}

// reserve makes a user's reservation, and takes it through the statuses.
func (s *ownShop) reserve(scope reservation.Scope, user string, statuses ...reservation.Status) {
	s.t.Helper()
	batch := saletest.Scripts(s.t, s.redis).Batch()
	reserved := batch.Reserve(scope, lua.ReserveArgs{
		RequestID: user, ReservationID: user, UserID: user, TTLMS: 900_000, SchemaVersion: 1, MessageID: reservation.MessageID(user),
	})
	for _, status := range statuses {
		batch.Transition(scope, lua.TransitionArgs{ReservationID: user, Target: status, MessageID: reservation.MessageID(user)})
	}
	if err := batch.Run(s.t.Context()); err != nil {
		s.t.Fatal(err)
	}
	if reply, err := reserved.Get(); err != nil || reply.Code != lua.ReserveAccepted {
		s.t.Fatalf("reserve for %s: %+v, %v", user, reply, err)
	}
}

// buy makes a reservation and an order for each user.
func (s *ownShop) buy(scope reservation.Scope, users ...string) {
	s.t.Helper()
	version, bucket := &scope.Version, &scope.Bucket
	if s.versionless {
		version, bucket = nil, nil
	}
	for _, user := range users {
		s.reserve(scope, user, reservation.StatusEnqueued, reservation.StatusOrderCreated)
		s.sql(`INSERT INTO public.sales VALUES ('o-' || $1, $1, $2, $3, $4, $5)`, user, scope.ActivityID, scope.SKUID, version, bucket)
	}
}

// failOver removes the users' purchases from Redis, as a failover that loses writes would.
func (s *ownShop) failOver(scope reservation.Scope, users ...string) {
	s.t.Helper()
	for _, user := range users {
		s.inRedis("del", reservation.DefaultKeyspace.Reservation(scope, user), reservation.DefaultKeyspace.User(scope, user))
		s.inRedis("hdel", reservation.DefaultKeyspace.Request(scope, user), user)
		s.shift(scope, 1, -1)
	}
}

// shift changes the stock by hand.
func (s *ownShop) shift(scope reservation.Scope, available, reserved int) {
	s.t.Helper()
	s.inRedis("hincrby", reservation.DefaultKeyspace.Stock(scope), "available", available)
	s.inRedis("hincrby", reservation.DefaultKeyspace.Stock(scope), "reserved", reserved)
}

func (s *ownShop) wantStock(scope reservation.Scope, state string, available, reserved int) {
	s.t.Helper()
	ctx := s.t.Context()
	got := fmt.Sprint(s.redis.HGet(ctx, reservation.DefaultKeyspace.Meta(scope), "state").Val(), s.redis.HMGet(ctx, reservation.DefaultKeyspace.Stock(scope), "available", "reserved").Val())
	if want := fmt.Sprint(state, []int{available, reserved}); got != want {
		s.t.Fatalf("%s: state, available and reserved are %s, want %s", scope, got, want)
	}
}
