package earlyrecovery

import (
	"context"
	"maps"
	"time"

	"github.com/seckill/reconciler/internal/worker"
)

const (
	// claimWindow is for how long a claim is followed. By then the walk acts on its reservation.
	claimWindow = 30 * time.Second
	// maxClaims bounds the claims of one outcome in that window. A backfill can write millions.
	maxClaims = 200_000
)

// claimFeed finds the claims that have committed since its last call.
//
// A claim has the time of its insert, and may commit after later ones, so a cursor would skip it. The feed counts the
// claims of each recent second instead, and reads a second again when its count has grown.
type claimFeed struct {
	seen map[worker.ClaimSecond]map[string]bool

	serverTime, serverTimeAt time.Time // PostgreSQL's clock, and when it was read
}

func (f *claimFeed) next(ctx context.Context, from Postgres) ([]worker.Answer, error) {
	since, err := f.windowStart(ctx, from)
	if err != nil {
		return nil, err
	}

	counts, err := from.CountAnswers(ctx, since, maxClaims)
	if err != nil {
		return nil, err
	}

	maps.DeleteFunc(f.seen, func(second worker.ClaimSecond, _ map[string]bool) bool { return counts[second] == 0 })

	var grown []worker.ClaimSecond

	for second, count := range counts {
		if count > len(f.seen[second]) {
			grown = append(grown, second)
		}
	}

	if len(grown) == 0 {
		return nil, nil
	}

	answers, err := from.AnswersIn(ctx, grown, maxClaims)

	return f.unseen(answers), err
}

func (f *claimFeed) windowStart(ctx context.Context, from Postgres) (time.Time, error) {
	if time.Since(f.serverTimeAt) > claimWindow {
		now, err := from.ServerTime(ctx)
		if err != nil {
			return time.Time{}, err
		}

		f.serverTime = now
		f.serverTimeAt = time.Now()
	}

	return f.serverTime.Add(time.Since(f.serverTimeAt) - claimWindow).Truncate(time.Second), nil
}

func (f *claimFeed) unseen(answers []worker.Answer) (unseen []worker.Answer) {
	if f.seen == nil {
		f.seen = map[worker.ClaimSecond]map[string]bool{}
	}

	for _, a := range answers {
		if f.seen[a.ClaimSecond] == nil {
			f.seen[a.ClaimSecond] = map[string]bool{}
		}

		if !f.seen[a.ClaimSecond][a.ID] {
			f.seen[a.ClaimSecond][a.ID] = true
			unseen = append(unseen, a)
		}
	}

	return unseen
}
