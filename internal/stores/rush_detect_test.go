package stores

import (
	"testing"
	"time"

	"github.com/seckill/reconciler/reservation"
)

func TestARushIsToldFromATrickle(t *testing.T) {
	var b buyers
	now, total := time.Now(), int64(0)
	for _, step := range []struct {
		name   string
		after  time.Duration
		bought int64
		rush   bool
	}{
		{"the first reading", 0, 5000, false},
		{"a trickle", time.Second, 20, false},
		{"three at once", readingPause, 3, false},
		{"a rush", readingPause, 20, true},
		{"a short lull", time.Second, 0, true},
		{"over", time.Second, 0, false},
		{"some time in the last hour", time.Hour, 500, true},
		{"not now", readingPause, 0, false},
	} {
		now, total = now.Add(step.after), total+step.bought
		if b.record(now, map[reservation.Scope]int64{{}: total}); b.rushAt(now) != step.rush {
			t.Errorf("%s: want rush %t", step.name, step.rush)
		}
		b.reading.Store(true)
		if b.rushAt(now.Add(rushLasts)) != step.rush {
			t.Errorf("%s: the verdict changes during a slow reading", step.name)
		}
		b.reading.Store(false)
		if b.rushAt(now.Add(rushLasts)) {
			t.Errorf("%s: the rush does not end without another reading", step.name)
		}
	}
}
