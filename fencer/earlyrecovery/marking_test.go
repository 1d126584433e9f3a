package earlyrecovery_test

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

func (s *shop) CheckAuthority(ctx context.Context, scopes []reservation.Scope) (worker.Workable, error) {
	return s.Check(ctx, scopes)
}

// slowPager takes a second for each batch, and gives each scope's members as one page.
type slowPager struct{ *shop }

func (p slowPager) Pages(_ context.Context, requests []worker.PageRequest) (replies []worker.PageReply) {
	time.Sleep(time.Second)

	for _, r := range requests {
		reply := worker.PageReply{Scope: r.Scope, NowMS: time.Now().UnixMilli(), End: true}
		for _, b := range p.indexes[r.Scope] {
			reply.Members = append(reply.Members, b.Member)
		}

		replies = append(replies, reply)
	}

	return replies
}

func TestAWalkThatRunsOutOfTimeFailsOnlyWithoutProgress(t *testing.T) {
	t.Parallel()

	for _, ordered := range []bool{true, false} {
		inShop(t, func(s *shop) {
			for i := range 100 {
				b := s.reserve(fmt.Sprint("sku", i))
				if ordered {
					s.commit(b, reservation.OutcomeOrder, time.Now())
				}
			}

			time.Sleep(reservation.UsualWait)

			walk := s.hints.Walk
			walk.Pager = slowPager{s}
			walk.Claims = s
			walk.Messages = s
			walk.Consumers = nil
			walk.Limits = worker.Limits{Batch: 8, Items: math.MaxInt, Time: 3 * time.Second}
			walk.Undecided = func(context.Context) (worker.Workable, error) {
				return worker.Workable{Scopes: slices.Collect(maps.Keys(s.indexes))}, nil
			}

			seen, tally := walk.Pass(s.t.Context())
			if seen.Complete || seen.Behind != ordered || tally.HasFailed() == ordered {
				s.t.Errorf("with orders: %t: complete %t, behind %t, error %v", ordered, seen.Complete, seen.Behind, tally.Err())
			}
		})
	}
}
