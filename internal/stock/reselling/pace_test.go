package reselling

import (
	"strconv"
	"testing"
	"time"

	"github.com/seckill/reconciler/reservation"
)

func TestOnlyLastingSearchesDelayReselling(t *testing.T) {
	t.Parallel()
	now, until := time.Now(), time.Time{}
	if until = restUntil(until, now, 30*time.Second); until.After(now) {
		t.Errorf("one search of half a minute is followed by a rest of %s", until.Sub(now))
	}
	began, searched := now, time.Duration(0)
	for ; now.Sub(began) < time.Hour; now = now.Add(5 * time.Second) {
		if !now.Before(until) {
			until, searched = restUntil(until, now, 2*time.Second), searched+2*time.Second
		}
	}
	if searched < 5*time.Minute || searched > 6*time.Minute+10*time.Second {
		t.Errorf("it has searched for %s in an hour, want a tenth", searched)
	}
}

func TestSettledOrdersAreRereadAPageAtATime(t *testing.T) {
	t.Parallel()
	var scope reservation.Scope
	var refs []reservation.Ref
	settled := settledOrders{readAt: map[string]time.Time{}}
	for i := range 3 * pageSize {
		refs = append(refs, reservation.Ref{ID: strconv.Itoa(i)})
		settled.readAt[strconv.Itoa(i)] = time.Now().Add(-rereadAfter - time.Duration(i)*time.Second)
	}
	s := &sweep{Reseller: &Reseller{settled: map[reservation.Scope]settledOrders{scope: settled}}, stillSettled: map[reservation.Scope]settledOrders{}}
	open := s.unsettled(scope, 0, append(refs, reservation.Ref{ID: "new"}))
	if len(open) != pageSize+1 || open[0].ID != "new" || open[1] != refs[len(refs)-1] || len(s.stillSettled[scope].readAt) != 2*pageSize {
		t.Errorf("it reads %d, first %v", len(open), open[:2])
	}
}
