package reconcile

import (
	"context"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// A sale that Redis loses after it has ended and drained gets no new order, so it needs no rebuild. A late payment can
// still oversell it. The orders alone show that, so they are still compared with the quota.

func isDrainedAndLost(s *scopeReading) bool {
	return s.Abandoned && s.Bucket.State != reservation.ScopeClosed
}

// drainedAndLost returns a drained bucket of the version that this round reads, if Redis has lost all of its buckets.
func (k *skuReading) drainedAndLost(v stockcount.Version) (first *scopeReading) {
	for _, b := range slices.Backward(v.Buckets) {
		switch s := k.ByName[k.SKU.Scope(v, b)]; {
		case s == nil || !s.Abandoned:
			return nil
		case s.Full && isDrainedAndLost(s):
			first = s
		}
	}

	return first
}

// countDrained counts the orders of such versions.
func (r *reader) countDrained(ctx context.Context, g group) {
	if !r.needs.sold {
		return
	}

	var versions []reservation.VersionID
	for _, k := range g {
		for _, v := range k.SKU.Versions {
			if s := k.drainedAndLost(v); s != nil {
				versions = append(versions, s.Scope.VersionID())
			}
		}
	}

	rounds, err := r.Rounds(ctx, versions)

	for _, k := range g {
		k.drained = map[int64]ledger.Rounds{}

		for _, v := range k.SKU.Versions {
			switch s := k.drainedAndLost(v); {
			case s == nil:
			case err != nil:
				s.Fail(SourcePostgres, err.Error())
			default:
				k.drained[v.Number] = rounds[s.Scope.VersionID()]
			}
		}
	}
}

// oversoldWithoutRedis finds the orders beyond the quota of such a version, unless the shop's stock covers them.
func (k *skuReading) oversoldWithoutRedis(v stockcount.Version) (_ contradiction, found bool) {
	rounds := k.drained[v.Number]

	round := rounds.Find(v.Number)
	if round == nil || round.Excess() == 0 || rounds.Covers(v.Number) {
		return contradiction{}, false
	}

	return oversold(k.drainedAndLost(v).Scope, round.Version), true
}

func (r *Report) sortNotChecked() {
	slices.SortFunc(r.NotCheckedInRedis, func(a, b Scope) int { return strings.Compare(a.Reservation().Tag(), b.Reservation().Tag()) })
}

// maxNotChecked bounds what every stored report repeats until the sales are past their retention.
const maxNotChecked = 200

func (r *Report) withFewNotChecked() *Report {
	if len(r.NotCheckedInRedis) <= maxNotChecked {
		return r
	}

	bounded := *r
	bounded.NotCheckedInRedis = r.NotCheckedInRedis[:maxNotChecked]
	bounded.NotCheckedInRedisOmitted += len(r.NotCheckedInRedis) - maxNotChecked

	return &bounded
}
