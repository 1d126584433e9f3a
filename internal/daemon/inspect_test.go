//go:build integration

package daemon_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/health/status"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/services"
	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// inspector opens an inspector on the sale's configuration, after applying change.
func (s *sale) inspector(change func(*config.Config)) *status.Inspector {
	s.t.Helper()
	c := s.config
	if change != nil {
		change(&c)
	}
	i, err := stores.OpenAvailable(s.t.Context(), c, stores.Options{Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { i.Close(context.WithoutCancel(s.t.Context())) })
	inspector, err := services.InspectorOfAvailable(i, c)
	if err != nil {
		s.t.Fatal(err)
	}
	return inspector
}

func unreadOf(unread []status.Unread) []string {
	var sources []string
	for _, u := range unread {
		sources = append(sources, u.Source)
	}
	slices.Sort(sources)
	return sources
}

// TestInspect checks that the explanation of a reservation matches what the daemon would do next.
func TestInspect(t *testing.T) {
	t.Parallel()
	s := newSale(t, stacktest.Shared(t), func(c *config.Config) { c.Scanner.SendGrace = time.Hour })
	const (
		enqueued = reservation.StatusEnqueued
		ordered  = reservation.StatusOrderCreated
	)
	young, sent, lost := s.reserve(time.Hour), s.reserve(time.Hour), s.expired(enqueued)
	s.walk(sent, enqueued)
	behind := s.expired(enqueued)
	s.mustOrder(behind)
	done := s.expired(enqueued, ordered)
	s.mustOrder(done)
	storm := s.expired(enqueued, reservation.StatusReleasePending)
	orphan := s.expired(enqueued)
	s.redis.Del(t.Context(), reservation.DefaultKeyspace.Reservation(s.scope, orphan))
	time.Sleep(2 * s.config.Fencer.Settle) // a message counts as absent only after Settle
	i := s.inspector(nil)
	for _, test := range []struct {
		id, does string
		row      int
	}{
		{young, "waits and checks again", 9},
		{sent, "sends its order message", 10}, // the table waits, but early recovery will find no message
		{lost, "resends its lost order message (resend 1 of 3)", 12},
		{behind, "marks it as ordered", 6},
		{done, "it is finished (`ORDER_CREATED`)", 1},
		{storm, "blocks any order", 4},
		{orphan, "(`orphan_member`)", reservation.RowOrphan},
	} {
		var e status.Explanation
		s.eventually(90*time.Second, func() (err error) { // a busy broker may not answer in time
			if e, err = i.Reservation(t.Context(), test.id, status.In{}); err == nil && (!e.Decided || len(e.Unread) != 0) {
				err = fmt.Errorf("%s: %+v", test.does, e)
			}
			return err
		})
		n := e.Next
		if e.Action.Row != test.row || !strings.Contains(n.Does.EN, test.does) || n.Why.EN == "" || n.When.EN == "" {
			t.Errorf("want %s by row %d; got row %d: %+v", test.does, test.row, e.Action.Row, n)
		}
		if !slices.ContainsFunc(n.HeldBack, func(what texts.Text) bool { return strings.Contains(what.EN, "no daemon holds the lease") }) {
			t.Errorf("no daemon runs, and it is not said: %v", n.HeldBack)
		}
		if e.Scope != s.scope {
			t.Errorf("scope %s", e.Scope)
		}
	}
	if _, err := i.Reservation(t.Context(), "nothing", status.In{}); !errors.Is(err, status.ErrNoReservation) {
		t.Errorf("an id that is nowhere: %v", err)
	}
}

func TestInspectNamesTheHaltUntilAReleaseIsApproved(t *testing.T) {
	t.Parallel()
	s := newSale(t, stacktest.Shared(t))
	id := s.expired(reservation.StatusEnqueued, reservation.StatusReleasePending)
	halt := reservation.TaskReport{Kind: reservation.TaskReleaseStorm, Scope: s.scope.Tag(), Cause: pgstore.CauseMaxRelease, Count: 1}
	if err := s.operator().ReportTasks(t.Context(), []reservation.TaskReport{halt}); err != nil {
		t.Fatal(err)
	}
	task, i := s.tasksOf(halt.Kind)[0].ID, s.inspector(nil)
	if e, err := i.Reservation(t.Context(), id, status.In{}); err != nil || !slices.Equal(e.Next.Tasks, []int64{task}) {
		t.Errorf("behind task %d: %+v, %v", task, e.Next, err)
	}
	if err := s.operator().Tasks.ApproveReleases(t.Context(), task, pgstore.Approvals{id: math.MaxInt64}); err != nil {
		t.Fatal(err)
	}
	if e, err := i.Reservation(t.Context(), id, status.In{}); err != nil || len(e.Next.Tasks) > 0 {
		t.Errorf("approved: %+v, %v", e.Next, err)
	}
}

func TestInspectFindsAnOrderThatCommitsBetweenItsReads(t *testing.T) {
	t.Parallel()

	s := newSale(t, stacktest.Shared(t))
	id := s.reserve(time.Hour)
	s.walk(id, reservation.StatusEnqueued)

	clients, err := redisstore.Open(t.Context(), s.config.Redis)
	if err != nil {
		t.Fatal(err)
	}
	defer clients.Close()

	ordered := false
	clients.Reading.AddHook(stacktest.AroundPipelines(func(_ context.Context, commands []redis.Cmder, send func() error) error {
		if !ordered && strings.Contains(fmt.Sprint(commands), id) {
			ordered = true
			s.mustOrder(id)
			s.walk(id, reservation.StatusOrderCreated)
			s.redis.HDel(t.Context(), reservation.DefaultKeyspace.Reservation(s.scope, id), "message_id")
		}

		return send()
	}))

	i := s.inspector(nil)
	if i.Stores.Redis, err = redisstore.New(clients, patience); err != nil {
		t.Fatal(err)
	}

	e, err := i.Reservation(t.Context(), id, status.In{})
	if err != nil || len(e.Record.Orders) != 1 || e.Against != nil {
		t.Errorf("the story is %q, with the orders %v: %v", e.Story.EN, e.Record.Orders, err)
	}
}

// TestInspectWhatOnlyPostgresHas checks that an order is never called unknown. A reservation that Redis has lost or
// contradicts is not shown as decided or orphaned.
func TestInspectWhatOnlyPostgresHas(t *testing.T) {
	t.Parallel()
	s := newSale(t, stacktest.Shared(t))
	ctx := t.Context()
	ordered := func(s *sale) string {
		id := s.reserve(time.Hour)
		s.mustOrder(id)
		return id
	}
	lost, released, unclaimed := ordered(s), ordered(s), s.reserve(time.Hour)
	s.forget(lost)
	for _, id := range []string{released, unclaimed} {
		s.redis.HSet(ctx, reservation.DefaultKeyspace.Reservation(s.scope, id), "status", "RELEASED")
	}
	gone, past := s.beside(10), s.beside(10)
	ofGone, ofPast := ordered(gone), ordered(past)
	gone.redis.Del(ctx, reservation.DefaultKeyspace.Stock(gone.scope)) // its hash and indexes are still there
	past.forget(ofPast)
	s.exec(`UPDATE seckill.scope SET starts_at = now() - interval '3 days', ends_at = now() - interval '2 days',
		retention_until = now() - interval '1 day' WHERE activity_id = $1`, past.scope.ActivityID)

	i := s.inspector(nil)
	for _, test := range []struct {
		id    string
		scope reservation.Scope
		does  string
		when  string
	}{
		{lost, s.scope, "restores it", "reconcile --deep --repair"},
		{released, s.scope, "CONTRADICTION: An order exists for a released unit", "task list --kind order_after_release"},
		{unclaimed, s.scope, "CONTRADICTION: A released reservation is not fenced", "reconcile --deep --repair"},
		{ofGone, gone.scope, "Redis has lost the bucket", "--kind config_missing"},
		{ofPast, reservation.Scope{}, "it exists only in PostgreSQL", "-"},
	} {
		e, err := i.Reservation(ctx, test.id, status.In{})
		if err != nil || e.Scope != test.scope || !strings.Contains(e.Next.Does.EN, test.does) || !strings.Contains(e.Next.When.EN, test.when) {
			t.Errorf("want %q: %+v of %s, %v", test.does, e.Next, e.Scope, err)
		}
		if slices.Contains(unreadOf(e.Unread), status.SourceRedis) || (test.id != unclaimed && len(e.Record.Orders) != 1) {
			t.Errorf("%s: unread %v, record %+v", test.does, e.Unread, e.Record)
		}
	}
}

// TestInspectRequestAndUser checks that a request id or a user id leads to the reservations that Redis
// or PostgreSQL knows.
func TestInspectRequestAndUser(t *testing.T) {
	t.Parallel()
	s := newSale(t, stacktest.Shared(t))
	id := s.reserve(time.Hour) // user u1, request q1
	b := s.runner.Batch()
	b.Reserve(s.scope, lua.ReserveArgs{
		RequestID: "q1-again", ReservationID: "other", UserID: "u1", TTLMS: 1000, SchemaVersion: 1, MessageID: reservation.MessageID("other"),
	})
	s.run(b)
	onlyOrder := s.reserve(time.Hour) // user u2, request q2
	s.mustOrder(onlyOrder)
	i := s.inspector(nil)
	ctx := t.Context()

	f, err := i.Request(ctx, "q1", status.In{})
	if err != nil || len(f.Results) != 1 || f.Results[0].Result.Code != 0 || len(f.Reservations) != 1 || f.Reservations[0].ID != id || !f.Reservations[0].Decided {
		t.Errorf("q1: %+v, %v", f, err)
	}
	f, err = i.Request(ctx, "q1-again", status.In{ActivityID: s.scope.ActivityID, SKUID: s.scope.SKUID})
	if err != nil || len(f.Results) != 1 || f.Results[0].Result.Code != 10 || len(f.Reservations) != 1 || f.Reservations[0].ID != id {
		t.Errorf("q1-again: %+v, %v", f, err)
	}
	if _, err := i.Request(ctx, "q9", status.In{}); !errors.Is(err, pgstore.ErrNotFound) {
		t.Errorf("a request that is nowhere: %v", err)
	}

	u, err := i.User(ctx, "u1", status.In{})
	if err != nil || len(u.UserKeys) != 1 || u.UserKeys[0].ReservationID != id || len(u.Orders) != 0 || len(u.Reservations) != 1 {
		t.Errorf("u1: %+v, %v", u, err)
	}
	// Redis loses u2: PostgreSQL alone knows the order.
	for _, key := range []string{reservation.DefaultKeyspace.User(s.scope, "u2"), reservation.DefaultKeyspace.Reservation(s.scope, onlyOrder)} {
		s.redis.Del(ctx, key)
	}
	s.redis.ZRem(ctx, reservation.DefaultKeyspace.Index(s.scope, reservation.ReservationExpiry), onlyOrder)
	s.redis.ZRem(ctx, reservation.DefaultKeyspace.Index(s.scope, reservation.SendPending), onlyOrder)
	s.redis.HDel(ctx, reservation.DefaultKeyspace.Request(s.scope, "q2"), "q2")
	for what, find := range map[string]func() ([]status.Explanation, []pgstore.FoundOrder, error){
		"u2": func() ([]status.Explanation, []pgstore.FoundOrder, error) {
			u, err := i.User(ctx, "u2", status.In{})
			return u.Reservations, u.Orders, err
		},
		"q2": func() ([]status.Explanation, []pgstore.FoundOrder, error) {
			f, err := i.Request(ctx, "q2", status.In{})
			return f.Reservations, f.Orders, err
		},
	} {
		reservations, orders, err := find()
		if err != nil || len(orders) != 1 || orders[0].ReservationID != onlyOrder || len(reservations) != 1 || reservations[0].Scope != s.scope {
			t.Errorf("%s: %+v, %+v, %v", what, reservations, orders, err)
		}
	}
	if _, err := i.User(ctx, "u9", status.In{}); !errors.Is(err, pgstore.ErrNotFound) {
		t.Errorf("a user who is nowhere: %v", err)
	}
	if _, err := i.User(ctx, "somebody's name", status.In{}); err == nil || strings.Contains(err.Error(), "somebody") {
		t.Errorf("a bad user id: %v", err)
	}
}

// TestInspectWithoutASource checks that a service that does not answer is named, and that nothing is concluded from its
// silence. The other services' answers are still shown.
func TestInspectWithoutASource(t *testing.T) {
	t.Parallel()
	s := newSale(t, stacktest.Shared(t))
	id := s.reserve(time.Hour)
	s.mustOrder(id)
	ctx := t.Context()
	dead := stacktest.DeadAddr(t)
	noRedis := func(c *config.Config) { c.Redis.Addrs = []string{dead} }
	noPostgres := func(c *config.Config) { c.Postgres.URL = "postgres://x@" + dead + "/x" }
	noRocketMQ := func(c *config.Config) { c.RocketMQ.NameServers = []string{dead} }
	named := status.In{Scopes: []reservation.Scope{s.scope}}

	e, err := s.inspector(noRedis).Reservation(ctx, id, status.In{})
	if err != nil || e.Decided || !slices.Equal(unreadOf(e.Unread), []string{"redis"}) || e.Record.Claim == nil || e.Scope != s.scope {
		t.Errorf("without Redis: %+v, %v", e, err)
	}
	if !strings.Contains(e.Next.Does.EN, "cannot be read") {
		t.Errorf("without Redis: %+v", e.Next)
	}

	i := s.inspector(noPostgres)
	e, err = i.Reservation(ctx, id, named)
	if err != nil || !e.Decided || e.Action.Row != 2 || e.Action.Verb != reservation.VerbWait || !slices.Contains(unreadOf(e.Unread), "postgres") {
		t.Errorf("without PostgreSQL: %+v, %v", e, err)
	}
	e, err = i.Reservation(ctx, id, status.In{})
	if err != nil || e.Decided || !slices.Equal(unreadOf(e.Unread), []string{"postgres", "redis"}) || !strings.Contains(e.Unread[1].Reason, "--scope") {
		t.Errorf("without PostgreSQL and a scope: %+v, %v", e, err)
	}
	f, err := i.Request(ctx, "q1", named)
	if err != nil || len(f.Results) != 1 || len(f.Reservations) != 1 || !slices.Contains(unreadOf(f.Unread), "postgres") {
		t.Errorf("without PostgreSQL, by request: %+v, %v", f, err)
	}
	u, err := i.User(ctx, "u1", named)
	if err != nil || len(u.UserKeys) != 1 || !slices.Contains(unreadOf(u.Unread), "postgres") {
		t.Errorf("without PostgreSQL, by user: %+v, %v", u, err)
	}

	e, err = s.inspector(noRocketMQ).Reservation(ctx, id, status.In{})
	if err != nil || !e.Decided || e.Action.Row != 6 || !slices.Equal(unreadOf(e.Unread), []string{"rocketmq"}) {
		t.Errorf("without RocketMQ: %+v, %v", e, err)
	}
	all := s.inspector(func(c *config.Config) { noRedis(c); noPostgres(c); noRocketMQ(c) })
	if f, err := all.Request(ctx, "q1", status.In{}); err != nil || !slices.Equal(unreadOf(f.Unread), []string{"postgres", "redis"}) {
		t.Errorf("without anything: %+v, %v", f, err)
	}
}

func TestStatusSaysWhatItCouldNotSearchAndWhatAwaitsItsFirstFencing(t *testing.T) {
	t.Parallel()
	s := newSale(t, stacktest.Shared(t))
	i := s.inspector(nil)
	s.redis.HSet(t.Context(), reservation.DefaultKeyspace.Stock(s.scope), "released_total", 1) // as in a sale that ran before it was imported
	status, err := i.Status(t.Context(), 100)
	if err != nil || len(status.Incomplete) > 0 || !slices.Equal(status.NeverFenced, []reservation.Scope{s.scope}) {
		t.Errorf("%v, %v; these await their first fencing: %v", err, status.Incomplete, status.NeverFenced)
	}
	s.exec(`ALTER VIEW seckill.order_evidence RENAME TO elsewhere`)
	status, err = i.Status(t.Context(), 100)
	if err != nil || !strings.Contains(strings.Join(status.Incomplete, "\n"), "sales that are not registered") {
		t.Errorf("%v, %v; want the failed search", err, status.Incomplete)
	}
}

func TestStatusNamesBuyersWhoWereReleasedUnanswered(t *testing.T) {
	t.Parallel()

	s := newSilentShop(t, 5)
	s.exec(`INSERT INTO seckill.reservation_claim (reservation_id, outcome, activity_id, sku_id, activity_version, bucket_id, reason, claimed_at)
		SELECT id, 'FENCED', $1, $2, $3, 0, reason, now() - age::interval FROM (VALUES
			('a', 'consumed_without_claim', '23 hours'), ('b', 'message_lost', '1 minute'),
			('c', 'consumed_without_claim', '25 hours'), ('d', 'rejected', '1 minute')) AS c (id, reason, age)`,
		s.scope.ActivityID, s.scope.SKUID, s.scope.Version)

	status, err := s.inspector(func(*config.Config) {}).Status(t.Context(), 10)
	if notices := status.StatusSummary.Notices; err != nil || len(notices) != 1 || !strings.HasPrefix(notices[0].EN, "2 buyers") {
		t.Errorf("%v, %v", notices, err)
	}
}
