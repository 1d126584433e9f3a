//go:build integration

package daemon_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/repair/approval"
	"github.com/seckill/reconciler/reservation"
)

func (s *sale) soldAgo(n int, ago time.Duration) (ids []string) {
	ids = s.sentAgo(n, ago)
	s.orderAll(ids)
	for _, id := range ids {
		s.walk(id, reservation.StatusOrderCreated)
	}
	return ids
}

// resell leaves Redis as it is after the orders were cancelled and their units returned.
func (s *sale) resell(ids []string) {
	for _, id := range ids {
		s.undo(id)
		s.redis.HIncrBy(s.t.Context(), reservation.DefaultKeyspace.Stock(s.scope), "returned_total", 1)
	}
}

func TestResoldUnitsShrinkNoLimit(t *testing.T) {
	t.Parallel()
	s := newSilentShop(t, 20)
	declined := s.sentAgo(3, 3*time.Minute)
	s.resell(s.soldAgo(12, 2*time.Minute)[:6])
	s.wantAfterPass(0, 0)
	s.declineCopies(declined)
	s.expireNow(declined)
	s.wantAfterPass(0, 3)
}

func TestEarlierSalesHideNoFaultyConsumer(t *testing.T) {
	t.Parallel()
	s := newSilentShop(t, 5)
	s.soldAgo(120, 9*time.Minute) // claimed only now, as behind a backlog
	for _, sku := range s.skus[1:] {
		sku.sentAgo(2, 3*time.Minute)
		sku.soldAgo(4, 2*time.Minute)
	}
	s.wantAfterPass(2, 0)
}

func TestSmallActivitiesHideNoFaultyConsumer(t *testing.T) {
	t.Parallel()
	for name, expired := range map[string]bool{"before the expiry": false, "before a release": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSilentShop(t, 5)
			activities := []*sale{s.sale, s.beside(s.units), s.beside(s.units)}
			s.restart()
			var silent [][]string
			for _, a := range activities {
				silent = append(silent, a.sentAgo(2, 3*time.Minute))
				a.soldAgo(4, 2*time.Minute)
			}
			if expired {
				s.expireNow(silent[0])
			}
			s.wantAfterPass(3, 0)
			s.wantAfterPass(3, 0)
			activities[1].orderAll(silent[1])
			s.wantAfterPass(2, 0)
		})
	}
}

func TestAHealthyActivityIsNotHaltedWithItsNeighbour(t *testing.T) {
	t.Parallel()
	s := newSilentShop(t, 5)
	healthy := s.beside(s.units)
	s.restart()
	s.sentAgo(8, 3*time.Minute)
	healthy.sentAgo(1, 2*time.Minute)
	healthy.soldAgo(19, 2*time.Minute)
	s.wantAfterPass(1, 0)
	s.decideTogether(approval.Release)
	s.wantAfterPass(0, 8)
}

// soldAtOnce is [sale.soldAgo] for many buyers. It writes only what dates their claims.
func (s *sale) soldAtOnce(n int, ago time.Duration) {
	s.t.Helper()
	pipe := s.redis.Pipeline()
	record := s.hash(s.soldAgo(1, ago)[0])
	ids := make([]string, n)
	for i := range ids {
		s.users++
		ids[i] = fmt.Sprint("sold", s.users)
		record["reservation_id"], record["message_id"], record["user_id"] = ids[i], reservation.MessageID(ids[i]), ids[i]
		pipe.HSet(s.t.Context(), reservation.DefaultKeyspace.Reservation(s.scope, ids[i]), record)
	}
	if _, err := pipe.Exec(s.t.Context()); err != nil {
		s.t.Fatal(err)
	}
	s.exec(`INSERT INTO seckill.reservation_claim (reservation_id, outcome, activity_id, sku_id, activity_version, bucket_id)
		SELECT unnest($1::text[]), 'ORDER', $2, $3, $4, $5`, ids, s.scope.ActivityID, s.scope.SKUID, s.scope.Version, s.scope.Bucket)
}

func TestRejectionStormCountsAllBuyersOfItsPeriod(t *testing.T) {
	t.Parallel()
	for name, stage := range map[string]func(s *silentShop, reject func(n int, ago time.Duration)){
		"orders take longer than rejections": func(s *silentShop, reject func(int, time.Duration)) {
			for range 5 {
				s.sentAgo(3, 0)
				reject(1, 0)
			}
		},
		"a slow consumer's orders come last": func(s *silentShop, reject func(int, time.Duration)) {
			reject(55, time.Minute)
			s.soldAtOnce(60, 0)
			s.soldAtOnce(2100, 5*time.Minute)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSilentShop(t, 5)
			stage(s, func(n int, ago time.Duration) {
				for _, id := range s.sentAgo(n, ago) {
					s.walk(id, reservation.StatusRejected)
				}
			})
			s.step(daemon.JobFencer, daemon.JobEarlyRecovery)
			s.wantTasks(reservation.TaskRejectionStorm, 0)
		})
	}
}
