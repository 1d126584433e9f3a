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

	// maxOvertaken leaves room for a consumer that works on many queues side by side. With more overtaken buyers in its group, one of its
	// queues has a backlog of its own.
	maxOvertaken = 4 * fewMessages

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

// progress is which of an activity's reservations are not in the backlog, and so are worth a search.
type progress struct {
	beforeMS  int64 // those that were listed before this Redis time
	overtaken bool  // those that a later one has overtaken. The answers show that seconds sooner than the offsets
}

func (p progress) covers(m *member) bool {
	return m.listedMS < p.beforeMS || (p.overtaken && m.overtaken)
}

// progressOf returns an entry for each activity with a search due.
func (b *backlogs) progressOf(ctx context.Context, consumers Consumers, activities map[string]*waiting) map[string]progress {
	all := map[string]progress{}
	groups := sumByGroup(consumers, activities)

	for activity, w := range activities {
		switch {
		case !w.anyDue:
		case consumers == nil:
			all[activity] = progress{beforeMS: math.MaxInt64}
		default:
			group := consumers.GroupOf(activity)
			all[activity] = progress{beforeMS: b.backlogStart(ctx, consumers, group, groups[group]), overtaken: groups[group].overtaken <= maxOvertaken}
		}
	}

	return all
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
		sum.overtaken += w.overtaken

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
