//go:build integration

package rush

import (
	"slices"
	"testing"
	"time"

	"github.com/seckill/reconciler/client"
)

func TestEveryCrowdOfRetriesEnds(t *testing.T) {
	t.Run("all at the same instant", func(t *testing.T) {
		simulate(t, 1, func(s *shop) { s.insistingCrowd(3, 4*time.Second, 0, 1000) })
	})
	t.Run("newcomers keep arriving", func(t *testing.T) {
		simulate(t, 1, func(s *shop) { s.insistingCrowd(1, 4*time.Second, time.Second, slices.Repeat([]int{300}, 7)...) })
	})
	t.Run("more than the 950 scripts that Redis runs per second", func(t *testing.T) {
		simulate(t, 30, func(s *shop) { s.insistingCrowd(1, 20*time.Second, time.Second, 3000) })
	})
}

// Five times as many retries as Redis can run scripts for, long after the sellout.
func TestLateRetriesAreAllAnswered(t *testing.T) {
	for name, o := range map[string]client.Options{"defaults": {}, "only Budget": {Budget: budget}} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 30, func(s *shop) {
				s.open(1, 1)
				s.addGateway(o)
				s.arrive(s.buy, 0, 1)
				time.Sleep(time.Minute)
				buyers := s.arrive(func(b *buyer) {
					b.request.Retry = true
					s.buy(b)
				}, time.Second, 5000)
				equal(s, "told SOLD_OUT", buyers.told("SOLD_OUT"), len(buyers))
			})
		})
	}
}
