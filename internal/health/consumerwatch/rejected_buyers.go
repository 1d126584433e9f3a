package consumerwatch

import (
	"cmp"
	"context"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// This file finds the buyers for the task all_rejected, whose consumer answers every message with a REJECTED claim.
// Rejections that exist only in Redis belong to rejection_storm instead, in rejections.go.
//
// The cheap steps come first: count the claims since the last order, read their buyers from Redis, and then drop the
// rejections that a healthy shop would also make (expected_rejections.go). The threshold must be met after each step.

const (
	// all_rejected fires once rejectedBuyersToFire distinct buyers are rejected in one run, which began rejectingFor ago.
	// A run is the rejections of a SKU or an activity since its last order.
	rejectedBuyersToFire = 20
	rejectingFor         = 10 * time.Second

	// rejectionsRead is how many rejections are read from each end of a run of them.
	rejectionsRead = 1000
	// maxHashesRead bounds each search for the reservations of claims.
	maxHashesRead = 20_000
)

// A rejection is a REJECTED claim with its buyer.
type rejection struct {
	reservation.Ref
	userID string
	age    time.Duration
	reason string // the shop's; empty if it gave none
}

// A run is the first rejection of each buyer since the last order, newest first.
type run []rejection

func (r run) lasted() time.Duration { return lastedSince(r[len(r)-1].age, r[0].age) }

// lastedSince is the time from the oldest claim until now, or until the newest if the clock has gone back since.
func lastedSince(oldestAge, newestAge time.Duration) time.Duration {
	return oldestAge - min(newestAge, 0)
}

// rejectsEverybody judges the rejections of an activity or a SKU since its last order, newest first. It returns nil if they
// are too few or too recent. So 20 buyers fire the task 10 seconds after the first of them, and 500 rejections of 5 buyers never do.
func rejectsEverybody(rejections []rejection) (byBuyer run) {
	seen := map[string]bool{}
	for _, r := range slices.Backward(rejections) {
		if !seen[r.userID] {
			seen[r.userID] = true
			byBuyer = append(byBuyer, r)
		}
	}

	slices.Reverse(byBuyer)

	if len(byBuyer) < rejectedBuyersToFire || byBuyer.lasted() < rejectingFor {
		return nil
	}

	return byBuyer
}

// rejectedInActivity applies [rejectsEverybody] to the whole activity. A healthy one costs two short queries.
func (r *rejectionReview) rejectedInActivity(ctx context.Context, since time.Time) (run, error) {
	since, _, err := r.Postgres.LastOrder(ctx, r.id, since)
	if err != nil {
		return nil, err
	}

	claims, err := r.Postgres.RejectionsSince(ctx, r.id, since, rejectionsRead)
	if err != nil || !mayFire(claims) {
		return nil, err
	}

	var search claimSearch

	search.add(claims, bucketsOf(r.onSale))

	rejections, err := r.unexplainedOf(ctx, &search)

	return rejectsEverybody(rejections), err
}

// rejectedInSKUs applies [rejectsEverybody] to each of the SKUs. They share every query.
func (r *rejectionReview) rejectedInSKUs(ctx context.Context, skus []string, since time.Time) ([]run, error) {
	runs, err := r.runsSinceOrder(ctx, skus, since)
	if err != nil {
		return nil, err
	}

	// A search stops at maxHashesRead. Shuffling gives every SKU a chance to be read in some pass.
	rand.Shuffle(len(skus), func(i, j int) { skus[i], skus[j] = skus[j], skus[i] })

	var search claimSearch

	for _, sku := range skus {
		if mayFire(runs[sku]) {
			search.add(runs[sku], pgstore.ScopesOf(r.onSale[sku]))
		}
	}

	rejections, err := r.unexplainedOf(ctx, &search)

	bySKU := rejectionsBySKU(rejections)

	var firing []run

	for _, sku := range slices.Sorted(maps.Keys(bySKU)) {
		if buyers := rejectsEverybody(bySKU[sku]); buyers != nil {
			firing = append(firing, buyers)
		}
	}

	return firing, err
}

// runsSinceOrder returns the claims that may be each SKU's rejections since its last order, newest first. It leaves out the
// SKUs that have too few rejections in all, which spares most sales the search for their orders.
//
// A claim need not name its SKU. Such claims are read once, under [pgstore.NoSKU], from the earliest start that any SKU needs.
// Each SKU that is known to have some then gets those since its own start. Redis later shows which of them are really its own.
func (r *rejectionReview) runsSinceOrder(ctx context.Context, skus []string, since time.Time) (map[string][]pgstore.RecentClaim, error) {
	counts, err := r.Postgres.CountRejections(ctx, r.id, since)

	skus = slices.DeleteFunc(slices.Clone(skus), func(sku string) bool {
		return counts[sku].Claims+counts[pgstore.NoSKU].Claims < rejectedBuyersToFire
	})
	if err != nil || len(skus) == 0 {
		return nil, err
	}

	orders, err := r.Postgres.LastOrders(ctx, r.id, rejectingSince(counts, skus))
	if err != nil {
		return nil, err
	}

	starts := map[string]time.Time{}

	for _, sku := range skus {
		// An order of an unknown SKU may be this one's.
		starts[sku] = slices.MaxFunc([]time.Time{orders.SearchedTo, orders.Last[sku], orders.Last[pgstore.NoSKU]}, time.Time.Compare)

		if earliest, known := starts[pgstore.NoSKU]; r.unnamed[sku] && (!known || starts[sku].Before(earliest)) {
			starts[pgstore.NoSKU] = starts[sku]
		}
	}

	runs, err := r.Postgres.RejectionsOfSKUs(ctx, r.id, starts, rejectionsRead)

	for _, sku := range skus {
		if !r.unnamed[sku] {
			continue
		}

		// The claims' ages were taken a moment after r.now, so comparing them would drop the oldest one.
		age := time.Duration(math.MaxInt64)
		if starts[sku].After(starts[pgstore.NoSKU]) {
			age = r.now.Sub(starts[sku])
		}

		runs[sku] = withYounger(runs[sku], runs[pgstore.NoSKU], age)
	}

	return runs, err
}

// rejectingSince returns when each SKU's rejections may have begun. An earlier order cannot change the verdict.
func rejectingSince(counts map[string]pgstore.RejectionCount, skus []string) map[string]time.Time {
	unnamed := counts[pgstore.NoSKU]
	since := map[string]time.Time{}

	for _, sku := range skus {
		own := counts[sku]
		since[sku] = own.Since

		if own.Claims == 0 || (unnamed.Claims > 0 && unnamed.Since.Before(own.Since)) {
			since[sku] = unnamed.Since
		}
	}

	return since
}

// withYounger adds those of the other claims that are younger than age, and returns the newest first.
func withYounger(claims, others []pgstore.RecentClaim, age time.Duration) []pgstore.RecentClaim {
	for _, c := range others {
		if c.Age < age {
			claims = append(claims, c)
		}
	}

	slices.SortFunc(claims, func(a, b pgstore.RecentClaim) int { return cmp.Compare(a.Age, b.Age) })

	return claims
}

// mayFire reports whether claims, newest first, are enough to ask Redis for their buyers.
func mayFire(claims []pgstore.RecentClaim) bool {
	return len(claims) >= rejectedBuyersToFire && lastedSince(claims[len(claims)-1].Age, claims[0].Age) >= rejectingFor
}

func rejectionsBySKU(rejections []rejection) map[string][]rejection {
	grouped := map[string][]rejection{}
	for _, r := range rejections {
		grouped[r.Scope.SKUID] = append(grouped[r.Scope.SKUID], r)
	}

	return grouped
}

// A claimSearch lists where the reservations of claims may be, since a claim names no buyer.
type claimSearch struct {
	refs   []reservation.Ref
	claims map[string]pgstore.RecentClaim
}

// add looks for the claims in the buckets that fit them, up to [maxHashesRead] in all.
func (s *claimSearch) add(claims []pgstore.RecentClaim, scopes []reservation.Scope) {
	if s.claims == nil {
		s.claims = map[string]pgstore.RecentClaim{}
	}

	for _, c := range fromBothEnds(claims) {
		s.claims[c.ID] = c

		for _, scope := range scopes {
			if len(s.refs) < maxHashesRead && c.MayBeIn(scope) {
				s.refs = append(s.refs, reservation.Ref{Scope: scope, ID: c.ID})
			}
		}
	}
}

// readRejections returns the rejections that the search finds in Redis, newest first.
func (d *Detector) readRejections(ctx context.Context, search *claimSearch) ([]rejection, error) {
	var found []rejection

	err := d.readMembers(ctx, search.refs, func(m reservation.Member) {
		if m.Reservation.UserID != "" {
			found = append(found, rejection{Scope: m.Scope, ID: m.ID, userID: m.Reservation.UserID, age: search.claims[m.ID].Age})
		}
	})

	slices.SortStableFunc(found, func(a, b rejection) int { return cmp.Compare(a.age, b.age) })

	return found, err
}

// fromBothEnds alternates between the newest and the oldest claims, so that any prefix spans their whole period.
func fromBothEnds(claims []pgstore.RecentClaim) []pgstore.RecentClaim {
	alternating := make([]pgstore.RecentClaim, len(claims))
	for i := range claims {
		alternating[i] = claims[i/2]
		if i%2 == 1 {
			alternating[i] = claims[len(claims)-1-i/2]
		}
	}
	return alternating
}
