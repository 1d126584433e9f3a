//go:build integration

package salereport_test

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/servicetest"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/report/figures"
	"github.com/seckill/reconciler/internal/report/salereport"
	"github.com/seckill/reconciler/internal/services"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/migrations"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

const unknown = figures.Unknown

func TestEveryUnitAndBuyerIsCounted(t *testing.T) {
	t.Parallel()
	s := newShop(t, 6)
	s.sellOut()
	for _, entry := range []pgstore.AuditEntry{
		{Actor: "reconciler", Action: "repair_ended", Subject: "lost", Detail: map[string]any{"check": "lost_reservation", "outcome": "done: restored"}},
		{Actor: "reconciler", Action: "return", Detail: map[string]any{"reservations": []string{"lost", "paid-late"}}},
		{Actor: "reconciler", Action: "repair_ended", Subject: "paid-late", Detail: map[string]any{"check": "lost_reservation", "outcome": "done: restored"}},
		{Actor: "reconciler", Action: "repair_ended", Detail: map[string]any{"check": "deficit", "outcome": "failed: no unit"}},
		{Actor: "reconciler", Action: "task_resolved", Detail: map[string]any{"kind": "deficit"}},
		{Actor: "olga", Action: "repair_ended", Reason: "checked", Detail: map[string]any{"task": "1", "kind": "dead_letter", "action": "resend", "outcome": "applied"}},
	} {
		entry.Scope = s.scope.Tag()
		s.must(s.reader.Postgres.Audit(t.Context(), entry))
	}
	want := salereport.Figures{
		Units: figures.Units{Offered: 6, Sold: 4, Paid: 3, Unpaid: 1, HeldByCancelled: 1, HeldForWaiting: 1},
		Buyers: figures.Buyers{
			Queued: 11, Ordered: 4, Cancelled: 2, Refused: 3, Released: 1, Waiting: 1, TurnedAway: unknown,
			RefusedBy: map[string]figures.Count{"risk_control": 2, "NO_ADDRESS": 1}, ReleasedBy: map[string]figures.Count{"message_lost": 1},
		},
		Waits:  salereport.Waits{Orders: 5, MedianMS: 300, P99MS: 40_000, LongestMS: 40_000},
		Daemon: salereport.Daemon{ResentOrdered: 1, Released: 4, Returned: 1, SoldAgain: 3, Repairs: 2, Decided: 1, Restored: 1},
	}
	got := s.report()
	same(t, "the total", want, got.Total, cmpopts.IgnoreFields(want, "Sales"))
	same(t, "the SKU", got.Total, got.SKUs[0].Figures)
	if told := fmt.Sprint(got.Timeline.Events); !strings.Contains(strings.ToLower(told), "restored 1 reservation that") || !strings.Contains(told, "1 order that was paid late") {
		t.Errorf("the timeline counts other restores than the heading: %s", told)
	}
	same(t, "the decisions", []salereport.Decision{{Action: "approved", Kind: "dead_letter", Actor: "olga", Reason: "checked", Count: 1}},
		got.SKUs[0].Decisions, cmpopts.IgnoreFields(salereport.Decision{}, "Last"))
	if got.Verdict != reconcile.VerdictConsistent || len(got.Unread) > 0 || len(got.Total.Sales) != 4 {
		t.Errorf("%+v", got)
	}

	all, err := s.reader.Read(t.Context(), salereport.Query{ActivityID: s.scope.ActivityID, SKUID: s.scope.SKUID, TurnedAway: true})
	s.must(err)
	want.Buyers.TurnedAway = 1
	same(t, "with those turned away", want.Buyers, all.Total.Buyers)

	// Taking the view off and putting it back keeps the column paid.
	_, err = migrations.SuspendEvidence(t.Context(), s.owner, nil)
	s.must(err)
	_, err = migrations.ResumeEvidence(t.Context(), s.owner, nil)
	s.must(err)
	same(t, "after the view was put back", want.Units, s.report().Total.Units)

	if _, err := s.reader.Read(t.Context(), salereport.Query{ActivityID: "nobody"}); !errors.Is(err, salereport.ErrNoSale) {
		t.Errorf("an activity that is not registered: %v", err)
	}
}

