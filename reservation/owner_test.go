package reservation_test

import (
	"testing"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// An operator accepts the description of a fault. So no two different sets of times may have the same one.
func TestAnAcceptedChangeOfTimesHidesNoLaterOne(t *testing.T) {
	t.Parallel()
	const hour = 3_600_000
	meta := func(ends, retention int64) reservation.Meta {
		return reservation.Meta{State: reservation.ScopeActive, StartsMS: hour, EndsMS: ends * hour, RetentionMS: retention * hour}
	}
	for _, rescheduled := range []bool{false, true} {
		v := reservation.ImportedVersion{
			StartsMS: hour, EndsMS: 2 * hour, RetentionMS: 100 * hour, Rescheduled: rescheduled,
			Buckets: []reservation.ImportedBucket{{ID: 0, State: reservation.ScopeActive}, {ID: 1, State: reservation.ScopeActive}},
		}
		described := map[string]bool{"": true}
		for _, metas := range [][]reservation.Meta{
			{meta(2, 200), meta(2, 200)},
			{meta(150, 200), meta(150, 200)},
			{meta(160, 200), meta(160, 200)},
			{meta(2, 100), meta(3, 100)},
			{meta(2, 100), meta(4, 100)},
			{meta(5, 100), meta(4, 100)},
			{meta(2, 200), meta(2, 300)},
		} {
			c := v.Follow(metas, time.UnixMilli(hour))
			if described[c.Why] || c.RetentionMS != 0 {
				t.Errorf("rescheduled %t, %+v: %+v, want a fault of its own", rescheduled, metas, c)
			}
			described[c.Why] = true
		}
	}
}
