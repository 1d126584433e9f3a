package stores

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// A rush is at least rushRate purchases a second. It counts as going on for rushLasts after it was last seen.
const (
	rushRate      = 100
	rushPurchases = 5 // fewer between two readings say nothing about the rate
	rushLasts     = 2 * time.Second
	readingPause  = 20 * time.Millisecond
	rushPause     = rushLasts / 4 // between readings that only confirm a rush: buyers wait for these too
)

// buyers is what the last reading of the stocks showed.
type buyers struct {
	rushEnds atomic.Pointer[time.Time]
	reading  atomic.Bool // the last verdict holds meanwhile

	mu               sync.Mutex
	purchases        map[reservation.Scope]int64
	read, next, seen time.Time
}

// Rush reports whether buyers are busy in any scope, judging by how fast units are reserved.
// It only sets the workers' pace, so a scope that cannot be read is left out.
func (s *Scopes) Rush(ctx context.Context) bool {
	b, v := &s.buyers, s.last.Load()
	if v == nil || !b.mu.TryLock() {
		return s.RushSeen()
	}
	defer b.mu.Unlock()
	if time.Now().After(b.next) {
		b.measure(func() map[reservation.Scope]int64 { return s.redis.Purchases(ctx, v.onSale()) })
	}
	return s.RushSeen()
}

// onSale are the active scopes that had no problem at their last check.
func (v *survey) onSale() (scopes []reservation.Scope) {
	for i, r := range v.registered {
		if v.condition(i) != unchecked && r.State == reservation.ScopeActive {
			scopes = append(scopes, r.Scope)
		}
	}
	return scopes
}

func (b *buyers) measure(read func() map[reservation.Scope]int64) {
	b.reading.Store(true)
	defer b.reading.Store(false)
	if b.purchases == nil {
		// A daemon may start in the middle of a rush, and one reading shows no rate. The other workers yield meanwhile.
		b.rushEnds.Store(&time.Time{})
		b.read, b.purchases = time.Now(), read()
		time.Sleep(time.Until(b.read.Add(rushPurchases * time.Second / rushRate)))
	}
	now := time.Now()
	purchases := read()
	b.record(now, max(readingPause, 20*time.Since(now)), purchases) // many scopes, or a slow node, are read less often
}

// RushSeen is what [Scopes.Rush] found last, unless that is long ago. The workers ask that before each round.
func (s *Scopes) RushSeen() bool { return s.buyers.rushAt(time.Now()) }

func (b *buyers) rushAt(now time.Time) bool {
	ends := b.rushEnds.Load()
	return ends != nil && (now.Before(*ends) || b.reading.Load())
}

func (b *buyers) record(now time.Time, pause time.Duration, purchases map[reservation.Scope]int64) {
	var bought int64
	for scope, before := range b.purchases {
		bought += max(purchases[scope]-before, 0)
	}
	if bought >= rushPurchases && float64(bought) >= rushRate*now.Sub(b.read).Seconds() {
		b.seen, pause = now, max(pause, rushPause)
	}
	var ends *time.Time
	// If nobody has asked for long, the purchases may all be recent. The next reading tells.
	if now.Sub(b.seen) < rushLasts || now.Sub(b.next) > rushLasts && bought >= rushPurchases {
		ends = new(now.Add(max(rushLasts, pause))) // not before another reading may be made
	}
	b.rushEnds.Store(ends)
	b.purchases, b.read, b.next = purchases, now, now.Add(pause)
}
