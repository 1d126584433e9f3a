package daemon

import (
	"strconv"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

func TestRecoveriesGetFewAuditEntriesAndNoneIsMissing(t *testing.T) {
	t.Parallel()
	const skus, passes = 200, 3600 // one pass per second
	for name, c := range map[string]struct {
		recovery worker.Recovery
		seconds  int // between entries
	}{
		"resends":  {worker.Recovery{Cause: "message_lost"}, 10},
		"releases": {worker.Recovery{Released: true, Cause: "message_lost"}, 10},
		"declines": {worker.Recovery{Released: true, Declined: true, Cause: worker.RecoveredRejected}, 900},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pass := map[worker.Recovery]int{}
			for sku := range skus {
				c.recovery.Scope = reservation.Scope{SKUID: strconv.Itoa(sku)}
				pass[c.recovery] = 2
			}
			var q auditQueue
			start, units := time.Now(), 0
			for second := range passes + 1 {
				now := start.Add(time.Duration(second) * time.Second)
				if second < passes {
					q.add(pass, now)
				}
				due := q.due(now)
				if isDue := second%c.seconds == 0; isDue && len(due) != skus || !isDue && len(due) > 0 {
					t.Fatalf("second %d: %d entries, want one for each SKU every %d seconds", second, len(due), c.seconds)
				}
				for _, sum := range due {
					units += sum.Count
					if seconds := int(sum.Last.Sub(sum.First).Seconds()) + 1; 2*seconds != sum.Count || now.Sub(sum.Last) > time.Second {
						t.Fatalf("second %d: %+v is not the period of those passes", second, sum)
					}
				}
			}
			if units != 2*skus*passes {
				t.Errorf("the entries name %d units, want %d", units, 2*skus*passes)
			}
			if due := q.due(start.Add(2 * time.Hour)); len(due)+len(q.batches) > 0 {
				t.Errorf("after the sale, %d entries are due and %d batches are kept", len(due), len(q.batches))
			}
		})
	}
}

func TestAuditBatchesOfABucketAreIndependentAndAStopDrainsThem(t *testing.T) {
	t.Parallel()
	resent, declined := worker.Recovery{Cause: "unsent"}, worker.Recovery{Released: true, Declined: true}
	var q auditQueue
	now := time.Now()
	q.add(map[worker.Recovery]int{declined: 1}, now)
	q.due(now)
	q.add(map[worker.Recovery]int{declined: 2, resent: 3}, now)
	if due := q.due(now); len(due) != 1 || due[resent].Count != 3 {
		t.Errorf("due: %v, want only the first resends", due)
	}
	q.add(map[worker.Recovery]int{resent: 4}, now)
	if rest := q.drain(); rest[declined].Count != 2 || rest[resent].Count != 4 || len(q.drain()) > 0 {
		t.Errorf("drained %v, want 2 declines and 4 resends, once", rest)
	}
}
