package stores

import (
	"testing"
	"testing/synctest"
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
		if b.record(now, readingPause, map[reservation.Scope]int64{{}: total}); b.rushAt(now) != step.rush {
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

// Otherwise a restart during a rush would begin with full rounds, and buyers would wait for them.
func TestTheFirstRoundKnowsOfARush(t *testing.T) {
	for perSecond, rush := range map[int64]bool{0: false, rushRate / 2: false, rushRate: true} {
		synctest.Test(t, func(t *testing.T) {
			var b buyers
			began, yielded := time.Now(), true
			b.measure(func() map[reservation.Scope]int64 {
				yielded = yielded && b.rushAt(time.Now())
				return map[reservation.Scope]int64{{}: 5000 + perSecond*time.Since(began).Milliseconds()/1000}
			})
			if got := b.rushAt(time.Now()); got != rush || !yielded {
				t.Errorf("%d purchases a second: rush %t, want %t; others yielded meanwhile: %t", perSecond, got, rush, yielded)
			}
		})
	}
}

// Slow readings are far apart. A few purchases between them must not keep a backlog waiting for ever.
func TestARushEndsAlthoughReadingsAreSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b buyers
		var total int64
		rushAfterReading := func(perSecond int64) bool {
			b.measure(func() map[reservation.Scope]int64 {
				time.Sleep(time.Second)
				total += int64(time.Since(b.read).Seconds()) * perSecond
				return map[reservation.Scope]int64{{}: total}
			})
			rush := b.rushAt(time.Now())
			time.Sleep(time.Until(b.next))
			return rush
		}
		if !rushAfterReading(10 * rushRate) {
			t.Fatal("the rush is not seen")
		}
		if rushAfterReading(rushRate / 10) {
			t.Error("a trickle counts as a rush")
		}
	})
}

func TestARushIsConfirmedRarelyButInTime(t *testing.T) {
	for bought, want := range map[int64]time.Duration{rushRate / 2: readingPause, rushRate: rushPause} {
		synctest.Test(t, func(t *testing.T) {
			b := buyers{read: time.Now(), purchases: map[reservation.Scope]int64{{}: 0}}
			time.Sleep(time.Second)
			b.measure(func() map[reservation.Scope]int64 { return map[reservation.Scope]int64{{}: bought} })
			if got := time.Until(b.next); got != want || b.rushAt(b.next) != b.rushAt(time.Now()) {
				t.Errorf("%d purchases a second: the next reading comes after %s, want %s, and before the verdict ends", bought, got, want)
			}
		})
	}
}
