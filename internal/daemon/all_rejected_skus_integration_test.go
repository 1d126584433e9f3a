//go:build integration

package daemon_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/rules/taskkind"
)

// threeSKUs is an activity whose consumer may reject the buyers of some SKUs.
type threeSKUs struct {
	a, b, c *sale
	daemon  *daemon.Daemon
}

func newThreeSKUs(t *testing.T) threeSKUs {
	t.Helper()

	first := newSale(t, stacktest.Shared(t))
	sibling := func(sku string, firstUser int) *sale {
		other := *first
		other.scope.SKUID = sku
		other.users = firstUser
		saletest.Open(t, first.db.Config().ConnString(), first.db, first.runner, other.scope, first.units)

		return &other
	}

	return threeSKUs{a: first, b: sibling("b", 10_000), c: sibling("c", 20_000), daemon: first.open()}
}

// wantAffected makes a pass, and checks that one task lists the SKUs. Without any, it checks that no task is open.
func (s threeSKUs) wantAffected(skus ...*sale) pgstore.Task {
	s.a.t.Helper()
	s.a.steps(s.daemon, daemon.JobEarlyRecovery)

	want := make([]string, len(skus))
	for i, sku := range skus {
		want[i] = sku.scope.Tag()
	}

	slices.Sort(want)

	tasks := s.a.tasksOf(taskkind.TaskAllRejected)
	if len(want)+len(tasks) == 0 {
		return pgstore.Task{}
	}

	if len(tasks) != 1 || !slices.Equal(tasks[0].Scopes, want) || !slices.Contains(want, tasks[0].Scope) {
		s.a.t.Fatalf("tasks %+v, want one for %v", tasks, want)
	}

	return tasks[0]
}

// sell creates an order, whose claim may name neither its activity nor its SKU.
func (s *sale) sell(namesScope bool) {
	id := s.ordered()
	if namesScope {
		return
	}

	s.exec(fmt.Sprintf(`ALTER TABLE seckill.reservation_claim DISABLE TRIGGER guard_row;
		UPDATE seckill.reservation_claim SET activity_id = NULL, sku_id = NULL, activity_version = NULL, bucket_id = NULL WHERE reservation_id = '%s';
		ALTER TABLE seckill.reservation_claim ENABLE ALWAYS TRIGGER guard_row`, id))
}

func TestEachSKUMustSellAgain(t *testing.T) {
	t.Parallel()

	for name, named := range map[string]bool{"claims with a scope": true, "claims without one": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := newThreeSKUs(t)
			s.a.rejectBuyers(100, named)
			s.c.sell(named)
			first := s.wantAffected(s.a)

			s.c.sell(named)
			s.b.rejectBuyers(100, named)
			s.wantAffected(s.a, s.b)

			s.a.sell(named)

			if last := s.wantAffected(s.b); last.ID != first.ID {
				t.Errorf("task %d was replaced by %d", first.ID, last.ID)
			}

			s.b.sell(named)
			s.wantAffected()
			s.wantAffected()
		})
	}
}

func TestASKUHasTheExemptionsOfAnActivity(t *testing.T) {
	t.Parallel()

	s := newThreeSKUs(t)
	s.a.rejectBuyers(19, true)
	s.b.rejectBuyers(100, true)
	s.b.exec(`UPDATE shop.stock SET sold = total WHERE sku_id = 'b'`)
	s.c.rejectBuyers(100, true)
	s.c.sell(true)
	s.wantAffected()
}

func TestTheEndOfItsSKUClosesAllRejected(t *testing.T) {
	t.Parallel()

	s := newThreeSKUs(t)
	s.a.rejectBuyers(5, true)
	s.b.rejectBuyers(100, true)
	s.wantAffected(s.b)

	s.b.exec(`UPDATE seckill.scope SET ends_at = now() WHERE sku_id = 'b'`)
	s.daemon = s.a.open() // it has no cached registry
	s.wantAffected()
	s.wantAffected()
}

func TestOnlyLaterRejectionsReopenAllRejected(t *testing.T) {
	t.Parallel()

	s := newThreeSKUs(t)
	s.a.rejectBuyers(15, true)
	s.b.rejectBuyers(15, true)
	s.a.resolve(s.wantAffected(s.a, s.b))
	s.wantAffected()

	// Another 20 buyers come within the next 20 seconds.
	for i := range 20 {
		s.a.exec(`INSERT INTO seckill.reservation_claim (reservation_id, outcome, claimed_at) VALUES ($1, 'REJECTED', now() + $2::interval)`,
			s.b.reserve(time.Hour), time.Duration(i)*time.Second)

		if i == 18 {
			s.wantAffected()
		}
	}

	s.wantAffected(s.b)
}
