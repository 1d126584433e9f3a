package client

import (
	"testing"

	"github.com/seckill/reconciler/reservation"
)

// An order outranks a claim that contradicts it: the buyer has it, whatever an operator decides later.
func TestOrdersDecideTheAnswerWhateverTheClaimSays(t *testing.T) {
	t.Parallel()
	active := reservation.Order{OrderID: "active", Active: true, StatusKnown: true}
	cancelled := reservation.Order{OrderID: "cancelled", StatusKnown: true}
	unmapped := reservation.Order{OrderID: "unmapped"}
	claims := []*reservation.Claim{
		nil, {Outcome: reservation.OutcomeOrder}, {Outcome: reservation.OutcomeFenced}, {Outcome: reservation.OutcomeRejected},
	}
	for _, c := range []struct {
		orders  []reservation.Order
		want    rank
		orderID string
	}{
		{[]reservation.Order{active}, rankOrdered, "active"},
		{[]reservation.Order{cancelled, active}, rankOrdered, "active"},
		{[]reservation.Order{unmapped, active}, rankOrdered, "active"},
		{[]reservation.Order{cancelled}, rankCancelled, "cancelled"},
		{[]reservation.Order{unmapped}, rankOrdered, "unmapped"},
		{[]reservation.Order{cancelled, unmapped}, rankOrdered, "unmapped"},
	} {
		for _, claim := range claims {
			s := newSearch(Query{UserID: "ann", RequestID: "q"}, skuVersions{all: []Sale{{Buckets: 1}}})
			s.apply(map[string]reservation.Record{s.places[0].id: {Claim: claim, Orders: c.orders}})
			if best := s.best(); best.rank() != c.want || best.found.OrderID != c.orderID {
				t.Errorf("orders %+v, claim %+v: %+v, %v", c.orders, claim, best.found, best.err)
			}
		}
	}
}

func TestAFreshRejectionIsAnnouncedOnlyOnceRedisHasIt(t *testing.T) {
	t.Parallel()

	for _, c := range []struct{ inRedis, whileFresh, later State }{
		{"", StateQueued, StateReleasing},
		{"SOLD_OUT", StateQueued, StateReleasing},
		{StateQueued, StateQueued, StateReleasing},
		{StateReleasing, StateReleasing, StateReleasing},
	} {
		for fresh, want := range map[bool]State{true: c.whileFresh, false: c.later} {
			s := newSearch(Query{ReservationID: "r"}, skuVersions{all: []Sale{{Buckets: 2}}})
			if c.inRedis != "" {
				s.places[1].found = Found{State: c.inRedis}
				s.places[1].err = nil
			}

			s.apply(map[string]reservation.Record{"r": {Claim: &reservation.Claim{Outcome: reservation.OutcomeRejected, FreshRejection: fresh}}})

			if got := s.best().found.State; got != want {
				t.Errorf("%q in Redis, fresh %t: %s, want %s", c.inRedis, fresh, got, want)
			}
		}
	}
}
