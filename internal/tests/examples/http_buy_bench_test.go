//go:build bench && linux

package examples

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/demo/answercheck"
)

// repeatBuy is the loop of python/buy.py.
func (c *httpCrowd) repeatBuy(v *visit) {
	backoff := appMinBackoff

	for next := v.due; next.Sub(v.due) < appDeadline && !v.Last().Final; {
		time.Sleep(time.Until(next))
		v.lags = append(v.lags, time.Since(next))

		reply := c.ask(v, v.NextLoopCall())
		v.resume = cmp.Or(reply.Resume, v.resume, "retry")
		pause := time.Duration(reply.RetryAfterMS) * time.Millisecond

		if reply.Next == "" {
			pause = backoff + rand.N(backoff)
			backoff = 2 * time.Second
		} else {
			backoff = appMinBackoff
		}

		if reply.Code == answercheck.Queued {
			v.pollInterval = pause
		}

		next = time.Now().Add(pause)
	}
}

// twins returns the runs with /v1/buy and the built-in consumer.
func (runs crowdResults) twins() (twins crowdResults) {
	for _, r := range runs {
		twins = append(twins, *r.twin)
	}

	return twins
}

// compareWithTwins returns a table, and a message for each figure that is over a fifth worse with /v1/buy and the
// built-in consumer. A difference below the published precision does not count, because some figures are zero.
func compareWithTwins(runs crowdResults) (_ string, misses []string) {
	const (
		maxRatio  = 1.2
		precision = 0.01
	)

	var table strings.Builder

	table.WriteString("| figure | `/v1/reserve`, inserting consumer | `/v1/buy`, `reconciler consume` |\n|---|---|---|\n")

	compare := func(name string, figure func(crowdResults) float64) {
		base := figure(runs)
		twin := figure(runs.twins())
		fmt.Fprintf(&table, "| %s | %.2f | %.2f |\n", name, base, twin)

		if twin > maxRatio*base && twin-base >= precision {
			misses = append(misses, fmt.Sprintf("%s: %.3f with /v1/buy and the built-in consumer, which is over a fifth worse than %.3f", name, twin, base))
		}
	}
	compareTimes := func(name string, times func(crowdResult) []time.Duration) {
		compare(name+", median (s)", func(r crowdResults) float64 { return r.seconds(50, times) })
		compare(name+", P99 (s)", func(r crowdResults) float64 { return r.seconds(99, times) })
	}

	compareTimes("first answer", func(r crowdResult) []time.Duration { return r.untilFirst })
	compareTimes("final answer", func(r crowdResult) []time.Duration { return r.untilFinal })
	compareTimes("commit to answer", func(r crowdResult) []time.Duration { return r.untilHeard })
	compareTimes("beyond one poll interval", func(r crowdResult) []time.Duration { return r.beyondInterval })
	compare("last order (s)", crowdResults.lastOrder)
	compare("calls per buyer", crowdResults.callsPerBuyer)

	return table.String(), misses
}
