package consumerwatch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/taskkind"
	"github.com/seckill/reconciler/reservation"
)

const (
	causeRejectedByClaim = "rejected_by_claim"

	// all_rejected fires for so many distinct buyers without an order in between, over more than so long.
	rejectedBuyersToFire = 100
	rejectingFor         = time.Minute

	// stillRejecting is how recent its last rejection must be for an activity to be checked at all.
	stillRejecting = 2 * time.Minute
	// rejectionsRead is how many rejections are read from each end of a run of them.
	rejectionsRead = 1000
	// mostHashesRead bounds the search for claims that name no bucket.
	mostHashesRead = 20_000
)

// A rejection is a REJECTED claim with its buyer.
type rejection struct {
	reservation.Ref
	userID string
	age    time.Duration
}

// rejectsEverybody judges an activity's rejections since its last order, newest first. It returns one for each buyer,
// or none if they are too few or too brief.
func rejectsEverybody(rejections []rejection) (byBuyer []rejection) {
	met := map[string]bool{}
	for _, r := range rejections {
		if !met[r.userID] {
			met[r.userID], byBuyer = true, append(byBuyer, r)
		}
	}
	if len(byBuyer) < rejectedBuyersToFire || rejections[len(rejections)-1].age-rejections[0].age <= rejectingFor {
		return nil
	}
	return byBuyer
}

// ReviewAllRejected opens all_rejected for each activity whose consumer rejects every buyer by a claim. The task is resolved
// by the activity's next order or its end. That the rejections stop is no evidence: the buyers may have given up.
func (d *Detector) ReviewAllRejected(ctx context.Context) error {
	evaluation, err := d.Postgres.Tasks.Evaluate(ctx, taskkind.RejectionWatch)
	if err != nil {
		return err
	}
	newest, err := d.Postgres.NewestRejections(ctx, stillRejecting)
	if err != nil || len(newest)+len(evaluation.Open()) == 0 {
		return err
	}
	registered, err := d.Scopes.Registered(ctx)
	if err != nil {
		return err
	}
	onSale := activitiesOnSale(registered, evaluation.StartedAt)

	var over []pgstore.Task
	var errs []error
	for _, t := range evaluation.Open() {
		id := scopeOf(t).ActivityID
		_, ordered, err := d.Postgres.LastOrder(ctx, id, t.FirstSeenAt)
		if errs = append(errs, err); ordered || onSale[id] == nil {
			over = append(over, t)
		}
		delete(onSale, id) // an activity has one task
	}
	firing, err := d.findAllRejected(ctx, newest, onSale)
	errs = append(errs, err)
	_, err = evaluation.Report(ctx, pgstore.Findings{Firing: firing, Covers: pgstore.Only(over...), Reason: "over: the activity has a new order, or has ended"})
	return errors.Join(append(errs, err)...)
}

// activitiesOnSale returns all buckets of each activity that has not ended.
func activitiesOnSale(registered []pgstore.RegisteredScope, now time.Time) map[string][]pgstore.RegisteredScope {
	byActivity := map[string][]pgstore.RegisteredScope{}
	for _, r := range registered {
		byActivity[r.Scope.ActivityID] = append(byActivity[r.Scope.ActivityID], r)
	}
	maps.DeleteFunc(byActivity, func(_ string, buckets []pgstore.RegisteredScope) bool {
		return !slices.ContainsFunc(buckets, func(r pgstore.RegisteredScope) bool { return !r.EndedBy(now) })
	})
	return byActivity
}

// findAllRejected checks the activities of the newest rejections.
func (d *Detector) findAllRejected(ctx context.Context, newest []pgstore.RecentClaim, onSale map[string][]pgstore.RegisteredScope) (firing []reservation.TaskReport, _ error) {
	var all []reservation.Scope
	for _, id := range slices.Sorted(maps.Keys(onSale)) {
		all = append(all, pgstore.ScopesOf(onSale[id])...)
	}
	located, err := d.readRejections(ctx, newest, all)
	errs, rejecting := []error{err}, map[reservation.Scope]bool{}
	for _, r := range located {
		rejecting[r.Scope] = true
	}
	for _, id := range activitiesOf(rejecting) {
		buyers, err := d.rejectedBuyers(ctx, id, onSale[id])
		if err != nil {
			errs = append(errs, fmt.Errorf("check the rejections of activity %s: %w", id, err))
		} else if len(buyers) > 0 {
			task := reservation.TaskReport{Kind: taskkind.TaskAllRejected, Cause: causeRejectedByClaim, Scope: buyers[0].Scope.Tag(), Count: len(buyers)}
			for _, r := range buyers {
				task.Sample = append(task.Sample, r.ID)
			}
			firing = append(firing, task)
		}
	}
	return firing, errors.Join(errs...)
}

