package redisstore_test

import (
	"maps"
	"testing"

	"github.com/seckill/reconciler/reservation"
)

func TestPurchasesCountWhatWasGivenBackAndLeaveOutDamage(t *testing.T) {
	onEveryRedis(t, 4, func(s sale) {
		s.reserve(s.scopes[0], 3)
		s.do("hset", s.scopes[1].StockKey(), "reserved", 1, "released_total", 20, "returned_total", 300)
		s.do("hset", s.scopes[2].StockKey(), "reserved", "many")
		s.do("set", s.scopes[3].StockKey(), "damaged")
		got, want := s.store.Purchases(s.t.Context(), s.scopes), map[reservation.Scope]int64{s.scopes[0]: 3, s.scopes[1]: 321}
		if !maps.Equal(got, want) {
			s.t.Errorf("got %v, want %v", got, want)
		}
	})
}