func TestARemainderIsNeverSpread(t *testing.T) {
	t.Parallel()
	s := newShop(t, 10)
	s.buy("ann", "PAID", time.Second)
	s.buy("bob", "PAID", time.Second)
	s.sql(`DELETE FROM shop.orders WHERE user_id = 'bob'`)
	s.must(s.redis.HIncrBy(t.Context(), reservation.DefaultKeyspace.Stock(s.scope), "available", -2).Err())
	got := s.report()
	same(t, "the units", figures.Units{Offered: 10, Sold: 1, Left: 6, Unexplained: 3, Archived: 1, Paid: 1}, got.Total.Units)
	if b := got.Total.Buyers; b.Queued != 2 || b.Unexplained != 1 || got.Verdict != reconcile.VerdictDrift {
		t.Errorf("%s: %+v", got.Verdict, b)
	}
}

func TestArchivedOrdersAreNamedAndLostOnesAreNot(t *testing.T) {
	t.Parallel()
	s := newShop(t, 10)
	for _, user := range []string{"ann", "bob", "cy", "lost"} {
		s.buy(user, "PAID", time.Second)
	}

	s.sql(`DELETE FROM shop.orders WHERE user_id <> 'ann'`)
	s.sql(`SET seckill.purging = 'on'; DELETE FROM seckill.reservation_claim WHERE user_id = 'lost'; RESET seckill.purging`)

	total := s.report().Total
	same(t, "the units", figures.Units{Offered: 10, Sold: 1, Left: 6, Unexplained: 3, Archived: 2, Paid: 1}, total.Units)
	same(t, "the buyers whose orders were archived", 2, total.Buyers.Archived)
}

// recheck lets so much time pass that the stored sale reports are due for a check.
func (s *shop) recheck() {
	s.sql(`UPDATE seckill.scope SET starts_at = starts_at - interval '1 hour', ends_at = ends_at - interval '1 hour';
		UPDATE seckill.version_account SET stored_at = stored_at - interval '1 hour', looked_at = looked_at - interval '1 hour'`)
}

func TestAStoredSaleReportFollowsItsSale(t *testing.T) {
	t.Parallel()
	s := newShop(t, 5)
	s.view(false)
	for _, user := range []string{"ann", "bob", "carl"} {
		s.buy(user, "CREATED", time.Second)
	}
	s.recheck()
	s.end()
	s.wantStored(1)
	const stored = `SELECT (account #>> ARRAY['units', $1])::bigint FROM seckill.version_account`
	for _, change := range []struct {
		do     func()
		figure string
		want   int64
	}{
		{func() { s.sql(`UPDATE shop.orders SET status = 'PAID' WHERE user_id = 'ann'`) }, "paid", 1},
		{func() { s.sql(`SELECT shop.cancel_order('o-bob')`) }, "sold", 2},
		{func() { s.returnUnit("bob") }, "left", 3},
	} {
		change.do()
		s.sql(`UPDATE seckill.version_account SET stored_at = now() + interval '1 hour'`)
		s.wantStored(0) // the cost is bounded: it is not yet time to look
		s.sql(`UPDATE seckill.version_account SET stored_at = now()`)
		s.recheck()
		s.wantStored(1)
		same(t, change.figure, change.want, s.number(stored, change.figure))
	}
}

