package earlyrecovery

import (
	"context"
	"math"
	"time"

	"github.com/seckill/reconciler/internal/worker"
)

const (
	// fewMessages are cheap to search for. That is also quicker than waiting for the offsets, which a consumer commits only every few seconds.
	fewMessages = 256

	// The bounds of how long a reading of the offsets is used.
	minBacklogAge = 1500 * time.Millisecond
	maxBacklogAge = 2 * time.Minute
)

// backlogs keeps the search away from a consumer's backlog, where a resent message would only wait as well.
// It reads the offsets itself. The walk's readings are too old for it, and these would distort the walk's speeds.
type backlogs struct {
	groups []worker.Group
	readAt time.Time
}

// searchBefore returns, for each activity with a search due, the Redis time before which a reservation is worth one.
func (b *backlogs) searchBefore(ctx context.Context, consumers Consumers, activities map[string]*waiting) map[string]int64 {
	beforeMS := map[string]int64{}
	groups := sumByGroup(consumers, activities)

	for activity, w := range activities {
		switch {
		case !w.anyDue:
		case consumers == nil:
			beforeMS[activity] = math.MaxInt64
		default:
			group := consumers.GroupOf(activity)
			beforeMS[activity] = b.backlogStart(ctx, consumers, group, groups[group])
		}
	}

	return beforeMS
}

func sumByGroup(consumers Consumers, activities map[string]*waiting) map[int]waiting {
	if consumers == nil {
		return nil
	}

	sums := map[int]waiting{}

	for activity, w := range activities {
		group := consumers.GroupOf(activity)
		sum := sums[group]
		sum.buyers += w.buyers

		if w.answeredAt.After(sum.answeredAt) {
			sum.answeredAt = w.answeredAt
		}

		sums[group] = sum
	}

	return sums
}

// backlogStart is the time of the oldest message in the group's backlog, if that is too long to search.
// math.MaxInt64 lets every message be searched for, and 0 none.
func (b *backlogs) backlogStart(ctx context.Context, consumers Consumers, group int, w waiting) int64 {
	if w.buyers <= fewMessages {
		return math.MaxInt64
	}

	if b.groups == nil || time.Since(b.readAt) >= b.lifetime(b.groups[group], w) {
		b.groups = consumers.Groups(ctx)
		b.readAt = time.Now()
	}

	switch g := b.groups[group]; {
	case g.Unread != "":
		return 0
	case g.Lag <= fewMessages:
		return math.MaxInt64
	default:
		return g.OldestMS
	}
}

// lifetime is how long the last reading of a group is used. That of a backlog lasts twice as long as the consumer had
// been silent, or until its next answer. So a stalled consumer costs the brokers next to nothing.
func (b *backlogs) lifetime(g worker.Group, w waiting) time.Duration {
	switch {
	case g.Unread != "":
		return worker.WalkEvery
	case g.Lag <= fewMessages:
		return minBacklogAge
	default:
		silence := min(b.readAt.Sub(w.answeredAt), maxBacklogAge/2) // negative after a later answer
		return max(2*silence, minBacklogAge)
	}
}
