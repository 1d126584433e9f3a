package silence

import (
	"context"
	"slices"

	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// closeRecovered closes the halts whose buyers have got their answers. Falling below the limits is not enough: other
// buyers' orders, an outage of RocketMQ or a partial approval do that too, and save nobody.
func (a *activity) closeRecovered(ctx context.Context) error {
	samples, overall, err := a.readSamples(ctx)
	if err != nil || overall.claimed == 0 {
		return err
	}
	atRisk, err := a.undecided(ctx, a.unanswered.where(func(_ reservation.Scope, u pass.Unanswered) bool { return !u.Queued || u.Resent }))
	if err != nil {
		return err
	}
	over, err := a.overLimit(ctx, atRisk)
	if err != nil {
		return err
	}
	var recovered []pgstore.Task
	for _, s := range a.scopes {
		if samples[s].recovered(atRisk[s], overall) && (len(atRisk[s]) == 0 || !slices.Contains(over, s)) {
			recovered = append(recovered, a.halts[s])
		}
	}
	return a.Postgres.Tasks.CloseRecovered(ctx, recovered, "the reservations have been answered or released; any that remain are within the release limit")
}

// sample counts what became of the reservations that tasks name.
type sample struct{ size, claimed, answered int }

func (s *sample) add(claim *reservation.Claim, rejectedInRedis bool) {
	s.size++
	if claim == nil {
		return
	}
	s.claimed++
	if claim.Outcome != reservation.OutcomeFenced || rejectedInRedis {
		s.answered++
	}
}

func (s *sample) mostlyAnswered() bool { return 2*s.answered > s.size }

// recovered judges one bucket, in which left are still unanswered. A nil sample is that of a bucket without a halt.
func (s *sample) recovered(left []pass.Unanswered, overall sample) bool {
	switch {
	case s == nil || s.size == 0:
		return false
	case len(left) == 0:
		return s.claimed == s.size || s.mostlyAnswered()
	case slices.ContainsFunc(left, func(u pass.Unanswered) bool { return !u.Resent || !u.Consumed }):
		return s.mostlyAnswered()
	default: // declined twice, which is credible if the consumer has answered the other buckets' buyers
		return s.mostlyAnswered() || overall.mostlyAnswered()
	}
}

func (a *activity) readSamples(ctx context.Context) (byBucket map[reservation.Scope]*sample, overall sample, _ error) {
	var ids []string
	for _, t := range a.halts {
		ids = append(ids, t.Sample...)
	}
	if len(ids) == 0 {
		return nil, overall, nil
	}
	records, err := a.Postgres.Records(ctx, ids)
	if err != nil {
		return nil, overall, err
	}
	rejected, err := a.Postgres.RecordedRejections(ctx, ids)
	byBucket = map[reservation.Scope]*sample{}
	for s, t := range a.halts {
		byBucket[s] = &sample{}
		for _, id := range t.Sample {
			byBucket[s].add(records[id].Claim, rejected[id])
			overall.add(records[id].Claim, rejected[id])
		}
	}
	return byBucket, overall, err
}