func TestASaleReportIsStoredAgainUntilItIsConsistent(t *testing.T) {
	t.Parallel()
	s := newShop(t, 5)
	s.buy("ann", "PAID", time.Second)
	s.sql(`UPDATE shop.orders SET user_id = 'her-sister'`)
	s.end()
	s.wantStored(1)
	s.sql(`UPDATE shop.orders SET user_id = 'ann'`)
	s.recheck()
	s.wantStored(1)
	s.recheck()
	s.wantStored(0)
	same(t, "looks that were noted", 1, s.number(`SELECT count(looked_at) FROM seckill.version_account`))
	s.forget()
	same(t, "the verdict", reconcile.VerdictConsistent, s.report().Verdict)
}

func TestOrdersCountAfterRedisHasLostTheSale(t *testing.T) {
	t.Parallel()
	s := newShop(t, 5)
	for _, user := range []string{"ann", "bob", "carl"} {
		s.buy(user, "CREATED", time.Second)
	}
	s.end()
	s.wantStored(1)
	s.loseKeys()
	s.sql(`SELECT shop.cancel_order('o-bob')`)
	want := figures.Units{Offered: 5, Sold: 2, HeldByCancelled: 1, Left: 2, Unpaid: 2}
	if got := s.report(); got.Final || got.Total.Units != want || got.Total.Buyers.Cancelled != 1 {
		t.Errorf("before the daemon has looked: %+v", got)
	}
	s.recheck()
	s.wantStored(1)
	s.forget()
	s.sql(`SELECT shop.cancel_order('o-carl')`)
	if got := s.report(); !got.Final || got.Total.Units != want {
		t.Errorf("after the retention: %+v", got)
	}
}

func TestASaleThatSoldAfterItWasStoredHasNoInventedRest(t *testing.T) {
	t.Parallel()
	s := newShop(t, 5)
	s.end()
	s.wantStored(1)
	s.buy("ann", "PAID", time.Second)
	s.loseKeys()
	if u := s.report().Total.Units; u.Sold != 1 || u.Left != unknown || u.Unexplained != unknown {
		t.Errorf("%+v", u)
	}
}

func TestWhatTheShopSoldItselfIsNotWithdrawn(t *testing.T) {
	t.Parallel()
	for _, kind := range []transfer.SupplyKind{transfer.Withheld, transfer.Followed} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			s := newShop(t, 10)
			s.adjustment("", 4, "delivery 4711")
			s.adjustment(kind, -2, "staff")
			s.sql(`UPDATE shop.stock SET sold = sold + 2`)
			want := figures.Units{Offered: 10, Added: 4, Withdrawn: 2, Withheld: 2, Left: 12}
			got := s.report()
			same(t, "the units", want, got.Total.Units)
			same(t, "the supplies", []salereport.Adjustment{{Kind: "supply", Units: 4, Reason: "delivery 4711"}, {Kind: string(kind), Units: -2, Reason: "staff"}},
				got.SKUs[0].Adjustments, cmpopts.IgnoreFields(salereport.Adjustment{}, "Version", "Actor", "Last"))
			if kind == transfer.Withheld {
				s.adjustment(kind, 1, "restocked")
				want.Withdrawn = 1
				want.Withheld = 1
				want.Left = 13
				same(t, "after one was put back", want, s.report().Total.Units)
			}
		})
	}
}

func TestTheLevelOfWithheldUnitsIsInTheReport(t *testing.T) {
	t.Parallel()

	s := newShop(t, 10)
	s.adjustment(transfer.Withheld, -2, "stored")

	for _, level := range []int64{3, -1, -2} {
		withheld := figures.Count(2 + level)
		move := transfer.Move{Scope: s.scope, Leg: transfer.LegOut, Target: level}
		if level < 0 {
			move = transfer.Move{Scope: s.scope, Leg: transfer.LegIn, Target: -level}
		}
		s.sql(fmt.Sprint(`UPDATE seckill.scope_allocation SET bookings = bookings + 1, withheld_level = `, level))
		s.must(s.readerAs("seckill_operator").Redis.MoveUnits(t.Context(), []transfer.Move{move})[0].Err)

		got := s.report()
		same(t, "the units", figures.Units{Offered: 10, Withdrawn: withheld, Withheld: withheld, Left: 10 - withheld}, got.Total.Units)

		var listed figures.Count
		for _, adjustment := range got.SKUs[0].Adjustments {
			listed += adjustment.Units
		}
		same(t, "the sum of the adjustments", -withheld, listed)
	}
}

