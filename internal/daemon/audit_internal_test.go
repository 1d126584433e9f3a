package daemon

import (
	"strconv"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

func TestDeclinedBuyersGetFewAuditEntriesAndNoneIsMissing(t *testing.T) {
	t.Parallel()
	const skus, passes = 200, 3600
	var q auditQueue
	var entries, units int
	write := func(due map[worker.Recovery]int) {
		for r, n := range due {
			if r.Declined {
				entries, units = entries+1, units+n
			}
		}
	}
	start := time.Now()
	for second := range passes {
		lost := worker.Recovery{Scope: reservation.Scope{SKUID: "0"}, Released: true, Cause: "message_lost"}
		pass := map[worker.Recovery]int{lost: 1}
		for sku := range skus {
			pass[worker.Recovery{Scope: reservation.Scope{SKUID: strconv.Itoa(sku)}, Released: true, Declined: true, Cause: worker.RecoveredRejected}] = 2
		}
		due := q.due(pass, start.Add(time.Duration(second)*time.Second))
		if write(due); due[lost] != 1 || units == 0 {
			t.Fatalf("second %d: the daemon's own release, or the first declined buyers, must not wait: %v", second, due)
		}
	}
	write(q.due(nil, start.Add(time.Hour))) // an idle pass
	if entries != 5*skus || units != 2*skus*passes {
		t.Errorf("%d entries for %d units, want %d for %d", entries, units, 5*skus, 2*skus*passes)
	}
	if due := q.due(nil, start.Add(2*time.Hour)); len(due)+len(q.buckets) > 0 {
		t.Errorf("after the sale, %d entries are due and %d buckets are kept", len(due), len(q.buckets))
	}
}
