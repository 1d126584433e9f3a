package reconcile

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// Unregistered scopes are known only once both sides were searched.
// Until then a run is not consistent, and resolves no task.
func TestUnregisteredVersionsAreSearchedOnBothSides(t *testing.T) {
	t.Parallel()
	down := stockcount.UnregisteredReply{Err: errors.New("the node of current_version is away")}
	nine := reservation.Scope{ActivityID: "act", SKUID: "sku", Version: 9}
	found := stockcount.UnregisteredReply{Scopes: []reservation.Scope{nine}}
	for name, c := range map[string]struct {
		looks   []stockcount.UnregisteredReply
		freezes []error
		order   bool // of version 9
		want    Verdict
		finding int
	}{
		"nothing":                        {nil, nil, false, VerdictConsistent, 0},
		"Redis answers no round":         {slices.Repeat([]stockcount.UnregisteredReply{down}, 9), nil, false, VerdictIncomplete, 0},
		"Redis answers later":            {[]stockcount.UnregisteredReply{down}, nil, false, VerdictConsistent, 0},
		"seen once, then away":           {append([]stockcount.UnregisteredReply{found}, slices.Repeat([]stockcount.UnregisteredReply{down}, 9)...), nil, false, VerdictIncomplete, 0},
		"seen, away, seen again":         {[]stockcount.UnregisteredReply{found, down, found, found}, nil, false, VerdictDrift, 1},
		"first away, then seen":          {[]stockcount.UnregisteredReply{down, found, found}, nil, false, VerdictDrift, 1},
		"no orders in the first round":   {nil, []error{errGone}, true, VerdictDrift, 1},
		"no orders in any round":         {nil, slices.Repeat([]error{errGone}, 9), true, VerdictIncomplete, 0},
		"an order, and Redis is away":    {slices.Repeat([]stockcount.UnregisteredReply{down}, 9), nil, true, VerdictIncomplete, 1},
		"one side in each of two rounds": {[]stockcount.UnregisteredReply{{}, down, down}, []error{errGone}, true, VerdictIncomplete, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(1, 2, 10)
			w.looks, w.freezes = c.looks, c.freezes
			if c.order {
				w.all["stray"] = &booking{scope: nine, user: "u", ordered: true, finished: true, order: stockcount.Order{
					ReservationID: "stray", ActivityID: "act", SKUID: "sku", Version: 9, UserID: "u", Status: stockcount.OrderActive,
				}}
			}
			r, err := w.reconciler().Run(t.Context(), Options{Settle: time.Nanosecond})
			if err != nil {
				t.Fatal(err)
			}
			known := c.want != VerdictIncomplete
			if r.Verdict != c.want || r.Summary[CheckUnregisteredScope] != c.finding || r.Complete() != known || r.Disproves(CheckUnregisteredScope, nine) != known {
				t.Errorf("%s with %d findings, complete %v, disproves %v; want %s with %d: %+v",
					r.Verdict, r.Summary[CheckUnregisteredScope], r.Complete(), r.Disproves(CheckUnregisteredScope, nine), c.want, c.finding, r.Incomplete)
			}
		})
	}
}

// The node that holds current_version is down. The scopes are on other nodes, so they are still compared.
func TestAFailedSearchForUnregisteredVersionsLeavesTheCountsAlone(t *testing.T) {
	t.Parallel()
	w := newWorld(1, 2, 10)
	w.steps(200)
	w.looks = slices.Repeat([]stockcount.UnregisteredReply{{Err: errors.New("away")}}, 9)
	r, err := w.reconciler().Run(t.Context(), Options{Settle: time.Nanosecond})
	if err != nil {
		t.Fatal(err)
	}
	if len(r.Incomplete) != 1 || r.Incomplete[0].Source != SourceRedis {
		t.Errorf("incomplete %+v; want the SKU once, of Redis", r.Incomplete)
	}
	for _, row := range r.Scopes {
		if row.Verdict != VerdictConsistent || row.Postgres == nil || row.Deviation == nil {
			t.Errorf("the scope was not compared: %+v", row)
		}
	}
}