func TestAUsersReleasesAreFoundBeforeAndAfter(t *testing.T) {
	t.Parallel()
	s := newShop(t, 6)
	s.sellOut()
	s.fence("wendy", "dead_letter")
	look := func(when string) {
		for user, says := range map[string]string{"rob": "refused the order", "rita": "risk_control", "leo": "the order message was lost", "ann": ""} {
			found, err := s.reader.ReleasedOf(t.Context(), user, []reservation.Scope{s.scope})
			s.must(err)
			if says == "" && len(found) > 0 || says != "" && (len(found) != 1 || !strings.Contains(found[0].Story(time.UTC).EN, says) || strings.Contains(found[0].Story(time.UTC).EN, "unknown")) {
				t.Errorf("%s, %s: %+v", when, user, found)
			}
		}
	}
	look("on sale")
	s.end()
	s.wantStored(1)
	look("stored")
	s.forget()
	look("forgotten")
}

// A rebuild brings back the stock, but no hash of a reservation without an order.
func TestAStoredListKeepsWhatRedisHasLost(t *testing.T) {
	t.Parallel()
	s := newShop(t, 6)
	s.sellOut()
	s.fence("wendy", "dead_letter")
	s.end()
	s.wantStored(1)
	export := func() []pgstore.ReleasedReservation {
		list, err := s.readerAs("seckill_operator").Released(t.Context(), s.query(), salereport.Export{Actor: "ann"})
		s.must(err)
		return list.Buyers
	}
	before := export()
	for _, b := range before {
		s.must(s.redis.Del(t.Context(), reservation.DefaultKeyspace.Reservation(s.scope, b.ReservationID)).Err())
	}
	if after := export(); len(before) != 5 || !reflect.DeepEqual(before, after) {
		t.Errorf("before: %+v\nafter: %+v", before, after)
	}
}

func TestASaleThatIsExtendedAndClosedIsStoredAgain(t *testing.T) {
	t.Parallel()
	s := newShop(t, 5)
	s.end()
	s.wantStored(1)
	s.sql(`UPDATE seckill.scope SET ends_at = now() + interval '1 hour'`)
	s.release("leo", "message_lost")
	s.sql(`UPDATE seckill.scope SET state = 'CLOSED', updated_at = clock_timestamp()`)
	if found, err := s.reader.ReleasedOf(t.Context(), "leo", []reservation.Scope{s.scope}); len(found) != 1 {
		t.Errorf("of a buyer who came after the first end: %+v, %v", found, err)
	}
	s.wantStored(1)
	s.wantStored(0)
}

func TestResentOrdersAreCountedExactlyOrNotAtAll(t *testing.T) {
	t.Parallel()
	s := newShop(t, 5)
	for id, status := range map[string]string{"ann": "PAID", "carl": "CANCELLED", "sam": "PAID"} {
		s.buy(id, status, time.Second)
		s.must(s.redis.HSet(t.Context(), reservation.DefaultKeyspace.Reservation(s.scope, id), "resend_count", 1).Err())
	}
	same(t, "before a return", 2, s.report().Total.Daemon.ResentOrdered)
	s.returnUnit("carl")
	same(t, "after it", 2, s.report().Total.Daemon.ResentOrdered)
	s.must(s.redis.Del(t.Context(), reservation.DefaultKeyspace.Reservation(s.scope, "ann")).Err())
	same(t, "with a lost reservation", unknown, s.report().Total.Daemon.ResentOrdered)
}

// reportReads counts the stored reports that a store reads.
type reportReads struct{ atomic.Int64 }

