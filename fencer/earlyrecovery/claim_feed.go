package earlyrecovery

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/worker"
)

const (
	// claimWindow is for how long a claim is followed. By then the walk acts on its reservation.
	claimWindow = 30 * time.Second
	// maxClaims bounds the claims of one outcome in that window. A backfill can write millions.
	maxClaims = 200_000
	// insertTime is by how much a claim's time may precede the id of its transaction, which the first write assigns.
	insertTime = time.Second
)

// claimFeed finds the claims that have committed since its last call.
//
// A claim has the time of its insert, and may commit after later ones, so a cursor would skip it. The feed counts the
// claims of each recent second instead, and reads a second again when its count has grown. It stops counting a second once
// every transaction that can have inserted a claim in it has ended.
type claimFeed struct {
	seen map[worker.ClaimSecond]map[string]bool

	moments       []worker.Transactions // of the calls since completeUntil, oldest first
	completeUntil time.Time             // all earlier claims have been seen
}

func (f *claimFeed) next(ctx context.Context, from Postgres) ([]worker.Answer, error) {
	now, err := from.Transactions(ctx) // first, so that the counts include every transaction that it says has ended
	if err != nil {
		return nil, err
	}

	since := now.At.Add(-claimWindow)
	if f.completeUntil.After(since) && f.completeUntil.Before(now.At) { // unless the clock was put back
		since = f.completeUntil
	}

	answers, err := f.since(ctx, from, since.Truncate(time.Second))
	if err == nil {
		f.advance(now)
	}

	return answers, err
}

func (f *claimFeed) since(ctx context.Context, from Postgres, since time.Time) ([]worker.Answer, error) {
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

// advance takes note that all claims of the transactions before now.Oldest have been seen.
//
// Suppose that the next id was 500 at 12:00:03, and that the oldest open transaction is now 510. All that had written
// before 12:00:03 have ended, so no further claim can have an earlier time.
func (f *claimFeed) advance(now worker.Transactions) {
	f.moments = append(f.moments, now)

	for _, then := range f.moments {
		if then.Next <= now.Oldest {
			f.completeUntil = then.At.Add(-insertTime)
		}
	}

	f.moments = slices.DeleteFunc(f.moments, func(then worker.Transactions) bool {
		return then.Next <= now.Oldest || now.At.Sub(then.At).Abs() > claimWindow
	})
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
