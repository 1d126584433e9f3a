package worker_test

import (
	"context"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// dueIndex has one member for each millisecond from 1 to nowMS, which is also its score.
type dueIndex struct{ nowMS int64 }

func (x *dueIndex) Pages(_ context.Context, requests []worker.PageRequest) []worker.PageReply {
	r := requests[0]
	reply := worker.PageReply{Scope: r.Scope, NowMS: x.nowMS, Next: r.After}

	for score := int64(1); score <= x.nowMS && (r.UntilMS == 0 || score <= r.UntilMS) && len(reply.Members) < r.Limit; score++ {
		id := strconv.FormatInt(score, 10)
		if float64(score) > r.After.Score || (float64(score) == r.After.Score && id > r.After.Member) {
			reply.Members = append(reply.Members, reservation.Member{Scope: r.Scope, ID: id})
			reply.Next = worker.Cursor{Score: float64(score), Member: id, Started: true}
		}
	}

	reply.End = len(reply.Members) < r.Limit

	return []worker.PageReply{reply}
}

func TestASecondWalkLeavesOnlyWhatARunningPassWillRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		index := &dueIndex{nowMS: 100}
		ranges := &worker.Ranges{}
		first := worker.Walk{Takes: ranges}
		second := worker.Walk{Leaves: ranges}

		pass := func(w *worker.Walk, handle func(members int)) {
			limits := worker.Limits{Batch: 60, Items: 1000, Time: time.Hour}
			w.Each(t.Context(), index, scopes(1), limits, worker.NewTally(), func(_ context.Context, pages []reservation.Page, _ *worker.Tally) {
				handle(len(pages[0].Members))
			})
		}
		wantSecondToMeet := func(when string, want int) {
			met := 0
			pass(&second, func(members int) { met += members })

			if met != want {
				t.Errorf("%s, it met %d members, want %d", when, met, want)
			}
		}

		wantSecondToMeet("before the pass", 100)

		pass(&first, func(int) {
			index.nowMS = 103
			wantSecondToMeet("during the pass", 3)

			time.Sleep(time.Minute)
			wantSecondToMeet("while the pass hangs", 103)
		})

		pass(&first, func(int) {})
		wantSecondToMeet("after a pass", 103)
	})
}
