package allocator

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// lostOrders lets an [Allocator] find the orders that a failover has left without a unit, before a reconciliation does. Until
// then each of their units would be sold, refused and released every second, which soon halts the releases.
//
// The signs are a buyer who is refused because the sale is full, and a unit that comes free while the shop is sold out.
// Neither happens in a healthy sale. The zero value is ready, and only remembers when it has looked.
type lostOrders struct {
	mu       sync.Mutex
	asked    time.Time
	searched map[reservation.VersionID]time.Time

	restUntil time.Time // of the searches in full sales
}

const (
	askEvery    = time.Second      // the shop's counters, so that a backlog of releases is not slowed
	searchEvery = 30 * time.Second // the orders of one version
	// mostSearched is the largest version that is searched while releases wait. Larger ones are left to the
	// reconciliation, and their limit on releases is high.
	mostSearched = 50_000
	searchPage   = 1000
	// restPerSearch times its duration follows a search in a full sale. So they delay releases by a tenth at most.
	restPerSearch = 9
)

func (l *lostOrders) mayAsk() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.asked) < askEvery {
		return false
	}
	l.asked = time.Now()
	return true
}

func (l *lostOrders) maySearch(v reservation.VersionID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.searched, func(_ reservation.VersionID, at time.Time) bool { return time.Since(at) >= searchEvery })
	if _, recently := l.searched[v]; recently {
		return false
	}
	if l.searched == nil {
		l.searched = map[reservation.VersionID]time.Time{}
	}
	l.searched[v] = time.Now()
	return true
}

func (l *lostOrders) rests() bool {
	l.mu.Lock()
	defer l.mu.Unlock()

	return time.Now().Before(l.restUntil)
}

func (l *lostOrders) restAfter(began time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.restUntil = time.Now().Add(min(restPerSearch*time.Since(began), searchEvery))
}

// serveFull finds the orders that lack a unit in versions that have refused a buyer for their quota, and gives them the
// units that are still on sale. A reconciliation follows such a refusal, and reports whatever fails here.
func (al *Allocator) serveFull(ctx context.Context, versions []reservation.VersionID) {
	if al.lost == nil || len(versions) == 0 || al.lost.rests() {
		return
	}
	defer al.lost.restAfter(time.Now())

	stocks, _ := al.postgres.Stocks(ctx, versions)
	for v, stock := range stocks {
		if stock.Quota <= mostSearched {
			_ = al.noteLacking(ctx, v)
		}
	}

	_, _ = al.Serve(ctx, versions)
}

// noteLostOrders is only a head start on the reconciliation, which meets and reports whatever fails here.
func (al *Allocator) noteLostOrders(ctx context.Context, versions []reservation.VersionID) {
	if al.lost == nil || len(versions) == 0 || !al.lost.mayAsk() {
		return
	}

	stocks, _ := al.postgres.Stocks(ctx, versions)
	for v, stock := range stocks {
		soldOut := stock.HasRow && stock.Row.Unsold() <= 0
		if soldOut && stock.Quota <= mostSearched && al.lost.maySearch(v) {
			_ = al.noteLacking(ctx, v)
		}
	}
}

// noteLacking notes the active orders without a reservation, in the buckets that lack a unit for each of them. Where
// fewer are lacking, Redis has evicted reservations and kept their units, and the reconciliation sorts that out.
func (al *Allocator) noteLacking(ctx context.Context, v reservation.VersionID) error {
	r, err := al.Read(ctx, al.Counter(), v, nil)
	if err != nil || len(r.Short) == 0 {
		return err
	}
	lost, err := al.searchOrders(ctx, v, int64(len(r.Buckets)))
	if err != nil {
		return err
	}
	found := map[int64]int64{}
	for _, ref := range lost {
		found[ref.Scope.Bucket]++
	}
	return al.Note(ctx, slices.DeleteFunc(lost, func(ref reservation.Ref) bool {
		return found[ref.Scope.Bucket] > r.Buckets[ref.Scope.Bucket].LackingAtMost
	}))
}

// searchOrders finds the version's active orders that have no reservation.
func (al *Allocator) searchOrders(ctx context.Context, v reservation.VersionID, buckets int64) (lost []reservation.Ref, _ error) {
	for read, after := 0, ""; read < 2*mostSearched; read += searchPage { // the SKU's other orders come with them
		ids, err := al.postgres.OrderPage(ctx, v.ActivityID, v.SKUID, after, searchPage)
		if err != nil || len(ids) == 0 {
			return lost, err
		}
		records, err := al.postgres.Records(ctx, ids)
		if err != nil {
			return nil, err
		}
		var suspects []reservation.Ref
		for id, record := range records {
			if len(record.Orders) == 0 || reservation.ValidateID(id) != nil {
				continue
			}
			bucket := record.Orders[0].Bucket
			if bucket < 0 {
				bucket = reservation.BucketOf(v.ActivityID, v.SKUID, record.Orders[0].UserID, buckets)
			}
			if scope := v.Scope(bucket); bucket < buckets && restorableHere(scope, record) {
				suspects = append(suspects, reservation.Ref{Scope: scope, ID: id})
			}
		}
		if suspects, err = al.withoutHash(ctx, suspects); err != nil {
			return nil, err
		}
		lost, after = append(lost, suspects...), ids[len(ids)-1]
	}
	return lost, nil
}