func (r *reportReads) TraceQueryStart(ctx context.Context, _ *pgx.Conn, query pgx.TraceQueryStartData) context.Context {
	if strings.HasPrefix(query.SQL, "SELECT report FROM") {
		r.Add(1)
	}
	return ctx
}

func (*reportReads) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

func TestSalesThatEndTogetherShareOneReadOfTheReport(t *testing.T) {
	t.Parallel()
	s := newShop(t, 5)
	other := s.scope
	other.SKUID += "-other"
	saletest.Open(t, s.owner, s.db, s.scripts, other, 5)
	var reads reportReads
	store, err := pgstore.Open(t.Context(), saletest.Postgres(s.owner), func(c *pgx.ConnConfig) { c.Tracer = &reads })
	s.must(err)
	defer store.Close()
	s.must(store.Runs.Begin(t.Context(), pgstore.NewRun{ID: "nightly", Mode: reconcile.ModeDeep, StartedBy: "test", StartedAt: time.Now()}))
	s.reader = servicetest.With(t, s.reader.Redis, store, services.Fixed(s.reader.Config)).NewSaleReports()
	report, err := s.reader.NewReconciler().Run(t.Context(), reconcile.Options{RunID: "nightly", Deep: true})
	s.must(err)
	s.must(store.Runs.Finish(t.Context(), report))
	s.end()
	reads.Store(0)
	s.wantStored(2)
	same(t, "reads of the report", 1, reads.Load())
}

func TestWhatWasNotRecordedIsUnknown(t *testing.T) {
	t.Parallel()
	s := newShop(t, 6)
	s.sellOut()
	s.end()
	s.forget()
	s.wantStored(0)
	got := s.report()
	same(t, "the units", figures.Units{
		Offered: 6, Sold: 4, Paid: 3, Unpaid: 1, HeldByCancelled: unknown, HeldForWaiting: unknown, Left: unknown, Unexplained: unknown,
	}, got.Total.Units)
	if b := got.Total.Buyers; b.Ordered != 4 || b.Cancelled != 2 || b.Queued != unknown || b.Released != unknown || got.Verdict != salereport.NotCompared || len(got.Unread) > 0 {
		t.Errorf("%+v", got)
	}

	// Rita's claim names no version, and only Redis had Uma's reason.
	same(t, "the refusals", map[string]figures.Count{"risk_control": 1, "release_pending": 1}, got.Total.Buyers.RefusedBy)
	same(t, "the releases", map[string]figures.Count{"message_lost": 1}, got.Total.Buyers.ReleasedBy)
}

func TestRolledUnitsAreOfferedOnce(t *testing.T) {
	t.Parallel()
	for name, versionless := range map[string]bool{"orders name their version": false, "orders name none": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t, 10)
			s.view(versionless)
			s.buy("ann", "PAID", 0)
			s.buy("bob", "CREATED", 0)
			s.buy("carl", "CANCELLED", 0) // its unit moves on with the roll
			s.sql(`UPDATE seckill.scope SET state = 'CLOSED'; UPDATE seckill.scope_allocation SET successor = 2, moved_at = now()`)
			old := s.scope
			s.scope.Version = 2
			saletest.Open(t, s.owner, s.db, s.scripts, s.scope, 8)
			s.buy("dora", "PAID", time.Second)
			s.sql(`UPDATE shop.orders SET status = 'CANCELLED' WHERE user_id = 'bob'`) // and this one stays behind
			want := figures.Units{Offered: 10, Sold: 2, Paid: 2, HeldByCancelled: 1, Left: 7}
			same(t, "the units", want, s.report().Total.Units)

			s.wantStored(1)
			s.scope = old
			s.sql(`UPDATE seckill.scope SET ends_at = now() - interval '1 second' WHERE activity_version = 1`)
			s.forget()
			same(t, "the units, with one version stored", want, s.report().Total.Units)
		})
	}
}