// rejectedBuyers applies [rejectsEverybody] to an activity. A healthy one costs two short queries.
func (d *Detector) rejectedBuyers(ctx context.Context, id string, buckets []pgstore.RegisteredScope) ([]rejection, error) {
	first := slices.MinFunc(buckets, func(a, b pgstore.RegisteredScope) int { return a.StartsAt.Compare(b.StartsAt) })
	since, _, err := d.Postgres.LastOrder(ctx, id, first.StartsAt)
	if err != nil {
		return nil, err
	}
	claims, err := d.Postgres.RejectionsSince(ctx, id, since, rejectionsRead)
	if err != nil || len(claims) < rejectedBuyersToFire {
		return nil, err
	}
	scopes := pgstore.ScopesOf(buckets)
	if known, err := d.operatorKnows(ctx, id, scopes); err != nil || known {
		return nil, err
	}
	rejections, err := d.readRejections(ctx, claims, scopes)
	if err != nil || rejectsEverybody(rejections) == nil {
		return nil, err
	}
	rejections, err = d.unexplained(ctx, id, rejections)
	return rejectsEverybody(rejections), err
}

// operatorKnows reports whether the task was dismissed in any bucket of the activity, or would repeat its rejection_storm.
func (d *Detector) operatorKnows(ctx context.Context, id string, scopes []reservation.Scope) (bool, error) {
	dismissed, err := d.Postgres.Tasks.DismissedAgo(ctx, reservation.Task{Kind: taskkind.TaskAllRejected, Cause: causeRejectedByClaim}, scopes)
	if err != nil || len(dismissed) > 0 {
		return true, err
	}
	storms, err := d.Postgres.Tasks.List(ctx, pgstore.TaskFilter{States: pgstore.Unresolved, Kinds: []string{rejectionTask.Kind}, ActivityID: id, Limit: 1})
	return len(storms) > 0, err
}

// readRejections finds the claims' reservations in the buckets, since a claim names no buyer. It returns the newest first.
func (d *Detector) readRejections(ctx context.Context, claims []pgstore.RecentClaim, scopes []reservation.Scope) (found []rejection, _ error) {
	var refs []reservation.Ref
	ages := make(map[string]time.Duration, len(claims))
	for _, c := range fromBothEnds(claims) {
		ages[c.ID] = c.Age
		for _, s := range scopes {
			if len(refs) < mostHashesRead && c.MayBeIn(s) {
				refs = append(refs, reservation.Ref{Scope: s, ID: c.ID})
			}
		}
	}
	err := d.readMembers(ctx, refs, func(m reservation.Member) {
		if m.Reservation.UserID != "" {
			found = append(found, rejection{reservation.Ref{Scope: m.Scope, ID: m.ID}, m.Reservation.UserID, ages[m.ID]})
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

// unexplained drops the rejections for which a healthy shop has a reason: the buyer has an order for the SKU, or its stock
// row has run out.
func (d *Detector) unexplained(ctx context.Context, id string, rejections []rejection) ([]rejection, error) {
	buyerOf := func(r rejection) pgstore.SKUBuyer { return pgstore.SKUBuyer{SKUID: r.Scope.SKUID, UserID: r.userID} }
	buyers, versions := map[pgstore.SKUBuyer]bool{}, map[reservation.VersionID]bool{}
	for _, r := range rejections {
		buyers[buyerOf(r)], versions[r.Scope.VersionID()] = true, true
	}
	rows, err := d.Postgres.WatchedCounters(ctx, slices.Collect(maps.Keys(versions)))
	if err != nil {
		return nil, err
	}
	served, err := d.Postgres.BuyersWithOrders(ctx, id, slices.Collect(maps.Keys(buyers)))
	if err != nil {
		return nil, err
	}
	for _, b := range served {
		delete(buyers, b)
	}
	return slices.DeleteFunc(rejections, func(r rejection) bool {
		row, hasRow := rows[r.Scope.VersionID()]
		return !buyers[buyerOf(r)] || hasRow && row.Sold >= row.Total
	}), nil
}
