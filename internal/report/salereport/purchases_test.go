package salereport_test

import (
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/report/salereport"
	"github.com/seckill/reconciler/reservation"
)

func TestAStoryTellsOfAnOrderThatIsGone(t *testing.T) {
	ordered := &reservation.Claim{Outcome: reservation.OutcomeOrder}

	for name, c := range map[string]struct {
		member reservation.Member
		claim  *reservation.Claim
		gone   bool
	}{
		"lost in a failover": {reservation.Member{Reservation: reservation.Reservation{Status: reservation.StatusOrderCreated}}, nil, true},
		"deleted":            {reservation.Member{Reservation: reservation.Reservation{Status: reservation.StatusEnqueued}}, ordered, true},
		"only a claim":       {reservation.Member{Missing: true}, ordered, true},
		"still queued":       {reservation.Member{Reservation: reservation.Reservation{Status: reservation.StatusEnqueued}}, nil, false},
		"no record":          {reservation.Member{Missing: true}, nil, false},
	} {
		story := salereport.PurchaseOf(c.member, reservation.Record{Claim: c.claim}).Story(time.UTC).EN

		if strings.Contains(story, "no longer shows") != c.gone {
			t.Errorf("%s: %q", name, story)
		}
	}
}

func TestAStoryExplainsTheTimeOfARestoredReservation(t *testing.T) {
	created := time.Now().Add(-time.Minute)
	record := reservation.Record{Orders: []reservation.Order{{OrderID: "5", Active: true, StatusKnown: true, CreatedAt: created}}}

	for name, c := range map[string]struct {
		member             reservation.Member
		unknown, explained bool
	}{
		"restored": {reservation.Member{Reservation: reservation.Reservation{ReservedAtMS: created.UnixMilli()}}, true, true},
		"original": {reservation.Member{Reservation: reservation.Reservation{ReservedAtMS: created.UnixMilli() - 40}}, false, false},
		"returned": {reservation.Member{Missing: true}, true, false},
	} {
		story := salereport.PurchaseOf(c.member, record).Story(time.UTC).EN

		if strings.Contains(story, `"queued" at an unknown time`) != c.unknown || strings.Contains(story, "shows the order's time") != c.explained {
			t.Errorf("%s: %q", name, story)
		}
	}
}
