package earlyrecovery

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

type sku struct{ activityID, id string }

func skuOf(s reservation.Scope) sku { return sku{s.ActivityID, s.SKUID} }

// brakeMemory is how long a SKU without orders and fast releases is remembered.
const brakeMemory = 24 * time.Hour

// brake leaves a SKU's releases to the walk while they only lead to further refusals. Otherwise a unit that the
// shop lacks, or a consumer that refuses everybody, would disappoint a new buyer every second.
//
// Suppose ten units are released, and the SKU has no order after that. The brake engages once ten buyers who reserved
// since are refused too, or fewer if no other such buyer still waits. It stays engaged until the next order. A buyer who
// already has an order, or was already refused since the SKU's last one, does not count: that refusal says nothing new
// about the SKU. It is safe for concurrent use.
type brake struct {
	mu   sync.Mutex
	skus map[sku]sinceOrder
}

// sinceOrder is what has happened to a SKU since its last order.
type sinceOrder struct {
	orderSeenAt time.Time
	changedAt   time.Time
	releasedMS  int64 // Redis time of the first fast release; 0: there was none
	units       int   // how many reservations from before that time were released fast
	refused     int   // buyers who reserved after it
	engaged     bool

	refusedUsers map[string]bool // all whose refusal was judged
}

func (b *brake) set(of sku, s sinceOrder) {
	if b.skus == nil {
		b.skus = map[sku]sinceOrder{}
	}

	s.changedAt = time.Now()
	b.skus[of] = s
}

func (b *brake) noteOrders(ordered map[sku]bool) {
	b.mu.Lock()
	defer b.mu.Unlock()

	for of := range ordered {
		b.set(of, sinceOrder{orderSeenAt: time.Now()})
	}

	maps.DeleteFunc(b.skus, func(_ sku, s sinceOrder) bool { return time.Since(s.changedAt) > brakeMemory })
}

// noteReleases counts the released ones among the reservations, unless an order has come since their release began.
func (b *brake) noteReleases(after []reservation.Input, began time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()

	for i := range after {
		m := &after[i].Member
		s := b.skus[skuOf(m.Scope)]

		if m.Reservation.Status == reservation.StatusReleased && !s.orderSeenAt.After(began) {
			atMS := m.Reservation.UpdatedAtMS
			s.releasedMS = min(cmp.Or(s.releasedMS, atMS), atMS)

			if m.Reservation.ReservedAtMS < s.releasedMS {
				s.units++
			}

			b.set(skuOf(m.Scope), s)
		}
	}
}

func (b *brake) engaged() map[sku]bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	engaged := map[sku]bool{}

	for of, s := range b.skus {
		if s.engaged {
			engaged[of] = true
		}
	}

	return engaged
}

// admit judges new refusals, and returns those that may be released now.
func (b *brake) admit(ctx context.Context, orders Postgres, others *undecided, refused []worker.Case, tally *worker.Tally) []worker.Case {
	unjudged := map[string]bool{}
	again := map[sku]int{}

	for activity, buyers := range b.refusedSinceRelease(refused) {
		served, err := orders.BuyersWithOrders(ctx, activity, slices.Collect(maps.Keys(buyers)))
		if err != nil {
			unjudged[activity] = true
			tally.Failed(err)

			continue
		}

		for _, buyer := range served {
			delete(buyers, buyer)
		}

		for buyer := range buyers {
			again[sku{activity, buyer.SKUID}]++
		}
	}

	if len(again) > 0 {
		b.noteRefusals(again, others.newestUnanswered())
	}

	_, judged := worker.Split(refused, func(c *worker.Case) bool { return unjudged[c.Input.Member.Scope.ActivityID] })
	b.noteUsers(judged)

	engaged := b.engaged()
	_, admitted := worker.Split(judged, func(c *worker.Case) bool { return engaged[skuOf(c.Input.Member.Scope)] })

	return admitted
}

// noteUsers remembers the buyers of refusals that have been judged.
func (b *brake) noteUsers(judged []worker.Case) {
	b.mu.Lock()
	defer b.mu.Unlock()

	for i := range judged {
		m := &judged[i].Input.Member

		s := b.skus[skuOf(m.Scope)]
		if s.refusedUsers == nil {
			s.refusedUsers = map[string]bool{}
		}

		s.refusedUsers[m.Reservation.UserID] = true
		b.set(skuOf(m.Scope), s)
	}
}

// refusedSinceRelease returns, by activity, the newly refused buyers who reserved after a fast release that no order has followed.
func (b *brake) refusedSinceRelease(refused []worker.Case) map[string]map[worker.SKUBuyer]bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	buyers := map[string]map[worker.SKUBuyer]bool{}

	for i := range refused {
		m := &refused[i].Input.Member
		of := skuOf(m.Scope)

		if s := b.skus[of]; s.releasedMS == 0 || m.Reservation.ReservedAtMS < s.releasedMS || s.refusedUsers[m.Reservation.UserID] {
			continue
		}

		if buyers[of.activityID] == nil {
			buyers[of.activityID] = map[worker.SKUBuyer]bool{}
		}

		buyers[of.activityID][worker.SKUBuyer{SKUID: of.id, UserID: m.Reservation.UserID}] = true
	}

	return buyers
}

func (b *brake) noteRefusals(again map[sku]int, newestUnansweredMS map[sku]int64) {
	b.mu.Lock()
	defer b.mu.Unlock()

	for of, buyers := range again {
		s := b.skus[of]
		if s.releasedMS == 0 { // an order has come meanwhile
			continue
		}

		s.refused += buyers

		if nobodyElseWaits := newestUnansweredMS[of] <= s.releasedMS; nobodyElseWaits || s.refused >= s.units {
			s.engaged = true
		}

		b.set(of, s)
	}
}