func TestAStoredCarryIsNotAdded(t *testing.T) {
	t.Parallel()
	s := newShop(t, 10)
	s.buy("ann", "PAID", time.Second)
	s.buy("bob", "CREATED", time.Second)
	s.sql(`UPDATE seckill.scope SET state = 'CLOSED'; UPDATE seckill.scope_allocation SET successor = 2, moved_at = now(); UPDATE shop.stock SET total = sold`)
	s.scope.Version = 2
	saletest.Open(t, s.owner, s.db, s.scripts, s.scope, 8)
	s.sql(`UPDATE seckill.scope_allocation SET current_since = now(); SELECT shop.cancel_order('o-bob')`)
	operator := s.readerAs("seckill_operator")
	request := transfer.SupplyRequest{ID: "carry", Key: s.scope.VersionID(), Units: 1}
	s.must(operator.Postgres.BeginAdjustment(t.Context(), request, []transfer.Transfer{{
		ID: "row", Key: request.Key, Donor: transfer.Shop, Amount: 1, Booked: 1, State: transfer.Out, RequestID: request.ID,
	}}))
	s.storeAs("row", transfer.Carried)
	s.sql(`UPDATE seckill.audit_log SET detail = detail || '{"from_version": 1}' WHERE action = 'supply_begun';
		UPDATE shop.stock SET total = sold WHERE activity_version = 1`)
	want := figures.Units{Offered: 10, Sold: 1, Left: 9, Paid: 1}
	same(t, "while the unit is on its way", want, s.report().Total.Units)
	s.must(operator.Redis.MoveUnits(t.Context(), []transfer.Move{{Scope: s.scope, TransferID: "row", Leg: transfer.LegIn, Target: 1}})[0].Err)
	same(t, "the units", want, s.report().Total.Units)

	for i := range 9 {
		s.buy("user"+strconv.Itoa(i), "PAID", time.Second)
	}
	got := s.report()
	same(t, "what the daemon did", salereport.Daemon{Returned: 1, SoldAgain: 1}, got.Total.Daemon)
	if old := got.SKUs[0].Versions[0]; old.SellsUntil.After(got.MadeAt) || !old.EndsAt.After(got.MadeAt) {
		t.Errorf("the rolled version was on sale until %s", old.SellsUntil)
	}
}

func TestWhatARollFindsInTheShopsRowIsAdded(t *testing.T) {
	t.Parallel()
	s := newShop(t, 10)
	s.buy("ann", "PAID", time.Second)
	s.sql(`UPDATE seckill.scope SET state = 'CLOSED'; UPDATE seckill.scope_allocation SET successor = 2, moved_at = now(), kept = 1; UPDATE shop.stock SET total = sold`)
	s.scope.Version = 2
	saletest.Open(t, s.owner, s.db, s.scripts, s.scope, 14) // the row had 15
	same(t, "the units", figures.Units{Offered: 10, Added: 5, Sold: 1, Left: 14, Paid: 1}, s.report().Total.Units)
}

func TestPaymentsAreUnknownUnlessTheViewTells(t *testing.T) {
	t.Parallel()
	s := newShop(t, 10)
	s.buy("ann", "PAID", time.Second)
	_, err := migrations.InstallEvidence(t.Context(), s.owner, `SELECT reservation_id, order_id, request_id, activity_id, sku_id,
		activity_version, bucket_id, user_id, status <> 'CANCELLED' AS active, created_at FROM shop.orders`, nil)
	s.must(err)
	same(t, "the units", figures.Units{Offered: 10, Sold: 1, Left: 9, Paid: unknown, Unpaid: unknown}, s.report().Total.Units)
}

