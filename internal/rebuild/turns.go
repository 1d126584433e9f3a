package rebuild

import (
	"cmp"
	"context"
	"iter"
	"math"
	"slices"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// InTurn yields each activity once, when [Rebuilder.Run] need not wait for it any longer. So their waits overlap.
// Activities that are selling come first, but one with a backlog holds up no other. Run reports all errors.
func (b *Rebuilder) InTurn(ctx context.Context, activityIDs []string) iter.Seq[string] {
	return func(yield func(string) bool) {
		defer func() { b.begun = nil }()
		for turns := b.turnsOf(ctx, activityIDs); len(turns) > 0; {
			i := nextTurn(ctx, turns)
			if i < 0 {
				_ = sleep(ctx, min(pollEvery, b.config.Fencer.Settle)) // the next poll ends with the context
				continue
			}
			if b.begun = turns[i].wait; !yield(turns[i].activityID) {
				return
			}
			turns = slices.Delete(turns, i, i+1)
		}
	}
}

// turn is an activity's place in the queue.
type turn struct {
	activityID string
	neededAtMS int64 // see [Plan.neededAtMS]
	wait       *wait // nil if there is nothing to wait for
	ready      bool
}

func (b *Rebuilder) turnsOf(ctx context.Context, activityIDs []string) []*turn {
	if len(activityIDs) == 1 {
		return []*turn{{activityID: activityIDs[0], ready: true}}
	}
	turns, now := make([]*turn, len(activityIDs)), time.Now()
	for i, id := range activityIDs {
		t := &turn{activityID: id, neededAtMS: math.MaxInt64}
		if plan, err := b.planWait(ctx, id); err == nil {
			t.neededAtMS = plan.neededAtMS(now)
			t.wait, _ = b.newWait(ctx, plan)
		}
		t.ready, turns[i] = t.wait == nil, t
	}
	slices.SortStableFunc(turns, func(a, b *turn) int { return cmp.Compare(a.neededAtMS, b.neededAtMS) })
	return turns
}

// neededAtMS is when buyers need the first of the buckets: now for a running sale, and never for a stopped one.
func (p *Plan) neededAtMS(now time.Time) int64 {
	first := int64(math.MaxInt64)
	for _, v := range p.with(Planned) {
		for _, b := range v.buckets {
			if (b.State == reservation.ScopeActive || b.Rebuilding) && b.EndsAt.After(now) {
				first = min(first, max(b.StartsAt.UnixMilli(), now.UnixMilli()))
			}
		}
	}
	return first
}

// nextTurn polls every wait, and returns the first turn that is ready, or -1. No turn overtakes one that is only settling.
func nextTurn(ctx context.Context, turns []*turn) int {
	next, blocked := -1, false
	for i, t := range turns {
		if !t.ready {
			pause, err := t.wait.poll(ctx)
			t.ready = pause == 0 || err != nil || ctx.Err() != nil
		}
		if t.ready && next < 0 && !blocked {
			next = i
		}
		blocked = blocked || !t.ready && t.wait.settling
	}
	return next
}
