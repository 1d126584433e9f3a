package purge

import (
	"context"
	"fmt"
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore"
)

// Brokers hold the messages that could be delivered once more.
type Brokers interface {
	// OldestMessage is the age of the oldest of them. It fails unless every
	// broker answers.
	OldestMessage(ctx context.Context) (time.Duration, error)
}

// copyMargin is how much older than every message a claim must be. A message
// that the fence refuses is retried, so its last copy is younger than its claim:
// by five hours with RocketMQ's default delays.
const copyMargin = 24 * time.Hour

// planClaims counts the claims that are older than the policy says and than every
// message. Keep of the result is the longer of the two. The brokers are asked only
// if the policy alone would let a claim go.
func planClaims(ctx context.Context, store *pgstore.Store, brokers Brokers, batch int, a Amount) (Amount, error) {
	byPolicy, err := store.PlanPurge(ctx, a.Kind, a.Keep, batch)
	if err != nil || byPolicy.Count == 0 {
		return a, err
	}
	oldest, err := brokers.OldestMessage(ctx)
	if err != nil {
		a.Skipped, a.KeptBack = "a broker could not be asked", byPolicy.Count
		a.Warning = fmt.Sprintf("%d old claims are kept, and go on taking up space, until every broker says how old its messages are: "+
			"without its claim, a replayed message makes an order of a unit that was given back. "+
			"Give purge the rocketmq settings, and see `reconciler doctor`: %v", a.KeptBack, err)
		return a, ctx.Err()
	}
	if oldest == 0 || oldest+copyMargin <= a.Keep {
		a.Purgeable = byPolicy
		return a, nil
	}
	a.Keep, a.Note = (oldest + copyMargin).Round(time.Hour), "kept longer: a broker still holds messages that old"
	a.Purgeable, err = store.PlanPurge(ctx, a.Kind, a.Keep, batch)
	return a, err
}

// purgeClaims deletes what [planClaims] finds.
func purgeClaims(ctx context.Context, store *pgstore.Store, brokers Brokers, batch int, a Amount) (Amount, error) {
	a, err := planClaims(ctx, store, brokers, batch, a)
	planned := a.Count
	a.Purgeable = pgstore.Purgeable{}
	if err == nil && planned > 0 {
		a.Count, err = purgeRows(ctx, store, batch, a)
	}
	return a, err
}