// A shard of the wrong type shows whether the request results were read.
func TestRefusalsAreReadOnlyOnRequest(t *testing.T) {
	t.Parallel()
	s := newShop(t, 5)
	s.buy("ann", "PAID", time.Second)
	s.refuse("rob", "risk_control", s.scope.Tag())
	s.end()
	s.wantStored(1)
	s.must(s.redis.Set(t.Context(), reservation.DefaultKeyspace.Request(s.scope, "nobody"), "x", time.Hour).Err())
	if got := s.report(); len(got.Unread) > 0 || got.Verdict != reconcile.VerdictConsistent {
		t.Errorf("%+v", got)
	}
	got, err := s.reader.Read(t.Context(), salereport.Query{ActivityID: s.scope.ActivityID, TurnedAway: true})
	if err != nil || len(got.Unread) == 0 {
		t.Errorf("on request: %+v, %v", got, err)
	}
}

// Buyers who come while the sale is read are left out. One may share the millisecond in which the stock was read.
func TestABusySaleAddsUp(t *testing.T) {
	t.Parallel()
	s := newShop(t, 100_000)
	done := make(chan struct{})
	var buying sync.WaitGroup
	buying.Go(func() {
		for i := 0; ; i++ {
			select {
			case <-done:
				return
			default:
				s.buy("user"+strconv.Itoa(i), "PAID", time.Second)
			}
		}
	})
	defer buying.Wait()
	defer close(done)
	for moving := 0; moving < 5; {
		got, err := s.reader.Read(t.Context(), salereport.Query{ActivityID: s.scope.ActivityID, CompareFor: time.Nanosecond})
		s.must(err)
		if got.SKUs[0].Versions[0].InMotion {
			moving++
		}
		if u := got.Total.Units.Unexplained; u < -1 || u > 0 || got.Total.Buyers.Unexplained != 0 || got.Verdict != salereport.NotCompared {
			t.Fatalf("%s: %+v", got.Verdict, got.Total)
		}
	}
}

func TestSamplesStayUntilTheSaleReportIsStored(t *testing.T) {
	t.Parallel()
	s := newShop(t, 5)
	for available := range int64(4) {
		s.must(s.reader.Postgres.Samples.Record(t.Context(), []pgstore.VersionSample{
			{ActivityID: s.scope.ActivityID, SKUID: s.scope.SKUID, Version: s.scope.Version, BucketsRead: 1, Available: available},
		}))
	}
	// The first is of an earlier release.
	s.sql(`UPDATE seckill.version_sample SET at = now() - (10 - available) * interval '1 day', routine = routine AND available > 0`)
	left := func(keepDays int, want string) {
		t.Helper()
		_, err := s.reader.Postgres.Samples.DeleteAccounted(t.Context(), time.Duration(keepDays)*24*time.Hour+time.Hour)
		s.must(err)
		var got string
		s.must(s.db.QueryRow(t.Context(), `SELECT string_agg(available::text, ' ' ORDER BY at) FROM seckill.version_sample`).Scan(&got))
		same(t, "the samples that are left", want, got)
	}
	left(1, "0 1 2 3")
	s.end()
	s.wantStored(1)
	left(8, "0 2 3")
	s.forget()
	left(1, "0 3")
	same(t, "accounts that will be looked at again", 0, s.number(`SELECT count(samples_from) FROM seckill.version_account`))
}

func TestAcceptedDifferencesAreListed(t *testing.T) {
	t.Parallel()
	s := newShop(t, 5)
	s.buy("ann", "PAID", time.Second)
	s.sql(`UPDATE shop.orders SET user_id = 'her-sister'`)
	report, err := s.reader.NewReconciler().Run(t.Context(), reconcile.Options{Deep: true, Checks: []string{reservation.CauseOrderScopeMismatch}})
	s.must(err)
	accepted := report.Findings[0].Difference()
	accepted.By, accepted.Reason = "olga", "a gift"
	s.must(s.readerAs("seckill_operator").Postgres.Accept(t.Context(), []stockcount.Acceptance{accepted}))
	got := s.report()
	same(t, "the accepted differences", []salereport.Accepted{{Check: accepted.Check, By: "olga", Reason: "a gift", Count: 1}},
		got.SKUs[0].Versions[0].Reconciliation.Accepted, cmpopts.IgnoreFields(salereport.Accepted{}, "Message"))
	if got.Verdict != reconcile.VerdictConsistent || got.Total.Units.Unexplained != 0 || got.Total.Buyers.Queued != 1 {
		t.Errorf("%+v", got)
	}
}

