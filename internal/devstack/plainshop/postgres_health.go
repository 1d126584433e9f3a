package plainshop

import (
	"context"
	"sync"
	"time"

	"github.com/seckill/reconciler/internal/demo/answercheck"
)

const (
	probePause = 50 * time.Millisecond
	// maxProbeTime is how long a healthy PostgreSQL on a responsive host takes for a trivial read.
	maxProbeTime = 100 * time.Millisecond
)

// WatchPostgres reads the shop's database at short intervals. stop returns the periods in which that was slow or failed,
// for [answercheck.History]. They include the stalls of a busy machine, which look the same to a gateway.
func (s *Shop) WatchPostgres() (stop func() []answercheck.Period) {
	ctx, cancel := context.WithCancel(s.tb.Context())

	var (
		slow     []answercheck.Period
		watching sync.WaitGroup
	)

	watching.Go(func() {
		for ctx.Err() == nil {
			began := time.Now()
			time.Sleep(probePause)

			_, err := s.DB.Exec(context.WithoutCancel(ctx), `SELECT FROM orders LIMIT 1`)
			if err != nil || time.Since(began) > probePause+maxProbeTime {
				slow = append(slow, answercheck.Period{From: began, Until: time.Now()})
			}
		}
	})

	stop = func() []answercheck.Period {
		cancel()
		watching.Wait()

		return slow
	}
	s.tb.Cleanup(func() { stop() })

	return stop
}
