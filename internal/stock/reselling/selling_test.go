package reselling_test

import (
	"fmt"
	"testing"

	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/servicetest"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/services"
	"github.com/seckill/reconciler/internal/stock/allocator"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// newSelling is a version with returns on, whose buckets have so many units.
func newSelling(t *testing.T, units ...int64) *sale {
	t.Helper()
	s := newShop(t)
	saletest.Open(t, s.url, s.db, s.redis.Writer(), s.scope, units...)
	return s
}

func (s *sale) bucket(n int64) reservation.Scope { return s.scope.VersionID().Scope(n) }

// sell makes n orders in the first bucket, and returns their buyers.
func (s *sale) sell(n int) (buyers []string) {
	s.t.Helper()
	for i := range n {
		buyers = append(buyers, fmt.Sprint("buyer", i))
		s.buy(s.scope, buyers[i])
	}
	return buyers
}

// refund cancels orders without giving their stock back.
func (s *sale) refund(names ...string) { s.t.Helper(); s.setStatus("CANCELLED", 0, names) }

func (s *sale) allocator() *allocator.Allocator { return s.services().Allocator.As("test") }

// approve does what an operator's approval does.
func (s *sale) approve() {
	s.t.Helper()
	plan, err := s.allocator().Plan(s.t.Context(), s.scope.VersionID())
	s.must(err)
	_, err = s.allocator().Correct(s.t.Context(), plan, "test")
	s.must(err)
}

// operator has the permissions that an operator's commands need.
func (s *sale) operator() *sales.Manager { return s.operatorServices().Sales }

func (s *sale) operatorServices() *services.Services {
	s.t.Helper()
	return servicetest.With(s.t, s.redis, saletest.PostgresStore(s.t, s.url), services.Fixed(s.settings))
}

// queue lets buyers take units, for which the shop makes no order.
func (s *sale) queue(scope reservation.Scope, names ...string) {
	s.t.Helper()
	for _, name := range names {
		s.equal("the answer to "+name, s.reserve(scope, name, name).Code, lua.ReserveAccepted)
	}
}

// release rejects reservations and gives their units back, as consumer and compensator do.
func (s *sale) release(through worker.Effects, scope reservation.Scope, names ...string) {
	s.t.Helper()
	var chains [][]reservation.Effect
	for _, name := range names {
		s.sql(`SELECT seckill.reject_reservation($1, 'out_of_stock', $2)`, name, scope.Tag())
		chains = append(chains, []reservation.Effect{
			{Op: reservation.OpTransition, Scope: scope, ID: name, To: reservation.StatusReleasePending},
			{Op: reservation.OpCompensate, Scope: scope, ID: name, UserID: name, Reason: "test"},
		})
	}
	for i, applied := range through.Apply(s.t.Context(), chains) {
		if last := worker.Deciding(applied); !last.Done() {
			s.t.Fatalf("release of %s: %+v", names[i], last)
		}
	}
}

func (s *sale) availableIn(scopes ...reservation.Scope) (units []int64) {
	for _, stock := range s.redis.Snapshots(s.t.Context(), scopes) {
		units = append(units, stock.Available)
	}
	return units
}

func (s *sale) status(scope reservation.Scope, name string) string {
	return s.keys.HGet(s.t.Context(), reservation.DefaultKeyspace.Reservation(scope, name), "status").Val()
}

// text is the one value of a query.
func (s *sale) text(query string) string {
	s.t.Helper()
	return saletest.Value[string](s.t, s.db, `SELECT coalesce((`+query+`)::text, '')`)
}

func (s *sale) shopTotals() string {
	return s.text(`SELECT string_agg(total::text, ' ' ORDER BY activity_version) FROM shop.stock`)
}

// adjustments lists the journal and then the levels, such as "supply 2, withheld -1".
func (s *sale) adjustments() string {
	return s.text(`SELECT string_agg(change, ', ' ORDER BY at) FROM (
		SELECT kind || ' ' || amount AS change, created_at AS at FROM seckill.stock_supply
		UNION ALL SELECT 'withheld ' || -withheld_level, 'infinity' FROM seckill.scope_allocation WHERE withheld_level <> 0) AS changes`)
}

// findings lists what stands in a report, such as "error oversold".
func findings(r *reconcile.Report) (found []string) {
	for _, f := range r.Findings {
		if f.Stands() {
			found = append(found, fmt.Sprint(f.Severity, " ", f.Check))
		}
	}
	return found
}

// openTasks lists the open tasks, such as "return_storm max_return".
func (s *sale) openTasks() string {
	return s.text(`SELECT string_agg(kind || ' ' || cause, ', ') FROM seckill.manual_task WHERE state = 'open'`)
}

// adjust is `sale supply` with --add, or below zero with --withdraw.
func (s *sale) adjust(scope reservation.Scope, units int64) error {
	request := transfer.SupplyRequest{Key: scope.VersionID(), Units: units, Actor: "alice", Reason: "test"}
	_, err := s.operator().Adjustment(s.t.Context(), sales.Adjustment{SupplyRequest: request})

	return err
}

func (s *sale) oversold() int {
	s.t.Helper()
	return s.compare(reconcile.Options{}).Summary[reconcile.CheckOversold]
}

// roll rolls the newest version, and returns the first bucket of its successor.
func (s *sale) roll() reservation.Scope {
	s.t.Helper()

	next := s.scope
	next.Version = saletest.Value[int64](s.t, s.db, `SELECT max(activity_version) + 1 FROM seckill.scope`)
	_, err := s.operator().Roll(s.t.Context(), sales.Roll{ActivityID: next.ActivityID, To: next.Version, Retention: sales.DefaultRetention}, "alice", "test")
	s.must(err)

	return next
}
