package salereport

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// A Loss is a sale of which Redis has lost reservations. A rebuild restores only those that have an order.
type Loss struct {
	reservation.VersionID

	// Until is a time after which no lost reservation was made.
	Until time.Time
	// Reported means that a report from before the loss names every buyer who got no order.
	Reported bool
}

// Losses lists the sales of the buckets that were rebuilt, or that Redis lacks now. missing are the latter.
func (r *Reader) Losses(ctx context.Context, buckets []pgstore.RegisteredScope, missing map[reservation.VersionID]bool) (losses []Loss, _ error) {
	rebuilds, err := r.Postgres.SaleReports.Rebuilds(ctx, pgstore.ScopesOf(buckets))
	if err != nil {
		return nil, err
	}

	versions := only(versionsOf(buckets), func(v *version) bool { return missing[v.VersionID] || rebuilds[v.VersionID] != nil })
	if len(versions) == 0 {
		return nil, nil
	}

	complete, err := r.Postgres.SaleReports.Complete(ctx, idsOf(versions))

	for _, v := range versions {
		loss := Loss{VersionID: v.VersionID, Until: v.buckets[0].EndsAt, Reported: slices.Contains(complete, v.VersionID)}

		if starts := rebuilds[v.VersionID]; starts != nil {
			loss.Reported = !v.drainedAt().IsZero() && v.drainedAt().Before(starts[0])

			if last := starts[len(starts)-1]; !missing[v.VersionID] && last.Before(loss.Until) {
				loss.Until = last
			}
		}

		losses = append(losses, loss)
	}

	return losses, err
}

// UnknownBuyers is [ReleasedList].Unknown, without an export.
func (r *Reader) UnknownBuyers(ctx context.Context, activityID, skuID string) ([]texts.Text, error) {
	registered, err := r.Postgres.Registry.Scopes(ctx, pgstore.ScopeFilter{ActivityID: activityID, SKUID: skuID})
	if err != nil {
		return nil, err
	}

	return r.unknownIn(ctx, registered)
}

// unknownIn leaves out the sales that Redis lacks now, which the list names as unread.
func (r *Reader) unknownIn(ctx context.Context, buckets []pgstore.RegisteredScope) ([]texts.Text, error) {
	losses, err := r.Losses(ctx, buckets, nil)

	return LostRecords(only(losses, func(l Loss) bool { return !l.Reported })), err
}

// namedActivities is how many activities [LostRecords] names.
const namedActivities = 5

// LostRecords says what is unknown about the buyers of the sales.
func LostRecords(losses []Loss) []texts.Text {
	if len(losses) == 0 {
		return nil
	}

	var activities []string
	for _, l := range losses {
		activities = append(activities, l.ActivityID)
	}
	slices.Sort(activities)
	activities = slices.Compact(activities)

	named := strings.Join(activities[:min(len(activities), namedActivities)], ", ")
	if len(activities) > namedActivities {
		named += ", …"
	}

	return []texts.Text{texts.Say("buyers.lost", "n", len(activities), "activities", named)}
}
