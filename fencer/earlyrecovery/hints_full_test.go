package earlyrecovery_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

func TestOnlyTheUnansweredBuyersOfAFullSaleAreRejected(t *testing.T) {
	inShop(t, func(s *shop) {
		winner := s.order(s.reserve("x"))
		late := s.reserve("x")
		other := s.reserve("y")

		s.run(60)
		s.want(enqueued, late, other)

		s.full = map[string]bool{"x": true}
		s.run(2)
		s.want(ordered, winner)
		s.want(released, late)
		s.want(enqueued, other)
	})
}

func TestARejectionWaitsForWhateverStopsARelease(t *testing.T) {
	for _, obstacle := range []string{held, observing, worker.JobFencer, worker.JobCompensator, worker.JobEarlyRecovery} {
		inShop(t, func(s *shop) {
			s.full = map[string]bool{"x": true}
			s.obstacle = obstacle
			b := s.reserve("x")

			s.run(10)
			s.want(enqueued, b)

			s.obstacle = ""
			s.run(2)
			s.want(released, b)
		})
	}
}

func TestARejectionWaitsForFirstLook(t *testing.T) {
	inShop(t, func(s *shop) {
		s.policy.FirstLook = 30 * time.Second
		s.full = map[string]bool{"x": true}
		b := s.reserve("x")

		s.run(29)
		s.want(enqueued, b)

		s.run(3)
		s.want(released, b)
	})
}

func TestARejectionThatStoppedAfterItsFenceIsFinished(t *testing.T) {
	inShop(t, func(s *shop) {
		s.full = map[string]bool{"x": true}
		b := s.reserve("x")
		b.claim = &reservation.Claim{Outcome: reservation.OutcomeFenced, Reason: reservation.ReasonSaleIsFull, Version: -1, Bucket: -1}

		s.run(2)
		s.want(released, b)
	})
}

func TestABacklogIsCountedOnlyWhenItsOrdersStop(t *testing.T) {
	inShop(t, func(s *shop) {
		var queue []*buyer
		for range 20 {
			queue = append(queue, s.reserve("x"))
		}

		for _, b := range queue[:10] {
			s.order(b)
			s.run(1)
		}

		if s.counted > 0 {
			s.t.Errorf("%d counts while the consumer created orders", s.counted)
		}

		s.full = map[string]bool{"x": true}
		s.run(2)
		s.want(released, queue[10:]...)
	})
}

func TestManySKUsCostFewCounts(t *testing.T) {
	const skus = 2000

	reserveAll := func(s *shop) (buyers []*buyer) {
		for i := range skus {
			buyers = append(buyers, s.reserve(fmt.Sprint("sku", i)))
		}

		return buyers
	}

	t.Run("the consumer keeps up", func(t *testing.T) {
		inShop(t, func(s *shop) {
			for range 3 {
				buyers := reserveAll(s)
				s.run(1)

				for _, b := range buyers {
					s.order(b)
				}
			}

			s.run(3)

			if s.counted > 0 {
				s.t.Errorf("%d versions were counted", s.counted)
			}
		})
	})

	t.Run("a full sale blocks the queue", func(t *testing.T) {
		inShop(t, func(s *shop) {
			s.full = map[string]bool{"x": true}
			head := s.reserve("x")
			s.run(1)

			behind := reserveAll(s)
			s.run(2)
			s.want(released, head)

			const seconds = 70

			s.counted = 0
			s.full[behind[skus-1].Scope.SKUID] = true
			s.run(seconds)
			s.want(released, behind[skus-1])

			if s.counted > 32*seconds {
				s.t.Errorf("%d counts in %d seconds", s.counted, seconds)
			}
		})
	})
}