func TestAReconciliationThatCountsOtherOrdersMakesTheReportDue(t *testing.T) {
	t.Parallel()

	s := newShop(t, 5)
	s.buy("ann", "CREATED", time.Second)
	s.buy("bob", "CREATED", time.Second)
	s.buy("carl", "CREATED", time.Second)
	s.recheck()
	s.end()
	s.wantStored(1)

	wantDue := func(when string, want int) {
		t.Helper()
		same(t, "the reports that are due "+when, want, s.dueAfterReconciling())
	}

	s.sql(`SELECT shop.cancel_order('o-bob'); UPDATE seckill.version_account SET stored_at = now() + interval '1 hour'`)
	wantDue("in the first hour after the end", 0)

	s.sql(`UPDATE seckill.scope SET starts_at = starts_at - interval '1 day', ends_at = ends_at - interval '1 day'`)

	// Waiting for a locked report could deadlock with the check of the stored reports, which locks several.
	s.must(pgx.BeginFunc(t.Context(), s.db, func(tx pgx.Tx) error {
		_, err := tx.Exec(t.Context(), `UPDATE seckill.version_account SET looked_at = now()`)
		wantDue("while the report is being checked", 0)

		return err
	}))
	wantDue("a day after the end", 1)

	s.wantStored(1)
	wantDue("once the report has the same counts", 0)

	s.sql(`DELETE FROM shop.orders WHERE order_id = 'o-carl'`)
	wantDue("after an order was archived", 0)

	s.sql(`SELECT shop.cancel_order('o-ann')`)
	wantDue("after a cancellation beside an archived order", 1)
	s.wantStored(1)
	wantDue("once the report has that cancellation", 0)
}

func TestAnAbandonedBucketDoesNotMakeTheReportDue(t *testing.T) {
	t.Parallel()

	s := newShop(t, 5, 5)
	s.buy("ann", "CREATED", time.Second)
	s.scope.Bucket = 1
	s.buy("bob", "CREATED", time.Second)
	s.sql(`UPDATE seckill.scope SET starts_at = now() - interval '2 days', ends_at = now() - interval '1 day'`)
	s.wantStored(1)

	s.loseKeys()
	s.sql(`UPDATE seckill.scope SET state = 'CLOSED' WHERE bucket_id = 1`)
	same(t, "the reports that are due", 0, s.dueAfterReconciling())
}

func TestALatePaymentAfterAPurgeMakesTheReportDue(t *testing.T) {
	t.Parallel()

	s := newShop(t, 5)
	s.buy("ann", "CREATED", time.Second)
	s.buy("bob", "CREATED", time.Second)
	s.sql(`SELECT shop.cancel_order('o-ann'), shop.cancel_order('o-bob')`)
	s.sql(`UPDATE seckill.scope SET starts_at = now() - interval '2 days', ends_at = now() - interval '1 day'`)
	s.wantStored(1)

	s.sql(`DELETE FROM shop.orders WHERE order_id = 'o-bob'; UPDATE shop.orders SET status = 'PAID'; UPDATE shop.stock SET sold = 1`)
	same(t, "the reports that are due", 1, s.dueAfterReconciling())

	s.wantStored(1)
	same(t, "the reports that are due once the payment is stored", 0, s.dueAfterReconciling())
}

func (s *shop) dueAfterReconciling() int {
	s.t.Helper()

	report, err := s.reader.NewReconciler().Run(s.t.Context(), reconcile.Options{})
	s.must(err)
	s.must(s.reader.NoteReconciled(s.t.Context(), report))

	due, err := s.reader.Postgres.SaleReports.Due(s.t.Context(), time.Hour)
	s.must(err)

	return len(due)
}
