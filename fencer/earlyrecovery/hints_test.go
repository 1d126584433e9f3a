package earlyrecovery_test

import (
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

const (
	enqueued = reservation.StatusEnqueued
	released = reservation.StatusReleased
	ordered  = reservation.StatusOrderCreated
)

func TestAnAnswerShowsASecondAfterItsCommit(t *testing.T) {
	for _, backlog := range []int{0, 5000} {
		for _, openFor := range []int{0, 1, 7, 28} {
			inShop(t, func(s *shop) {
				s.stall(backlog)

				winner := s.reserve("x")
				loser := s.reserve("x")
				insertedAt := time.Now()
				end := s.begin()

				for range openFor { // later claims commit first
					s.order(s.reserve("x"))
					s.run(1)
				}

				s.want(enqueued, winner, loser)
				s.commit(winner, reservation.OutcomeOrder, insertedAt)
				s.commit(loser, reservation.OutcomeRejected, insertedAt)
				end()
				s.run(1)
				s.want(ordered, winner)
				s.want(released, loser)
			})
		}
	}
}

func TestAClaimIsCountedOnlyWhileATransactionOfItsTimeIsOpen(t *testing.T) {
	const (
		seconds   = 60
		perSecond = 20
	)

	for _, openFor := range []int{0, 1, 5} {
		inShop(t, func(s *shop) {
			var ends []func()

			for second := range seconds {
				ends = append(ends, s.begin())
				if second >= openFor {
					ends[second-openFor]()
				}

				for range perSecond {
					s.order(s.reserve("x"))
				}

				s.run(1)
			}

			if each := s.load.claims / (seconds * perSecond); each > openFor+4 {
				t.Errorf("with transactions of %d s, each claim was counted %d times", openFor, each)
			}
		})
	}
}

func TestAnAnswerWaitsForFirstLookAndNoLonger(t *testing.T) {
	for _, seconds := range []int{2, 10, 29, 30, 31, 120} {
		inShop(t, func(s *shop) {
			s.policy.FirstLook = time.Duration(seconds) * time.Second
			winner := s.order(s.reserve("x"))
			loser := s.refuse(s.reserve("x"))

			s.run(seconds - 1)
			s.want(enqueued, winner, loser)

			s.run(2)
			s.want(ordered, winner)
			s.want(released, loser)

			if s.load.records > 4 {
				s.t.Errorf("first_look %d s: %d claims were read; want each of the two twice", seconds, s.load.records)
			}
		})
	}
}

func TestAnAbsentMessageWaitsForFirstLookAndAFifthOfSettle(t *testing.T) {
	for _, firstLook := range []time.Duration{time.Millisecond, 5 * time.Second, 25 * time.Second} {
		for _, settle := range []time.Duration{time.Second, 9 * time.Second, 10 * time.Second, time.Minute, 5 * time.Minute} {
			inShop(t, func(s *shop) {
				s.policy.FirstLook = firstLook
				s.policy.Settle = settle
				b := s.reserve("x")
				b.message.State = reservation.MessageAbsent
				s.run(70)

				want := max(firstLook, settle/5)
				if after := b.resentAfter; len(after) == 0 || after[0] < want || after[0] > want+2*time.Second {
					s.t.Errorf("first_look %s, settle %s: resent after %v, want %s", firstLook, settle, after, want)
				}
			})
		}
	}
}

func TestAReservationWithAShorterLifetimeIsFound(t *testing.T) {
	inShop(t, func(s *shop) {
		s.stall(2500)
		s.reserve("x")
		s.run(1)

		s.ttl = time.Minute
		b := s.refuse(s.reserve("x"))
		s.run(3)
		s.want(released, b)
	})
}

func TestExpiredReservationsAreLeftToTheFencer(t *testing.T) {
	inShop(t, func(s *shop) {
		s.ttl = time.Millisecond
		b := s.refuse(s.reserve("x"))

		for range 10_000 {
			s.reserve("x")
		}

		s.run(20)
		s.want(enqueued, b)

		if s.load.hashes > 1000 || s.load.records+s.load.searched > 0 {
			s.t.Errorf("they have cost %+v", s.load)
		}
	})
}

func TestAHintAloneChangesNothing(t *testing.T) {
	inShop(t, func(s *shop) {
		b := s.refuse(s.reserve("x"))
		s.postgresErr = errDown
		s.run(2)
		s.want(enqueued, b)

		s.postgresErr = nil
		s.run(1)
		s.want(released, b)
	})
}

func TestAnAnswerDoesNotWaitForAGatewayThatHasDied(t *testing.T) {
	inShop(t, func(s *shop) {
		b := s.refuse(s.reserve("x"))
		b.Reservation.Status = reservation.StatusReserved
		s.run(2)
		s.want(released, b)
	})
}

func TestRepeatedRefusalsSlowASKUDownUntilItsNextOrder(t *testing.T) {
	inShop(t, func(s *shop) {
		first := s.refuse(s.reserve("x"))
		beforeTheRelease := s.reserve("x")
		s.run(1)
		s.refuse(beforeTheRelease)

		repeater := s.refuse(s.reserve("x"))
		repeater.earlierOrder = true
		s.run(1)
		s.want(released, first, beforeTheRelease, repeater)

		for range 2 {
			next := s.refuse(s.reserve("x"))
			ofAnotherSKU := s.refuse(s.reserve("y"))
			s.order(s.reserve("y"))
			s.run(20)
			s.want(enqueued, next)
			s.want(released, ofAnotherSKU)

			s.order(s.reserve("x"))
			s.run(1)
			s.want(released, next)
		}
	})
}

func TestASKUSlowsDownOnlyOnceAllNextBuyersAreRefused(t *testing.T) {
	for _, c := range []struct {
		released, refused, waiting int
		want                       reservation.Status
	}{
		{10, 1, 9, released},
		{10, 9, 1, released},
		{10, 10, 0, enqueued},
		{10, 3, 0, enqueued},   // few buyers are left
		{10, 10, 50, enqueued}, // stock is plentiful, so somebody always waits
	} {
		inShop(t, func(s *shop) {
			for range c.released {
				s.refuse(s.reserve("x"))
			}

			s.run(1)

			var next []*buyer
			for range c.refused {
				next = append(next, s.refuse(s.reserve("x")))
			}

			for range c.waiting {
				s.reserve("x")
			}

			s.run(2)
			s.t.Logf("%+v", c)
			s.want(c.want, next...)
		})
	}
}

func TestABuyerWhoIsRefusedAgainDoesNotSlowASKUDown(t *testing.T) {
	inShop(t, func(s *shop) {
		ann := s.refuse(s.reserve("x"))
		s.run(1)

		for range 5 {
			click := s.refuse(s.reserve("x"))
			click.Reservation.UserID = ann.ID
			s.run(1)
			s.want(released, click)
		}

		bob := s.refuse(s.reserve("x"))
		s.run(5)
		s.want(enqueued, bob)
	})
}

func TestAPreventedAttemptDoesNotDelayTheNext(t *testing.T) {
	for _, obstacle := range []string{held, observing, worker.JobEarlyRecovery, worker.JobFencer, worker.JobCompensator} {
		for seconds := 1; seconds < 28; seconds += 4 {
			inShop(t, func(s *shop) {
				s.obstacle = obstacle
				winner := s.order(s.reserve("x"))
				loser := s.refuse(s.reserve("x"))
				lost := s.reserve("x")
				lost.message.State = reservation.MessageAbsent

				s.run(seconds)
				s.want(enqueued, loser)

				s.obstacle = ""
				s.run(1)
				s.want(ordered, winner)
				s.want(released, loser)

				if len(lost.resentAfter) == 0 {
					s.t.Errorf("%s for %d s: resent after %v", obstacle, seconds, lost.resentAfter)
				}
			})
		}
	}
}

func TestAMessageThatItsGatewayMarksLateIsResentOnTime(t *testing.T) {
	inShop(t, func(s *shop) {
		b := s.reserve("x")
		b.Reservation.Status = reservation.StatusReserved
		b.message.State = reservation.MessageAbsent
		s.run(1)

		b.Reservation.Status = enqueued
		b.Reservation.UpdatedAtMS = time.Now().UnixMilli()
		s.run(2)

		if len(b.resentAfter) != 1 {
			s.t.Errorf("resent after %v", b.resentAfter)
		}
	})
}

func TestRefusalsAmongOrdersStayFast(t *testing.T) {
	inShop(t, func(s *shop) {
		for range 10 {
			b := s.refuse(s.reserve("x"))
			s.order(s.reserve("x"))
			s.run(1)
			s.want(released, b)
		}
	})
}

func TestOnlyAnAbsentMessageIsResentWithDoublingWaits(t *testing.T) {
	const settle = 2 * time.Second

	for _, count := range []int{1, 900} {
		for message, want := range map[reservation.MessageEvidence]int{
			{State: reservation.MessageAbsent}:                                           3,
			{State: reservation.MessageAbsent, Probing: reservation.ProbeNeeded}:         3,
			{State: reservation.MessagePending}:                                          0,
			{State: reservation.MessageUnknown, Cause: "broker_missing"}:                 0,
			{State: reservation.MessageUnknown, Cause: reservation.CauseRetentionPassed}: 0,
		} {
			inShop(t, func(s *shop) {
				for range count {
					s.reserve("x").message = message
				}

				s.run(60)

				for _, b := range s.buyers {
					s.want(enqueued, b)

					if len(b.resentAfter) != want {
						s.t.Fatalf("one of %d messages that are %+v was resent after %v", count, message, b.resentAfter)
					}

					var last time.Duration

					for i, after := range b.resentAfter {
						if wait := after - last; wait < settle<<i-time.Millisecond || wait > settle<<i+time.Second {
							s.t.Fatalf("one of %d messages was resent after %v", count, b.resentAfter)
						}

						last = after
					}
				}
			})
		}
	}
}

func TestAfterAnOutageItResendsOnlyWhatTheWalkCannot(t *testing.T) {
	for probing, want := range map[reservation.Probing]int{reservation.NoProbe: 0, reservation.ProbeNeeded: 1} {
		inShop(t, func(s *shop) {
			b := s.reserve("x")
			b.message = reservation.MessageEvidence{State: reservation.MessageUnknown, Cause: "broker_missing"}
			s.run(40)

			b.message = reservation.MessageEvidence{State: reservation.MessageAbsent, Probing: probing}
			s.run(31)

			if len(b.resentAfter) != want {
				s.t.Errorf("probing %d: resent after %v, want %d sends", probing, b.resentAfter, want)
			}
		})
	}
}

func TestAMessageLostInABacklogIsResentWhenTheConsumerGetsThere(t *testing.T) {
	inShop(t, func(s *shop) {
		ahead := s.stall(500)
		lost := s.reserve("x")
		lost.message.State = reservation.MessageAbsent
		s.run(2)

		behind := s.stall(500)
		s.group = worker.Group{Lag: 1000, OldestMS: ahead[0].Reservation.ReservedAtMS}
		s.run(18)

		for _, b := range ahead {
			s.order(b)
		}

		s.group = worker.Group{Lag: 500, OldestMS: behind[0].Reservation.ReservedAtMS}
		s.run(1)

		if len(lost.resentAfter) != 1 || s.load.searched != 1 {
			s.t.Errorf("resent after %v, with searches for %d messages; want one of each", lost.resentAfter, s.load.searched)
		}
	})
}

func TestALostMessageDoesNotWaitForTheOffsetsOnceLaterBuyersHaveAnswers(t *testing.T) {
	for _, backlog := range []int{300, 5000} {
		for _, answer := range []func(*shop, *buyer) *buyer{(*shop).order, (*shop).refuse} {
			inShop(t, func(s *shop) {
				s.group = worker.Group{Lag: int64(backlog), OldestMS: time.Now().UnixMilli()}
				lost := s.reserve("x")
				lost.message.State = reservation.MessageAbsent
				answer(s, s.reserve("x"))

				for range backlog {
					s.reserve("x")
				}

				s.run(2)

				if len(lost.resentAfter) != 1 || s.load.searched != 1 {
					s.t.Errorf("before %d others: resent after %v, with searches for %d messages; want one of each", backlog, lost.resentAfter, s.load.searched)
				}
			})
		}
	}
}

func TestTheBacklogOfOneQueueOrSKUIsNotSearched(t *testing.T) {
	for answeredSKU, backlog := range map[string]int{"x": 2000, "y": 500} {
		inShop(t, func(s *shop) {
			s.group = worker.Group{Lag: int64(backlog), OldestMS: time.Now().UnixMilli()}
			for range backlog {
				s.reserve("x")
			}

			for range 10 {
				s.order(s.reserve(answeredSKU))
				s.run(1)
			}

			if s.load.searched > 0 {
				s.t.Errorf("orders of %s have caused searches for %d of %d queued messages", answeredSKU, s.load.searched, backlog)
			}
		})
	}
}

func TestALostMessageIsResentWithinHalfASecondOfItsTime(t *testing.T) {
	inShop(t, func(s *shop) {
		for range 10 {
			s.reserve("x").message.State = reservation.MessageAbsent
			time.Sleep(99 * time.Millisecond)
		}

		for range 3 {
			s.hints.Release(s.t.Context())
			listed := s.load.ids

			for next := time.Now().Add(time.Second); time.Now().Before(next); time.Sleep(s.hints.ResendEvery()) {
				s.hints.Resend(s.t.Context())
			}

			if s.load.ids != listed {
				s.t.Error("the resends have listed the reservations again")
			}
		}

		for _, b := range s.buyers {
			if after := b.resentAfter; len(after) != 1 || after[0] < 2*time.Second || after[0] > 2500*time.Millisecond {
				s.t.Errorf("%s was resent after %v, want once, after 2 to 2.5 s", b.ID, after)
			}
		}
	})
}

// The walk reads each of these reservations, and the offsets, about three times a minute.
func TestAStalledConsumerCostsLittle(t *testing.T) {
	const backlog = 20_000

	inShop(t, func(s *shop) {
		s.stall(backlog)
		s.run(60)

		if l := s.load; l.hashes+l.records+l.searched > 0 || l.offsets > 1 || l.ids > backlog+60*1000 {
			s.t.Errorf("a minute has cost %+v; want the ids once and 1,000 a second, and one reading of the offsets", l)
		}
	})
}
