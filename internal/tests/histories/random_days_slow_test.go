//go:build slow

package histories

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/seckill/reconciler/internal/devstack/seeded"
)

var days = flag.Uint64("days", 1, "how many random days to play")

func TestSlowRandomDays(t *testing.T) {
	redisAddr := ownRedis(t)
	for n := range *days {
		t.Run(fmt.Sprint("seed=", *firstSeed+n), func(t *testing.T) {
			h := randomDay(*firstSeed + n)
			d := liveThrough(t, redisAddr, h)
			if t.Logf("%q\n%s", h, d.figures()); len(d.breaks) > 0 {
				seeded.Property(t)
				t.Errorf("save this as testdata/NAME.day:\n\n%s\n%s", h, d.report())
			}
		})
	}
}

// randomDay has up to four events. Every other day needs nobody; of the rest, half have a task and half a fault.
func randomDay(seed uint64) history {
	d := &dice{Rand: rand.New(rand.NewPCG(seed, 1))}
	h := history{stepf("sale units=%d buckets=%d returns=on unpaid=%d", pick(d, 20, 40, 200), pick(d, 1, 1, 2), pick(d, 2, 3, 10)).
		with("consumer", pick(d, "", "unchanged"))}
	wait := func() step { return stepf("wait %ds", 5+d.IntN(70)) }
	h = append(h, stepf("wait %ds", 50+d.IntN(40)))
	switch seed % 4 {
	case 1:
		fault := pick(d, [2]string{"consumer down", "consumer up"}, [2]string{"broker down", "broker up"},
			[2]string{"hold v1", "unhold v1"}, [2]string{"mode observe", "mode act"})
		h = append(h, parse(fault[0]+"\nwait 200s\n"+fault[1])...)
		h = append(h, wait())
	case 3:
		h = append(h, pick(d, step{"lower", "by=1"}, step{"lower", "by=50"}, step{"edit"}), step{"wait", "200s"})
	}
	for range 1 + d.IntN(3) {
		h = append(h, step{pick(d, "refund", "staff", "pay", "pay", "reschedule", "roll", "failover", "lose")}, wait())
	}
	return h
}
